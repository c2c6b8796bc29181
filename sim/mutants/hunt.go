package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ember-cluster/ember/sim/search"
)

// finding is the result of the search for one bug.
type finding struct {
	Bug         string `json:"bug"`
	Description string `json:"story"`
	Caught      bool   `json:"caught"`
	// Expected is the check that should catch the bug, "tests" or "saved run".
	Expected string `json:"expected"`
	// Alone is set if all other checks were off.
	Alone bool `json:"alone,omitempty"`
	// Lacks says what the simulator is missing, if it is not expected to catch the bug.
	Lacks string `json:"lacks,omitempty"`
	// Seeds is the number of seeds tried, including the one that caught the bug.
	Seeds uint64 `json:"seeds"`
	// Wall is the time that they took, and CPU their processor time.
	Wall time.Duration `json:"wall_ns"`
	CPU  time.Duration `json:"cpu_ns"`
	// Seed and outcome describe the run that caught the bug.
	Seed uint64 `json:"seed,omitempty"`
	outcome
	// Shrunk describes that run after shrinking, if it was shrunk.
	Shrunk *shrunk `json:"shrunk,omitempty"`
}

// outcome is the result of one run.
type outcome struct {
	Verdict string `json:"verdict,omitempty"`
	Check   string `json:"check,omitempty"`
	Detail  string `json:"detail,omitempty"`
	cpu     time.Duration
	output  string // of failed tests
}

// fails reports whether a run has found a bug. The verdict "unknown" means that a checker gave up.
func (o outcome) fails() bool { return o.Verdict != "ok" && o.Verdict != "unknown" }

// isCaughtBy reports whether a run with the bug has caught it. A panic or a stall ends a run even
// if the checks are off, but does not show what the remaining check can do.
func (b *bug) isCaughtBy(o outcome) bool { return o.fails() && (!b.alone || o.Check == b.check) }

// isBaseline reports whether a run without the bug shows that the failure was due to the bug. A
// check that runs alone may leave a part of the run undecided.
func (b *bug) isBaseline(o outcome) bool { return o.Verdict == "ok" || (b.alone && !o.fails()) }

// hunt tries seeds until one catches the bug, or the seeds or the time run out. It returns an error
// if the bug cannot be planted. It also returns one, along with the finding, for seeds that fail
// without the bug; the search skips those.
func (r runner) hunt(b *bug, seeds search.Range) (f *finding, err error) {
	if b.test != "" {
		return r.huntByTests(b)
	}
	program, err := r.simulator(b)
	if err != nil {
		return nil, err
	}
	if program != r.shared {
		defer func() { _ = os.Remove(program) }() // scratch is removed at the end anyway
	}
	if b.check == savedRunCheck {
		return r.huntBySavedRuns(program, b)
	}
	f = &finding{Bug: b.name, Description: b.description, Expected: b.check, Alone: b.alone, Lacks: b.lacks}
	begun := time.Now()
	for seed := seeds.First; !f.Caught && seed <= seeds.Last && (r.limit == 0 || f.CPU < r.limit); seed++ {
		result, failed := r.run(program, b, b.name, seed)
		if failed != nil {
			return nil, failed
		}
		f.Seeds, f.CPU = f.Seeds+1, f.CPU+result.cpu
		if !b.isCaughtBy(result) {
			continue
		}
		if without, failed := r.runBaseline(b, seed); failed != nil || !b.isBaseline(without) {
			err = errors.Join(err, fmt.Errorf("%s: seed %d fails without the bug too: %s: %s (%v)",
				b.name, seed, without.Verdict, without.Detail, failed))
			continue
		}
		f.Caught, f.Seed, f.outcome = true, seed, result
	}
	f.Wall = time.Since(begun)
	if f.Caught && r.shrinks && f.Verdict != hung {
		var failed error
		f.Shrunk, failed = r.shrink(program, b, f.Seed)
		err = errors.Join(err, failed)
	}
	return f, err
}

// hung is the verdict of a run that timed out. The simulator cannot shrink such a run.
const hung = "hung"

// runLimit is the timeout of one run, because a bug can cause an endless loop.
const runLimit = 60 * time.Second

// baselines caches the outcomes of runs without a bug, because many bugs fail on the same seeds.
type baselines struct {
	mutex    sync.Mutex
	outcomes map[baselineKey]outcome
}

// baselineKey identifies a simulated run or a selection of tests.
type baselineKey struct {
	flags     string
	seed      uint64
	test, run string
}

// get returns the cached outcome, or calls run for it.
func (c *baselines) get(key baselineKey, run func() (outcome, error)) (outcome, error) {
	c.mutex.Lock()
	result, known := c.outcomes[key]
	c.mutex.Unlock()
	if known {
		return result, nil
	}
	result, err := run()
	if err == nil {
		c.mutex.Lock()
		c.outcomes[key] = result
		c.mutex.Unlock()
	}
	return result, err
}

