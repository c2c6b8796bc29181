package gotest

import (
	"bytes"
	"cmp"
	"fmt"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/antithesis"
	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/goroutines/internal/postgres"
	"github.com/ember-cluster/ember/sim/goroutines/internal/schedule"
	"github.com/ember-cluster/ember/sim/goroutines/internal/stacks"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/transport/netsim"
)

// An attempt says which run to perform.
type attempt struct {
	scope    scope
	seed     uint64
	schedule schedule.Schedule
	// records asks for the switches, and describes for the story too.
	records, describes bool
	covers             bool
	// until, if not 0, abandons the run after that many events.
	// hangsAfter, if not 0, makes it count as timed out instead.
	until, hangsAfter uint64
	// abandonAt, if not zero, is the real time at which -total ends a slow run.
	abandonAt time.Time
	// suspectAfter, if not 0, is the CPU time after which the run may be hanging. -total then lets it
	// reach its verdict.
	suspectAfter time.Duration
	// countsLeak, if not nil, selects the leaks that fail the run.
	countsLeak func(stacks.Leak) bool
	args       []string // further flags for the test binary

	// Each of these varies one thing, to establish the cause of a failure.
	salts          emberabi.Salts
	later          time.Duration // moves the clock
	realStatistics bool
	tolerates      []string
}

// isAbandoned reports whether -total ends the run, which has used some CPU time.
func (a *attempt) isAbandoned(cpu time.Duration) bool {
	isLate := !a.abandonAt.IsZero() && time.Now().After(a.abandonAt)
	mayHang := a.suspectAfter > 0 && cpu > a.suspectAfter
	return isLate && cpu > leastRun && !mayHang
}

// A result is the outcome of a run.
type result struct {
	seed    uint64
	verdict sim.Verdict
	// check names the kind of failure, and detail says what the test binary's output does not.
	check, detail string
	output        string
	kind          string // as in a finding
	leaks         []stacks.Leak
	// lacked, unless empty, is something outside the simulation that the test has tried to use. It
	// may be why the test has failed.
	lacked string
	// skippedFor is the same for a test that has skipped itself or a subtest.
	skippedFor string

	// isPartial is set if the test has failed, and has then done something that cannot be simulated.
	isPartial bool

	began    bool // TestMain has called m.Run
	missed   bool // it has passed without a test of its scope
	listed   []string
	switches []emberabi.Switch
	story    []string
	choices  []choice
	virtual  time.Duration
	events   uint64
	// These are as in kernel.Tests.
	states   []*kernel.TestState
	orders   string
	places   uint64
	competed bool
	answers  uint32
	// hadNoChoice is set if the runtime has left the seed nothing to choose.
	hadNoChoice bool

	cpu time.Duration
}

func (r *result) failed() bool { return r.verdict != sim.OK && r.verdict != kernel.Unsupported }

// isLike reports whether two runs without a choice of the runtime have got the same answers from the
// kernel, and have printed the same.
func (r *result) isLike(other *result) bool {
	return r.hadNoChoice && r.answers == other.answers && r.output == other.output
}

// violatesAssertion reports whether the run has failed by an assertion of the Antithesis SDK, which
// go test ignores.
func (r *result) violatesAssertion() bool { return strings.HasPrefix(r.check, antithesis.NamePrefix) }

// completed reports whether the tests themselves have passed.
func (r *result) completed() bool { return r.verdict == sim.OK || r.check == checkLeak }

// summary returns the result without most of its output, because a search may keep thousands.
func (r *result) summary() *sim.Report {
	const longest = 2000
	summary := &sim.Report{Verdict: r.verdict, Check: r.check, Events: r.events, VirtualTime: r.virtual}
	if r.failed() {
		summary.Detail = fmt.Sprintf("%.*s", longest, cmp.Or(r.detail, r.output))
	}
	return summary
}

// The checks, besides those of the kernel and the names of failed tests.
const (
	checkHang    = "hang"
	checkTimeout = "timeout"
	checkBudget  = search.CheckBudget
	checkLeak    = "goroutine leak"
	checkExit    = "exit"
	checkTotal   = "total"
	checkSetup   = "setup"
)

// A run is the world of an attempt.
type run struct {
	*options
	world  *sim.World
	host   *sim.Host
	kernel *kernel.Kernel
	tests  kernel.Tests
	leaked []stacks.Leak
}

