package goroutines

import (
	"bytes"
	"cmp"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/goroutines/internal/stacks"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/search/searchtest"
)

// A driver is a searchtest.Simulation that starts a worker for each run.
type driver struct {
	name string // of the test
	test *Test
	// temporary is the TMPDIR of the workers, so that one that dies leaves no files.
	temporary string
	budget    time.Duration // the CPU time that a run may use
	evidence  evidence
	trouble   troubleSeeds
}

func (d *driver) Draw(seed uint64) sim.Script { return d.test.draw(d.name, seed) }

func (d *driver) Attempt(script sim.Script, most uint64) (sim.Report, error) {
	answer, err := d.ask(request{Script: script, Until: most})
	d.evidence.add(&answer)
	return answer.Report, err
}

func (d *driver) traits() searchtest.Traits {
	traits := searchtest.Traits{
		Successes: d.test.describeSuccesses, Observe: d.trouble.add, Trouble: d.trouble.describe, Vacuity: d.vacuity, Nearby: nearby,
	}
	if d.test.simulation == nil {
		traits.FirstSeeds = firstSeeds
	}
	return traits
}

func (d *driver) vacuity() error {
	if d.evidence.isUnanswered() || d.evidence.idleDatabase(d.test) != "" { // the faults of a few seeds can explain that
		control := d.Draw(1)
		control.Plan = sim.Plan{Inputs: slices.DeleteFunc(control.Plan.Inputs, isTermination)}
		if _, err := d.Attempt(control, 0); err != nil {
			return err
		}
	}
	if gap := d.evidence.vacuity(d.test); gap != "" {
		command := search.CommandLine("go", "test", "-run", searchtest.RunPattern(d.name))
		return fmt.Errorf("goroutines: %s\nTo see a run:\n\t%s=1 %s", gap, search.Replay.Variable, command)
	}
	return nil
}

func (d *driver) Explain(script sim.Script) (search.Story, error) {
	answer, err := d.ask(request{Script: script, Title: d.name})
	if !answer.Noted.fitsStory() {
		answer, err = d.ask(request{Script: script, Title: d.name, Foreseen: answer.Noted})
	}
	if err != nil || !answer.LostNames || d.test.simulation != nil {
		return answer.Story, err
	}
	ordered, err := d.ask(request{Script: script, Ordered: true})
	if ordered.Report.Verdict == sim.OK {
		answer.Story.Timeline += "The run passes with Host.OrderedDirectories, which resembles ext4. The program relies on more than " +
			"POSIX promises: sync the directories, or set that field if it runs only on such file systems.\n"
	} else {
		answer.Story.Timeline += "The run also fails with Host.OrderedDirectories, so a file system like ext4 does not prevent it.\n"
	}
	return answer.Story, err
}

// CheckDeterminism compares a run as the sweep performs it with one that is traced, as a story is.
// The first is not traced, because the trace of a run that exhausts its budget takes gigabytes.
func (d *driver) CheckDeterminism(script sim.Script) error {
	usesRealTime := func(r *response) bool {
		return r.Report.Check == kernel.CheckSpinning || r.Report.Check == search.CheckBudget
	}
	plain, err := d.ask(request{Script: script})
	if err != nil || usesRealTime(&plain) {
		return err
	}
	traced, err := d.ask(request{Script: script, Trace: true})
	if err != nil || usesRealTime(&traced) || traced.Report.Hash == plain.Report.Hash {
		return err
	}
	difference := "The traced runs are equal, but differ from one that is not traced."
	// A program that has few possible runs may repeat one by chance.
	for range 4 {
		again, err := d.ask(request{Script: script, Trace: true})
		if err != nil {
			return err
		}
		if again.Report.Hash != traced.Report.Hash {
			difference = fmt.Sprint(diverge(traced.Records, again.Records))
			break
		}
	}
	return fmt.Errorf("seed %d is not deterministic: the program depends on something outside the simulation, "+
		"such as an address in memory, or a file that the test read before Run.\n%s", script.Seed, difference)
}

// diverge returns the first event at which two traces differ.
func diverge(first, second []record) *sim.Divergence {
	at := 0
	for at < min(len(first), len(second)) && first[at].Hash == second[at].Hash {
		at++
	}
	d := &sim.Divergence{}
	for _, trace := range [][]record{first, second} {
		if at < len(trace) {
			d.Event = min(trace[at].Event, cmp.Or(d.Event, trace[at].Event))
		}
	}
	lines := func(trace []record) (lines []string) {
		for i, r := range trace {
			if r.Event == d.Event || i == at {
				lines = append(lines, r.Line)
			}
		}
		return lines
	}
	d.First, d.Second = lines(first), lines(second)
	return d
}

