package goroutines

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/view"
)

// checkerName is the host of Test.Recovered.
const checkerName = "checker"

// spinLimit is the real CPU time that one event may take.
var spinLimit = 5 * time.Second

// A run is the execution of a script. A process performs at most one.
type run struct {
	t       *testing.T
	test    *Test
	onEvent func(number uint64) // may be nil

	world  *sim.World
	kernel *kernel.Kernel
	// testLog is what package testing has printed during the current event.
	testLog strings.Builder
	// history is nil until the first operation.
	history recorder
	// working lists the clients that have not returned.
	working []string
	// recovery is the latest result of Test.Recovered.
	recovery error
	// booted and exits have the latest boot and exit of each host.
	booted map[string]time.Duration
	exits  map[string]exit
}

// current is the run of this process, once it has begun.
var current *run

// perform runs a script to its end.
func (r *run) perform(config sim.Config, script sim.Script) (_ *sim.World, err error) {
	if current != nil {
		return nil, fmt.Errorf("this process has already performed a run of %s; select one test with -run", current.t.Name())
	}
	current = r
	config.Seed = script.Seed
	r.booted, r.exits = map[string]time.Duration{}, map[string]exit{}
	r.kernel, err = kernel.New(kernel.Options{
		Tolerate: r.test.Tolerate, SpinLimit: spinLimit, Output: r.output, Exit: r.recordExit, Event: r.beginEvent,
		Coverage: coverageDirectory(), Version1: script.Version == "1",
	})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	if r.test.simulation != nil {
		return r.performSimulation(config, script)
	}
	end, err := healTime(&script)
	if err != nil {
		return nil, err
	}
	r.world = sim.New(config)
	r.world.OnEvent("test", r.checkTest)
	for _, h := range r.test.Hosts {
		r.addServer(h)
	}
	r.working = r.test.clientNames()
	plan := sim.Plan{Faults: script.Plan.Faults, Inputs: slices.Clone(script.Plan.Inputs)}
	if slices.ContainsFunc(plan.Inputs, func(in sim.Input) bool { return len(in.Args) == 0 }) {
		return nil, errors.New("an input has no words")
	}
	for _, name := range r.working {
		r.addClient(name, len(script.Plan.Inputs))
		// An input without words closes the client's channel.
		plan.Inputs = append(plan.Inputs, sim.Input{At: end, Host: name})
	}
	if err := r.world.Load(plan); err != nil {
		return nil, err
	}

	r.world.Run(end)
	if !r.world.Ended() {
		r.world.Heal()
	}
	r.await("clients", func() bool { return len(r.working) == 0 }, func() string {
		return strings.Join(r.working, ", ") + " did not return"
	})
	if r.test.Recovered != nil && !r.world.Ended() {
		r.addChecker()
		r.await("recovery", func() bool { return r.recovery == nil }, func() string { return r.recovery.Error() })
	}
	if r.history != nil && !r.world.Ended() {
		r.history.check(r.world)
	}
	r.awaitHosts(end)
	return r.world, nil
}

// close ends the processes of the hosts.
func (r *run) close() error {
	r.kernel.Close()
	if directory := coverageDirectory(); directory != "" {
		return markCounters(directory)
	}
	return nil
}

// await runs the world until done returns true, and fails the run if that takes too long.
func (r *run) await(check string, done func() bool, detail func() string) {
	if !r.world.RunUntil(r.world.Now()+r.test.RecoveryTime, done) && !r.world.Ended() {
		r.failWithExits(sim.Stalled, check, detail())
	}
}

func (r *run) addHost(name string, options sim.HostOptions, program func(h *sim.Host) kernel.Program) {
	r.world.AddHost(name, sim.ProgramFunc(func(h *sim.Host) sim.Process {
		r.booted[name] = r.world.Now()
		return process{r.kernel.Boot(h, program(h)), h}
	}), options)
}

func (r *run) addServer(host Host) {
	options := host.Options
	options.RestartDelay = cmp.Or(options.RestartDelay, time.Second)
	options.DiskLatency = cmp.Or(options.DiskLatency, time.Millisecond)
	options.DiskJitter = cmp.Or(options.DiskJitter, time.Millisecond)
	r.addHost(host.Name, options, host.program)
}

func (r *run) addClient(name string, mostInputs int) {
	r.addHost(name, sim.HostOptions{}, func(*sim.Host) kernel.Program {
		inputs := make(chan []string, mostInputs)
		return kernel.Program{
			Main: func() {
				r.test.Client(inputs)
				kernel.Enter(func(*sim.Host) {
					r.working = slices.DeleteFunc(r.working, func(other string) bool { return other == name })
				})
				select {} // the page shows only the operations of hosts that are up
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

func (r *run) addChecker() {
	r.recovery = errors.New("Recovered did not return")
	main := func() {
		for retry := time.Tick(time.Second); ; <-retry {
			err := r.test.Recovered()
			kernel.Enter(func(*sim.Host) { r.recovery = err })
			if err == nil {
				select {}
			}
		}
	}
	r.addHost(checkerName, sim.HostOptions{}, func(*sim.Host) kernel.Program { return kernel.Program{Main: main} })
}

func (r *run) beginEvent(number uint64) {
	r.testLog.Reset()
	if r.onEvent != nil {
		r.onEvent(number)
	}
}

// output keeps the lines of t.Log and t.Error, which package testing indents.
func (r *run) output(text string) {
	if strings.HasPrefix(strings.TrimPrefix(text, "\x16"), "    ") {
		r.testLog.WriteString(text)
	}
}

var logLocation = regexp.MustCompile(`(?m)^ {4}(\S+\.go:\d+): `)

// checkTest fails the run if simulated code has failed the test. It names the check after the line
// of that call, so that shrinking does not drift to another.
func (r *run) checkTest() error {
	if r.world.Failure() != nil || !r.t.Failed() {
		return nil
	}
	log := r.testLog.String()
	check, detail := "test", "the test has failed"
	if all := logLocation.FindAllStringSubmatchIndex(log, -1); all != nil {
		last := all[len(all)-1]
		check, detail = log[last[2]:last[3]], strings.TrimSpace(log[last[1]:])
	}
	r.world.Fail(sim.Violation, check, detail)
	return nil
}

// A process adds a host's operations to the page and the timeline.
type process struct {
	sim.Process
	host *sim.Host
}

func (p process) Operations() int {
	if current.history == nil {
		return 0
	}
	return current.history.count(p.host)
}

func (p process) Operation(number int) view.Operation {
	return current.history.operation(p.host, number)
}