// perform performs a run in a new process.
func (c *command) perform(p *testPackage, a attempt) (outcome *result) {
	kernelCPU := kernel.OnOneCPU(func() {
		var err error
		if outcome, err = c.simulate(p, a); err != nil {
			outcome = &result{verdict: sim.Crashed, check: checkSetup, kind: checkSetup, detail: err.Error() + "\n"}
		}
	})
	outcome.cpu += kernelCPU
	outcome.seed = a.seed
	return outcome
}

func (c *command) simulate(p *testPackage, a attempt) (_ *result, err error) {
	r, outcome := &run{options: c.options, tests: kernel.Tests{Salts: a.salts, RealStatistics: a.realStatistics}}, &result{}
	a.scope.steer(&r.tests)
	options := kernel.Options{
		Schedule: a.schedule, RecordsSwitches: a.records, Tests: &r.tests, SpinLimit: c.budget,
		Tolerate: append([]string{"handler panic", "listen backlog"}, a.tolerates...),
		Line:     func(*sim.Host, string) {}, Output: func(string) {}, Event: func(uint64) {}, Exit: r.exited,
		Inject: func(*sim.Host, string) error { return nil }, Assertion: r.checkAssertion,
		Note: func(_ *sim.Host, _ string, _ time.Duration, text string) {
			outcome.story = append(outcome.story, r.storyLine(text))
		},
		Select: func(other emberabi.Switch, text string) {
			outcome.choices = append(outcome.choices, choice{other, r.storyLine(text), len(outcome.story)})
		},
	}
	if c.debug && !a.scope.lists() {
		options.Debug, options.SpinLimit = c.attachDebugger, time.Hour
	}
	if c.postgres {
		options.Forwards = map[uint16]string{postgres.Port: postgresHost}
	}
	if a.covers {
		if options.Coverage, err = os.MkdirTemp(p.counters, "run"); err != nil {
			return nil, err
		}
		defer func() { err = cmp.Or(err, kernel.MoveCounters(options.Coverage, p.counters)) }()
	}
	if r.kernel, err = kernel.New(options); err != nil {
		return nil, err
	}
	defer r.kernel.Close()

	r.world = sim.New(c.worldConfig(a))
	boot := func(h *sim.Host) sim.Process { return r.kernel.Boot(h, c.program(p, a)) }
	const sync = 20 * time.Microsecond
	r.host = r.world.AddHost(p.hostName(), sim.ProgramFunc(boot), sim.HostOptions{DiskLatency: sync, DiskJitter: sync})
	if c.postgres {
		database := c.addPostgres(r.world, a.seed)
		defer func() { err = cmp.Or(err, database.Close()) }()
	}
	r.awaitExit(&a)
	switch {
	case r.tests.Passed && r.tests.Failed:
		r.exited(r.host, 0, "status 0", "") // TestMain has ignored the result
	case r.tests.Passed && !a.scope.lists() && a.scope.mode != modeParallel && c.leaks != leaksNone:
		r.checkLeftovers(a.countsLeak)
	}
	r.describe(outcome)
	outcome.missed = outcome.completed() && a.scope.misses(&r.tests)
	return outcome, nil
}

func (r *run) storyLine(text string) string {
	return fmt.Sprintf("  t=%-8v %s", r.world.Now().Round(time.Microsecond), text)
}

// worldConfig makes the network a loopback interface, which is fast and never splits a write.
func (c *command) worldConfig(a attempt) sim.Config {
	config := sim.Config{Seed: a.seed, Window: -1, Until: a.until, Network: netsim.DefaultProfile(), Streams: netsim.DefaultStreamProfile()}
	// Some tests fail if a second ends at the wrong moment, and some seed a generator from the
	// clock.
	config.Epoch = c.now.Add(a.later).UnixMilli() + int64(random.Derive(a.seed, "epoch").IntN(1000))
	config.Network.Latency, config.Network.Jitter = time.Microsecond, time.Microsecond
	config.Streams.Split, config.Streams.Join = 0, 0
	if a.describes {
		config.Observe = func(*sim.Record) {}
	}
	return config
}