// ask performs a run in a new worker.
func (d *driver) ask(asked request) (answer response, err error) {
	asked.Budget = d.budget
	output, decoding, exit := d.runWorker(&asked, &answer)
	_, exited := errors.AsType[*exec.ExitError](exit)
	verdict, check, report := stacks.Diagnose(output)
	switch {
	case exit != nil && !exited:
		return answer, fmt.Errorf("goroutines: %w", exit)
	case answer.Error != "":
		return answer, fmt.Errorf("goroutines: seed %d: %s", asked.Script.Seed, answer.Error)
	case verdict == sim.Violation, verdict == sim.Crashed && decoding != nil:
		mayHaveRestarted := answer.Restarted || decoding != nil
		if hint := d.test.sharingHint(mayHaveRestarted); hint != "" {
			report = hint + "\n" + report // the stack can fill several screens
		}
		answer.fail(&asked.Script, verdict, check, report)
	case decoding == nil && exit != nil && answer.Report.Verdict == sim.OK:
		return answer, fmt.Errorf("goroutines: the run of seed %d passed, but its process did not (%v). Simulated code may have "+
			"failed another test than that of Run, or a cleanup may wait for a simulated goroutine. Its output was:\n%s",
			asked.Script.Seed, exit, output)
	case decoding != nil:
		return answer, fmt.Errorf("goroutines: the process for seed %d ended (%v) without a result. "+
			"The test must reach Run each time it is started. Its output was:\n%s", asked.Script.Seed, cmp.Or(exit, decoding), output)
	}
	return answer, nil
}

// fail replaces the result of a run with a failure that its world could not see.
func (r *response) fail(script *sim.Script, verdict sim.Verdict, check, detail string) {
	r.Report.Seed, r.Report.Verdict, r.Report.Check, r.Report.Detail = script.Seed, verdict, check, detail
	if r.Report.Hash == "" { // the worker died at an unknown time
		r.Report.VirtualTime, _ = healTime(script)
	}
	r.Story = search.Outline(script, &r.Report)
}

// runWorker returns the worker's output, the error from decoding its answer, and that from running
// it.
func (d *driver) runWorker(asked *request, answer *response) (output string, decoding, exit error) {
	var input, printed bytes.Buffer
	if err := gob.NewEncoder(&input).Encode(asked); err != nil {
		return "", nil, err
	}
	binary, err := os.Executable()
	if err != nil {
		return "", nil, err
	}
	args, coverage := workerArguments(d.name, os.Args[1:])
	if coverage != "" {
		// A test binary reads all counters in its directory, so each worker needs its own.
		own, err := os.MkdirTemp(coverage, "worker")
		if err != nil {
			return "", nil, err
		}
		defer func() { exit = cmp.Or(kernel.MoveCounters(own, coverage), exit) }()
		args = append([]string{coverageFlag + own}, args...)
	}
	reader, writer, err := os.Pipe()
	if err != nil {
		return "", nil, err
	}
	defer reader.Close()

	worker := exec.Command(binary, args...)
	worker.Env = append(os.Environ(), search.Replay.Variable+"="+search.InWorker, testVariable+"="+d.name, "TMPDIR="+d.temporary)
	// One thread is fastest, because only one goroutine runs at a time.
	worker.Env = append(worker.Env, "GOMAXPROCS=1")
	// A run is short, so it can trade memory for time.
	worker.Env = append(worker.Env, "GOGC="+cmp.Or(os.Getenv("GOGC"), "400"))
	// The race detector would sleep for a second at each exit.
	worker.Env = append(worker.Env, "GORACE=atexit_sleep_ms=0 "+os.Getenv("GORACE"))
	worker.Dir, worker.Stdin, worker.Stdout, worker.Stderr = packageDirectory, &input, &printed, &printed
	worker.ExtraFiles = []*os.File{writer}
	// The worker would be killed if the thread that starts it ended.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	kernel.EndWithParent(worker)
	if err := errors.Join(worker.Start(), writer.Close()); err != nil {
		return "", nil, err
	}
	decoding = gob.NewDecoder(reader).Decode(answer)
	// The test's cleanups run now, and would wait for ever for a simulated goroutine.
	limit := time.AfterFunc(exitLimit, func() { _ = worker.Process.Kill() })
	defer limit.Stop()
	exit = worker.Wait()
	return printed.String(), decoding, exit
}

// exitLimit is the real time that a worker has to exit after its answer.
const exitLimit = time.Minute

// packageDirectory is the working directory in which the tests started, or empty if that is
// unknown.
var packageDirectory, _ = os.Getwd()

// workerArguments returns the arguments that select only the named test, followed by the user's own
// flags. It also returns the directory for coverage counters, if there is one.
func workerArguments(name string, own []string) (args []string, coverage string) {
	// Under -test.v, t.Error prints at once, which is how the worker learns its message.
	args = []string{"-test.run=" + searchtest.RunPattern(name), "-test.v"}
	for _, arg := range own {
		if directory, found := strings.CutPrefix(arg, coverageFlag); found {
			coverage = directory
		} else if !strings.HasPrefix(arg, "-test.") || strings.HasPrefix(arg, "-test.short") {
			args = append(args, arg)
		}
	}
	return args, coverage
}
