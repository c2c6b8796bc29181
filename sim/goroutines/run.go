package goroutines

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/goroutines/internal/postgres"
	"github.com/ember-cluster/ember/sim/goroutines/internal/schedule"
	"github.com/ember-cluster/ember/sim/goroutines/internal/wire"
	"github.com/ember-cluster/ember/sim/story"
	"github.com/ember-cluster/ember/sim/view"
)

// The hosts of Test.Prepare and Test.Recovered.
const preparerName, checkerName = "preparer", "checker"

// spinLimit is the real CPU time that one event may take.
var spinLimit = 5 * time.Second

// A run is the execution of a sim.Script. A process performs at most one.
type run struct {
	t       *testing.T
	test    *Test
	onEvent func(number uint64) // may be nil
	budget  time.Duration       // of real CPU time, or 0

	world  *sim.World
	kernel *kernel.Kernel
	// databases has the programs of the hosts from Postgres, by name.
	databases   map[string]*postgres.Program
	certificate tls.Certificate
	// testLog is what package testing has printed during the current event.
	testLog strings.Builder
	// history is nil until the first operation.
	history recorder
	// returned lists the clients that have returned, and the preparer and the checker once they
	// have succeeded.
	returned []string
	// booted and exits have the latest boot and exit of each host.
	booted map[string]time.Duration
	exits  map[string]exit

	// amidFaults is set during the phase of the faults, which lists the planned and injected ones.
	amidFaults bool
	faults     []sim.Fault

	// lastServerError is the time of the latest SQL error or reply with a status from 500 on.
	lastServerError time.Duration
	// servesHTTP is set once a handler has replied.
	servesHTTP bool

	// lastLines has the latest output of each host, and unchecked what Test.Invariant has not seen.
	lastLines map[string][]string
	unchecked []printedLine
	// printer is the host whose line Test.Invariant is checking, or nil.
	printer *sim.Host
	// milestones has what the kernel has noted, if the run is traced.
	milestones []view.Milestone
	calls      story.Log
	// pageDetail is what only the page says about the failure.
	pageDetail string
	// notes has the milestones for the story.
	notes []story.Note
	// noted counts the notes so far, and foreseen those of an earlier execution of the same run.
	noted, foreseen noteCount
	// These are kernel.Options.Accesses, RecordsSwitches and HidesSwitches.
	accesses        int
	recordsSwitches bool
	hidesSwitches   bool
}

// current is the run of this process, once it has begun.
var current *run

// inInvariant reports whether a caller that is not simulated is Test.Invariant.
func inInvariant() bool { return current != nil && current.printer != nil }

// perform executes a run to its end. It postpones the plan by the time that Test.Prepare takes.
func (r *run) perform(config sim.Config, script *sim.Script) (_ *sim.World, err error) {
	if current != nil {
		return nil, fmt.Errorf("this process has already performed a run of %s; select one test with -run", current.t.Name())
	}
	current = r
	config.Seed = script.Seed
	r.booted, r.exits, r.lastLines = map[string]time.Duration{}, map[string]exit{}, map[string][]string{}
	r.databases = map[string]*postgres.Program{}
	order, err := schedule.Of(script)
	if err != nil {
		return nil, err
	}
	var calls kernel.CallObserver
	if r.test.simulation == nil {
		r.calls = story.Log{Resolve: r.test.resolve, Replied: r.recordReply, Decode: wire.Decode}
		calls = callObserver{&r.calls}
	}
	r.kernel, err = kernel.New(kernel.Options{
		Schedule: order, RecordsSwitches: r.recordsSwitches, HidesSwitches: r.hidesSwitches,
		Tolerate: r.test.Tolerate, Aliases: r.test.aliases(), SpinLimit: spinLimit, Coverage: coverageDirectory(), Accesses: r.accesses,
		Output: r.output, Line: r.recordLine, Note: r.note, Inject: r.inject, Exit: r.recordExit, Event: r.beginEvent, Calls: calls,
		Assertion: r.recordAssertion,
	})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	if r.test.simulation != nil {
		return r.performSimulation(config, withoutSchedule(*script))
	}
	end, err := healTime(script)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(script.Plan.Inputs, func(in sim.Input) bool { return len(in.Args) == 0 }) {
		return nil, errors.New("an input has no words")
	}
	r.test.admitCrowd(script.Plan.Inputs)
	r.certificate = r.test.newCertificate()
	r.world = sim.New(config)
	r.addChecks()
	for _, h := range r.test.Hosts {
		if err := r.addServer(h); err != nil {
			return nil, err
		}
	}
	if r.test.Prepare != nil {
		r.retry(preparerName, "preparation", "Prepare", r.test.Prepare)
		start := r.world.Now().Truncate(time.Second) + time.Second
		r.world.Run(start)
		postpone(script, start)
		end += start
	}
	if err := r.runFaults(script.Plan, end); err != nil {
		return nil, err
	}
	r.checkRecovery(end)
	return r.world, nil
}