// program gives the test what go test would: the user's environment and files, in the package's
// directory.
func (c *command) program(p *testPackage, a attempt) kernel.Program {
	environment := slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains([]string{"PWD", "TMPDIR", "GOTMPDIR", "GOCOVERDIR"}, name)
	})
	if c.postgres && os.Getenv("PGHOST") == "" { // drivers would try a Unix socket
		environment = append(environment, "PGHOST=localhost")
	}
	return kernel.Program{
		Executable: p.binary, Tested: p.ImportPath,
		Args: slices.Concat([]string{"-test.paniconexit0"}, c.testFlags, a.scope.specFlags(), a.args, c.binaryArgs),
		Env:  append(antithesis.WithOutput(environment), "PWD="+p.Dir),
		Real: []string{"/", topDirectory(p.Dir)}, Directory: p.Dir,
	}
}

// topDirectory returns the first two levels of a path. That keeps a module visible if it lies below
// /tmp, which is otherwise empty.
func topDirectory(path string) string {
	names := strings.SplitN(path, "/", 4)
	return strings.Join(names[:min(len(names), 3)], "/")
}

// output returns what the test binary has printed so far.
func (r *run) output() string { return r.separateFraming(r.tests.Output.String()) }

// failedTest matches the line with which package testing reports a failed test or subtest.
var failedTest = regexp.MustCompile(`(?m)^[\x16 ]*--- FAIL: (\S+)`)

// exited fails the run. The kernel calls it unless the status is 0.
func (r *run) exited(_ *sim.Host, _ int, reason, _ string) {
	var deepest []byte // the first of the most deeply nested
	for _, match := range failedTest.FindAllSubmatch([]byte(r.output()), -1) {
		if deepest == nil || bytes.Count(match[1], []byte("/")) > bytes.Count(deepest, []byte("/")) {
			deepest = match[1]
		}
	}
	if deepest != nil {
		r.world.Fail(sim.Violation, string(deepest), "")
	} else {
		r.world.Fail(sim.Crashed, checkExit, "the test binary exits with "+reason)
	}
}

// checkAssertion fails the run for a violated assertion of the Antithesis SDK.
func (r *run) checkAssertion(_ *sim.Host, line []byte) {
	if a, isExecuted := antithesis.Parse(line); isExecuted && a.IsViolated() && !r.world.Ended() {
		r.world.Fail(sim.Violation, a.Name(), "the test "+a.Describe())
	}
}

// awaitExit runs the world until the test binary exits, and fails the run if it hangs.
func (r *run) awaitExit(a *attempt) {
	// A ticker keeps a hung test's world busy until the timeout. The collector often sees the hang
	// much earlier, but it takes as long as a hundred events.
	const firstLook, cpuInterval = 2000, 64
	nextLook := uint64(firstLook)
	for !r.tests.Passed && !r.world.Ended() {
		next := r.world.Events() + cpuInterval
		inTime := r.world.RunUntil(r.timeout, func() bool { return r.tests.Passed || r.world.Events() >= next })
		switch cpu := r.kernel.ChildrenCPUTime(); {
		case r.tests.Passed || r.world.Ended():
		case !inTime && r.kernel.Inspect(r.host).CanBeWoken, a.hangsAfter > 0 && r.world.Events() >= a.hangsAfter:
			r.hang(checkTimeout, fmt.Sprintf("the test has not ended after %v of virtual time (-timeout)", r.timeout))
		case !inTime:
			r.hang(checkHang, "the test hangs: all goroutines are blocked")
		case cpu > r.budget && !r.debug:
			r.hang(checkBudget, fmt.Sprintf("the test has not ended after %v of CPU time (-budget), and %v of virtual time",
				r.budget, r.world.Now().Round(time.Millisecond)))
		case a.isAbandoned(cpu):
			r.world.Fail(kernel.Unsupported, checkTotal, "one run takes more than its share of -total")
		case r.world.Events() >= nextLook:
			nextLook *= 4
			if new(r.kernel.FindLeaks(r.host)).HasLeaked("testing.tRunner") {
				r.hang(checkHang, "the test hangs: nothing can ever wake it")
			}
		}
	}
}

const noCleanups = "The test has not ended, so its deferred calls and the functions of t.Cleanup have not run."

func (r *run) hang(check, reason string) {
	all := r.kernel.Inspect(r.host)
	text := new(all.Without("testing.(*M).Run")).String()
	if cycle := all.Cycle(); cycle != "" {
		reason, text = "the test hangs in a cycle of locks", cycle
	}
	r.world.Fail(sim.Stalled, check, reason+":\n"+text+"\n"+noCleanups)
}