// runBaseline runs one seed of the bug's scenario without any bug.
func (r runner) runBaseline(b *bug, seed uint64) (outcome, error) {
	key := baselineKey{flags: strings.Join(b.flags(), " "), seed: seed}
	return r.baselines.get(key, func() (outcome, error) { return r.run(r.shared, b, "", seed) })
}

// run runs one seed with the bug named planted switched on, or none if planted is empty.
func (r runner) run(program string, b *bug, planted string, seed uint64) (outcome, error) {
	args := append([]string{"run", "--json", "--seed", strconv.FormatUint(seed, 10)}, b.flags()...)
	result, err := r.simulate(program, planted, args...)
	if err != nil {
		return result, fmt.Errorf("%s, seed %d: %w", b.name, seed, err)
	}
	return result, nil
}

// simulate runs the simulator once. A timeout or a fatal runtime error counts as a failure.
func (r runner) simulate(program, planted string, args ...string) (outcome, error) {
	command := r.command(program, args...)
	var out, stderr strings.Builder
	command.Env = append(os.Environ(), bugVariable+"="+planted, "GOMAXPROCS=1")
	command.Stdout, command.Stderr = &out, &stderr
	if err := command.Start(); err != nil {
		return outcome{}, err
	}
	watch := time.AfterFunc(runLimit, func() { _ = command.Process.Kill() }) // it may have exited
	err := command.Wait()
	cpu := command.ProcessState.UserTime() + command.ProcessState.SystemTime()
	if !watch.Stop() {
		return outcome{Verdict: hung, Check: "time limit", Detail: fmt.Sprintf("the run did not end within %v", runLimit), cpu: cpu}, nil
	}
	switch {
	case out.Len() > 0:
		result := outcome{cpu: cpu}
		if err := json.Unmarshal([]byte(out.String()), &result); err != nil {
			return outcome{}, fmt.Errorf("%w in %q", err, out.String())
		}
		return result, nil
	case strings.Contains(stderr.String(), "goroutine "):
		return outcome{Verdict: "crashed", Check: "fatal error", Detail: stderr.String(), cpu: cpu}, nil
	}
	return outcome{}, fmt.Errorf("%w: %s", err, stderr.String())
}

// huntByTests runs the tests that should catch the bug. If they fail without the bug too, it
// returns an error along with the finding.
func (r runner) huntByTests(b *bug) (*finding, error) {
	overlay, err := r.overlay(b)
	if err != nil {
		return nil, err
	}
	begun := time.Now()
	result, err := r.runTests(b, overlay)
	if err != nil {
		return nil, err
	}
	f := &finding{Bug: b.name, Description: b.description, Expected: "tests", Wall: time.Since(begun), CPU: result.cpu}
	if result.Verdict == "ok" {
		return f, nil
	}
	without, err := r.baselines.get(baselineKey{test: b.test, run: b.run}, func() (outcome, error) { return r.runTests(b, "") })
	if err != nil {
		return f, err
	}
	if without.Verdict != "ok" {
		return f, fmt.Errorf("%s: the tests of %s fail without the bug too: %s\n%s", b.name, b.test, without.Detail, without.output)
	}
	f.Caught, f.outcome = true, result
	return f, nil
}

// runTests runs the bug's tests with an overlay, or on the unchanged source if overlay is empty.
func (r runner) runTests(b *bug, overlay string) (outcome, error) {
	test := r.command("go", "test", "-count=1", "-failfast", "-vet=off", "-overlay="+overlay, "-run="+b.run, b.test)
	test.Env = os.Environ()
	if overlay != "" && !strings.ContainsAny(overlay, " \t") {
		// Package sim/goroutines builds the tests again, and sees only the flags in GOFLAGS.
		test.Env = append(test.Env, "GOFLAGS="+os.Getenv("GOFLAGS")+" -overlay="+overlay)
	}
	if r.largeTests {
		// The name tells a sweep that it is hunting, with or without the bug.
		test.Env = append(test.Env, "EMBER_LONG_TESTS=1", bugVariable+"="+b.name)
	}
	output, err := test.CombinedOutput()
	out := string(output)
	// Package sim/goroutines refuses an overlay that is not in GOFLAGS, with or without a bug.
	refused := strings.Contains(out, "does not reach the patched build")
	notBuilt := refused || strings.Contains(out, " [build failed]\n") || strings.Contains(out, " [setup failed]\n")
	if err != nil && (notBuilt || !strings.Contains(out, "FAIL")) {
		return outcome{}, fmt.Errorf("%s: the tests of %s do not build: %w\n%s", b.name, b.test, err, out)
	}
	cpu := test.ProcessState.UserTime() + test.ProcessState.SystemTime()
	if err != nil {
		return outcome{Verdict: "violation", Check: "tests", Detail: failedTest(out), cpu: cpu, output: out}, nil
	}
	return outcome{Verdict: "ok", cpu: cpu}, nil
}

// failedTest returns the name of the first failed test in the output of go test.
func failedTest(out string) string {
	for line := range strings.Lines(out) {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "--- FAIL: ") {
			name, _, _ := strings.Cut(strings.TrimPrefix(line, "--- FAIL: "), " ")
			return name
		}
	}
	return strings.TrimSpace(out)
}