// addChecks adds the checks that follow each event.
func (r *run) addChecks() {
	r.world.OnEvent("test", r.checkTest)
	if r.test.Invariant != nil {
		r.world.OnEvent("invariant", r.checkInvariant)
	}
	if r.budget > 0 {
		r.limitCPU(r.budget)
	}
}

// runFaults starts the clients, and runs the phase of the faults.
func (r *run) runFaults(plan sim.Plan, end time.Duration) error {
	planned := len(plan.Inputs)
	plan.Inputs = slices.Clone(plan.Inputs)
	for _, name := range r.test.clientNames() {
		r.addClient(name, planned)
		// An input without words closes the client's channel.
		plan.Inputs = append(plan.Inputs, sim.Input{At: end, Host: name})
	}
	if err := r.world.Load(plan); err != nil {
		return err
	}
	r.faults, r.amidFaults = r.test.effects(plan), true
	r.world.Run(end)
	r.amidFaults = false
	if !r.world.Ended() {
		r.world.Heal()
	}
	return nil
}

// checkRecovery runs the last phase, which begins when the faults have been healed.
func (r *run) checkRecovery(healed time.Duration) {
	working := r.test.clientNames()
	allReturned := func() bool {
		working = slices.DeleteFunc(working, func(name string) bool { return slices.Contains(r.returned, name) })
		return len(working) == 0
	}
	r.await("clients", allReturned, func() string { return strings.Join(working, ", ") + " did not return" })
	if recovery := r.test.recovery(); recovery != nil && !r.world.Ended() {
		r.retry(checkerName, "recovery", "Recovered", recovery)
	}
	if r.history != nil && !r.world.Ended() {
		r.history.check(r.world)
	}
	r.awaitHosts(healed)
	r.awaitSoundHosts(healed)
	r.runCleanups()
	r.checkTransactions()
}

// runCleanups calls what simulated code has passed to t.Cleanup, where mocks check their calls. A
// cleanup that blocks is no failure, because it may wait for a server that is meant to run for
// ever.
func (r *run) runCleanups() {
	for _, h := range r.world.Hosts() {
		if _, isOurs := r.booted[h.Name()]; isOurs && !r.world.Ended() {
			r.world.RunUntil(r.world.Now()+time.Second, r.kernel.RunCleanups(h))
		}
	}
}

// close ends the processes of the hosts.
func (r *run) close() (err error) {
	r.kernel.Close()
	for _, database := range r.databases {
		err = errors.Join(err, database.Close())
	}
	if directory := coverageDirectory(); directory != "" {
		err = errors.Join(err, markCounters(directory))
	}
	return err
}

func (r *run) addHost(name string, options sim.HostOptions, program func(h *sim.Host) kernel.Program) {
	r.world.AddHost(name, sim.ProgramFunc(func(h *sim.Host) sim.Process {
		r.booted[name] = r.world.Now()
		return process{r.kernel.Boot(h, r.trusting(program(h))), h}
	}), options)
}

func (r *run) addServer(host Host) error {
	options := host.Options
	options.RestartDelay = host.restartDelay()
	options.DiskLatency = cmp.Or(options.DiskLatency, time.Millisecond)
	options.DiskJitter = cmp.Or(options.DiskJitter, time.Millisecond)
	if host.postgres != nil {
		return r.addPostgres(host, options)
	}
	r.addHost(host.Name, options, host.program)
	return nil
}

func (r *run) addClient(name string, mostInputs int) {
	r.addHost(name, sim.HostOptions{}, func(*sim.Host) kernel.Program {
		inputs := make(chan []string, mostInputs)
		return kernel.Program{
			Main: func() {
				r.test.Client(inputs)
				r.finish()
			},
			Input: func(args []string) {
				if len(args) == 0 {
					close(inputs)
				} else {
					inputs <- slices.Clone(args)
				}
			},
		}
	})
}

// finish records that the caller's host has done its work. It does not return, because the page
// shows only the operations of hosts that are up.
func (r *run) finish() {
	kernel.Enter(func(h *sim.Host) { r.returned = append(r.returned, h.Name()) })
	select {}
}

func (r *run) beginEvent(number uint64) {
	r.testLog.Reset()
	if r.onEvent != nil {
		r.onEvent(number)
	}
}

// A process adds a host's operations, and the run's milestones, to the page and the timeline.
type process struct {
	sim.Process
	host *sim.Host
}

func (process) Facts(f *view.Facts) { f.Milestones(current.milestones) }

func (p process) Operations() int {
	if current.history == nil {
		return 0
	}
	return current.history.count(p.host)
}

func (p process) Operation(number int) view.Operation {
	return current.history.operation(p.host, number)
}