func (r *run) describe(outcome *result) {
	outcome.verdict, outcome.output, outcome.listed = sim.OK, r.output(), r.tests.Listed
	outcome.switches, outcome.events, outcome.cpu = r.kernel.Switches(), r.world.Events(), r.kernel.ChildrenCPUTime()
	outcome.places, outcome.competed, outcome.began = r.tests.Places, r.tests.Competed, r.tests.Began != 0
	outcome.virtual, outcome.states, outcome.orders, outcome.leaks = r.world.Now(), r.tests.States, r.tests.Orders, r.leaked
	outcome.skippedFor, outcome.hadNoChoice = r.skippedFor(), r.tests.HadNoChoice && !r.tests.Competed
	outcome.answers = r.tests.Answers
	failure := r.world.Failure()
	if failure == nil {
		return
	}
	outcome.verdict, outcome.check, outcome.kind = failure.Verdict, failure.Check, kindOf(failure)
	switch {
	case failure.Verdict == kernel.Unsupported && !r.tests.Failed:
		outcome.detail = whyUnsupported(failure)
		return
	case failure.Verdict == kernel.Unsupported:
		outcome.isPartial = true
		outcome.verdict, outcome.detail = sim.Violation, "the test has failed, and the rest is not simulated: "+whyUnsupported(failure)
	case strings.HasPrefix(failure.Detail, "the process of "): // the stack is the runtime's own report
		outcome.detail = strings.TrimSpace(failure.Stack)
	default:
		outcome.detail = strings.TrimSpace(strings.TrimSpace(failure.Detail) + "\n" + failure.Stack)
	}
	if !r.tests.Passed && !failedTest.MatchString(outcome.output) { // the test has not ended, so it has printed no log
		outcome.detail = strings.TrimSpace(r.tests.Log.String() + outcome.detail)
	}
	// Nothing outside the simulation could have ended a deadlock, a leak or a race.
	if !slices.Contains([]string{checkHang, checkLeak, "data race"}, failure.Check) {
		outcome.lacked = r.lacked()
	}
}

// kindOf returns the kind of a failure's finding.
func kindOf(failure *sim.Failure) string {
	switch {
	case failure.Verdict == kernel.Unsupported, failure.Verdict == sim.Violation && failure.Detail == "":
		return kindFailure
	case failure.Check == checkTimeout, failure.Check == checkBudget: // which comes first depends on the machine
		return checkHang
	case strings.Contains(failure.Detail, "panic: "):
		return "panic in " + failure.Check
	}
	return failure.Check
}

const lackedStatistics = "reading the statistics of the runtime, which are constant"

// lacked returns what the test itself has tried to use of the real machine, or "". Before the tests
// begin, that is the program.
func (r *run) lacked() string {
	for _, place := range r.kernel.Unreached() {
		if !slices.Contains(r.tests.UnreachedBefore, place) && existsOutside(place) {
			return unreachable(place)
		}
	}
	if r.tests.ReadStatistics {
		return lackedStatistics
	}
	return ""
}

// existsOutside reports whether go test might reach a name or an address. For a local port it can
// tell without connecting.
func existsOutside(place string) bool {
	address, err := netip.ParseAddrPort(place)
	if isLocal := err == nil && (address.Addr().IsLoopback() || address.Addr().IsUnspecified()); !isLocal {
		return true
	}
	listening := regexp.MustCompile(fmt.Sprintf(`(?m)^ *\d+: \w+:%04X \S+ 0A `, address.Port()))
	return slices.ContainsFunc([]string{"/proc/net/tcp", "/proc/net/tcp6"}, func(path string) bool {
		sockets, _ := os.ReadFile(path) // the machine may have no IPv6
		return listening.Match(sockets)
	})
}

// unsupportedReasons replaces advice that is meant for the author of a simulation.
var unsupportedReasons = map[string]string{
	"cgo":                  "it calls C code. Many libraries do without under CGO_ENABLED=0",
	"child process":        "it starts another process",
	"profiling":            "it takes a CPU profile or an execution trace",
	"testing.AllocsPerRun": "it counts allocations",
	"testing.Benchmark":    "it runs a benchmark",
	kernel.CheckSpinning:   "a goroutine has used the -budget without reaching a scheduling point, and may wait for another",
}

func whyUnsupported(failure *sim.Failure) string {
	if reason, found := unsupportedReasons[failure.Check]; found {
		return reason
	}
	firstSentence, _, _ := strings.Cut(failure.Detail, ". ")
	return firstSentence
}
