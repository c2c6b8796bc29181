package searchtest

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/search"
)

// reportFailure saves a failing run at base, shrinks it, and fails t, which is the test or a subtest.
func (s *simulated) reportFailure(t *testing.T, script sim.Script, signature, base string) error {
	t.Helper()
	interrupted, release := holdInterrupts()
	defer release()
	limits := search.Limits{
		Jobs: s.Controls.Jobs, For: s.Controls.ShrinkFor, Cancel: interrupted.Done(), Progress: search.ProgressLines(script.Seed, s.print),
	}
	limits.Deadline, _ = t.Deadline()
	if path, err := search.SaveDrafts(base, script, signature, &limits); err == nil { // else the report has the error
		s.print(fmt.Sprintf("shrinking seed %d; %s has the smallest run so far", script.Seed, path))
	}
	failure, err := search.Investigate(s.simulation, script, limits)
	if err != nil {
		return err
	}
	report := s.save(failure, base)
	if !failure.Complete && s.Controls.Save == "" {
		report += "\n" + s.adviceToShrink()
	}
	if interrupted.Err() != nil { // the process ends before package testing would print it
		s.print(report)
		t.Fail()
		return nil
	}
	t.Error(report)
	return nil
}

// holdInterrupts returns a context that an interrupt ends. release sends that signal again, so that it
// has its usual effect once the report is printed.
func holdInterrupts() (interrupted context.Context, release func()) {
	signals := make(chan os.Signal, 1)
	for _, s := range []os.Signal{os.Interrupt, syscall.SIGTERM} {
		if !signal.Ignored(s) {
			signal.Notify(signals, s)
		}
	}
	interrupted, cancel := context.WithCancel(context.Background())
	received := make(chan os.Signal)
	go func() {
		s := <-signals
		cancel()
		received <- s
	}()
	return interrupted, func() {
		signal.Stop(signals)
		close(signals)
		if s := <-received; s != nil {
			self, _ := os.FindProcess(os.Getpid()) // it exists
			_ = self.Signal(s)                     // on Windows, the next interrupt ends the tests
		}
	}
}

// baseFor returns the path, without an extension, at which to save a seed's failure. One seed often
// finds several bugs in turn, so it keeps the regression tests of the earlier ones.
func (s *simulated) baseFor(seed uint64, signature string) string {
	if directory := s.SaveDirectory(); directory != "" {
		return search.BaseOf(directory, seed)
	}
	usual := search.BaseOf(s.options.Directory, seed)
	base := usual
	for number := 2; !s.mayReplace(base+".sim", signature); number++ {
		base = fmt.Sprint(usual, "-", number)
	}
	return base
}

// mayReplace reports whether a path has no file, or a run that fails with the given signature.
func (s *simulated) mayReplace(path, signature string) bool {
	if _, err := os.Stat(path); err != nil {
		return true // saving reports any other error
	}
	saved, err := search.ReadScript(path)
	if err != nil {
		return false
	}
	report, err := s.simulation.Attempt(saved, 0)
	return err == nil && report.Signature() == signature
}

// adviceToShrink says how to go on with a saved run whose shrinking has ended early.
func (s *simulated) adviceToShrink() string {
	return fmt.Sprintf("To shrink it further: %s=10m %s -timeout 0", search.ShrinkFor.Variable, s.goTest())
}

// save saves a failing run, and returns its report.
func (s *simulated) save(failure *search.Failure, base string) string {
	if err := failure.SaveAs(base); err != nil {
		return fmt.Sprintf("%v\nThe run cannot be saved: %v", failure, err)
	}
	s.recorder.AddSaved(failure.Script.Seed, base+".sim")
	command := s.goTest()
	if s.Controls.Save != "" {
		command = fmt.Sprintf("%s=%s.sim %s", search.Replay.Variable, base, command)
	}
	advice := fmt.Sprintf("The run is saved in %s.sim; %s replays it.", base, command)
	if failure.Page != "" {
		advice += fmt.Sprintf("\nOpen %s.html to step through it.", base)
	}
	return fmt.Sprintf("%v\n%s", failure, advice)
}
