package searchtest

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/search"
	"github.com/ember-cluster/ember/sim"
)

// reportFailure saves and shrinks a failing run, and fails t, which is the test or a subtest.
func (s *simulated) reportFailure(t *testing.T, script sim.Script, signature string) error {
	t.Helper()
	interrupted, release := holdInterrupts()
	defer release()
	limits := search.Limits{
		Jobs: s.Controls.Jobs, For: s.Controls.ShrinkFor, Cancel: interrupted.Done(), Progress: search.ProgressLines(script.Seed, s.print),
	}
	limits.Deadline, _ = t.Deadline()
	if path, err := search.SaveDrafts(s.failureDirectory(), script, signature, &limits); err == nil { // else the report has the error
		s.print(fmt.Sprintf("shrinking seed %d; %s has the smallest run so far", script.Seed, path))
	}
	failure, err := search.Investigate(s.simulation, script, limits)
	if err != nil {
		return err
	}
	report := s.save(failure)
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

func (s *simulated) failureDirectory() string { return cmp.Or(s.SaveDirectory(), s.options.Directory) }

// save saves a failing run, and returns its report.
func (s *simulated) save(failure *search.Failure) string {
	base, err := failure.Save(s.failureDirectory())
	if err != nil {
		return fmt.Sprintf("%v\nThe run cannot be saved: %v", failure, err)
	}
	s.recorder.AddSaved(failure.Script.Seed, base+".sim")
	command := fmt.Sprintf("go test -run '^%s$'", s.t.Name())
	if s.Controls.Save != "" {
		command = fmt.Sprintf("%s=%s.sim %s", search.Replay.Variable, base, command)
	}
	advice := fmt.Sprintf("The run is saved in %s.sim; %s replays it.", base, command)
	if failure.Page != "" {
		advice += fmt.Sprintf("\nOpen %s.html to step through it.", base)
	}
	return fmt.Sprintf("%v\n%s", failure, advice)
}
