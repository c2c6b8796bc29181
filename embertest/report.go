package embertest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/search/searchtest"
	"github.com/ember-cluster/ember/sim/view"
)

// report describes a failed run of the named test.
func (r *run) report(test string) string {
	seed, pattern := r.blueprint.options.Seed, searchtest.RunPattern(test)
	timeline := r.pump.world.timeline()
	page, err := r.writePage(test, timeline)
	if err != nil {
		page = "cannot be written: " + err.Error()
	}
	command := search.CommandLine("go", "test", "-run", pattern)
	// The repeats must leave the results of the sweep alone.
	variables := []string{reportVariable + "=off", search.Save.Variable + "="}
	if r.needsSeed {
		command = fmt.Sprintf("%s=%d %s", search.Seeds.Variable, seed, command)
		variables = append(variables, fmt.Sprint(search.Replay.Variable, "=", seed))
	}
	return fmt.Sprintf("embertest: seed %d failed\n%s\nrepeats: %s\nrerun:   %s\npage:    %s",
		seed, timeline, repeat(test, pattern, variables), command, page)
}

// replay runs the world's side of the run again, from the log of actions.
func (r *run) replay(observe func(*sim.Record)) (*world, error) {
	w, err := r.blueprint.build(gateways(nobody{}), sim.Config{Observe: observe})
	if err != nil {
		return nil, err
	}
	for _, logged := range r.pump.log {
		_ = logged.applyTo(w) // an action that has failed fails again
	}
	w.Run(r.pump.world.Now())
	w.release()
	if w.Hash() != r.pump.world.Hash() {
		return nil, errors.New("the replay differs from the run, which is a bug in Ember")
	}
	return w, nil
}

// nobody is the receiver of a replay.
type nobody struct{}

func (nobody) opened(int)           {}
func (nobody) received(int, []byte) {}
func (nobody) closed(int, error)    {}

// writePage writes the run's page to a temporary file and returns its path. It records a replay, so
// that runs that pass do not pay for recording.
func (r *run) writePage(test, timeline string) (string, error) {
	recorder := view.NewRecorder()
	w, err := r.replay(recorder.Observe)
	if err != nil {
		return "", err
	}
	meta, err := view.NewMeta(w.World)
	if err != nil {
		return "", err
	}
	seed := r.blueprint.options.Seed
	meta.Title, meta.Space, meta.Lines = test, view.Space{Name: "slots", Size: slots.Count}, []string{fmt.Sprint("seed ", seed)}
	meta.Story = timeline
	if w.Failure() == nil {
		meta.Verdict, meta.Detail = string(sim.Violation), "The application's test has failed. Its output has the reason."
	}
	file, err := os.CreateTemp(r.pageDirectory, fmt.Sprintf("embertest-seed-%d-*.html", seed))
	if err != nil {
		return "", err
	}
	return file.Name(), cmp.Or(view.WritePage(file, meta, recorder.Take()), file.Close())
}

// A failed test is run again repeats times, or as often as fits into repeatTimeout.
const (
	repeats       = 10
	repeatTimeout = 30 * time.Second
)

// initialDir is the working directory before any test could change it.
var initialDir, _ = os.Getwd()

// inheritedArgs returns the arguments that a child process needs to behave like this one: the
// test's own flags and -test.short. The other flags of package testing select tests and output
// files.
func inheritedArgs(args []string) (kept []string) {
	for i := 0; i < len(args); i++ {
		switch arg := args[i]; {
		case !strings.HasPrefix(arg, "-test.") || strings.HasPrefix(arg, "-test.short"):
			kept = append(kept, arg)
		case !strings.Contains(arg, "=") && i+1 < len(args) && !strings.HasPrefix(args[i+1], "-"):
			i++ // the flag's value
		}
	}
	return kept
}

// repeat runs a test again and describes how often it fails. It uses a child process, because a
// test cannot fail silently in this one, and because that measures what the user will see.
func repeat(test, pattern string, variables []string) string {
	executable, err := os.Executable()
	if err != nil {
		return "unknown: " + err.Error()
	}
	args := append([]string{"-test.run=" + pattern, fmt.Sprint("-test.count=", repeats), "-test.v"}, inheritedArgs(os.Args[1:])...)
	ctx, cancel := context.WithTimeout(context.Background(), repeatTimeout)
	defer cancel()
	child := exec.CommandContext(ctx, executable, args...)
	child.Dir, child.Env, child.WaitDelay = initialDir, append(os.Environ(), variables...), time.Second
	output, err := child.Output()
	count := func(result string) int { return bytes.Count(output, []byte("--- "+result+": "+test+" (")) }
	failed, passed := count("FAIL"), count("PASS")
	if failed+passed == 0 {
		return fmt.Sprint("unknown: no further run has finished: ", cmp.Or(ctx.Err(), err, errors.New("the test was not run")))
	}
	return fmt.Sprintf("this seed failed in %d of %d further runs", failed, failed+passed)
}
