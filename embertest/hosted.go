package embertest

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/shrink"
)

// hosted is the driver of an application whose goroutines run on the hosts of its world, in package
// goroutines. The test's function runs on appHost.
type hosted struct {
	world *world

	// mutex guards the following fields. Only one goroutine runs at a time, but the race detector
	// does not know that.
	mutex sync.Mutex
	// programs has the program of each machine, and relays the queue of each that only dials.
	programs map[string]goroutines.Program
	relays   map[string]chan func()
	// waiting has the calls of do that the world has not applied yet.
	waiting  []func()
	returned bool
}

// longestTest is the virtual time after which a test counts as blocked.
const longestTest = 24 * time.Hour

// runHosted is Sweep for a package that uses goroutines.Main.
func runHosted(t *testing.T, seeds search.Range, options Options, f func(*testing.T, *Sim)) {
	t.Helper()
	node, err := options.parse(simulatedDefaults)
	if err != nil {
		t.Fatalf("embertest: %v", err)
	}
	b := &blueprint{options: options, node: node, began: worldEpoch()}
	h := &hosted{relays: map[string]chan func(){}}
	h.programs = map[string]goroutines.Program{appHost: {Main: func() {
		// In a subtest, the cleanups of f run inside the simulation.
		t.Run(appHost, func(t *testing.T) { f(t, newSim(t, h, b, h.world.addrs)) })
		h.mutex.Lock()
		h.returned = true
		h.mutex.Unlock()
		select {}
	}}}
	s := goroutines.Simulation{
		Draw:     func(uint64) sim.Script { return sim.Script{Settings: slices.Clone(drawnChaos)} },
		Build:    func(config sim.Config, script sim.Script) (*sim.World, error) { return h.build(b, config, script) },
		Run:      func(*sim.World) { h.run() },
		Timeline: func() string { return h.world.timeline() + "\n" },
		Tolerate: options.Tolerate,
	}
	s.Options.Seeds, s.Options.Shrink.Reductions = seeds, []shrink.Reduction{listChaos}
	if goroutines.RunSimulation(t, s); t.Failed() {
		t.FailNow()
	}
}

func (h *hosted) build(b *blueprint, config sim.Config, script sim.Script) (_ *sim.World, err error) {
	b.options.Seed = script.Seed
	if h.world, err = b.build(h.bootMachine, config); err != nil {
		return nil, err
	}
	if len(script.Settings) == 0 {
		err = h.world.chaos.list(script.Plan)
	}
	return h.world.World, err
}

func (h *hosted) bootMachine(w *world, host *sim.Host) sim.Process {
	h.mutex.Lock()
	program, exists := h.programs[host.Name()]
	h.mutex.Unlock()
	if !exists {
		queue := h.relayQueue(host.Name())
		program.Main = func() {
			for call := range queue {
				go call()
			}
		}
	}
	return bootMachine(w, host, program)
}

// run runs the world until the test's function has returned. It applies actions between events.
func (h *hosted) run() {
	var waiting []func()
	returned := false
	interrupted := func() bool {
		h.mutex.Lock()
		defer h.mutex.Unlock()
		waiting, h.waiting, returned = append(waiting, h.waiting...), nil, h.returned
		return returned || len(waiting) > 0
	}
	w := h.world
	for w.RunUntil(longestTest, interrupted) && !returned {
		for _, apply := range waiting {
			apply()
		}
		waiting = nil
	}
	if !returned && !w.Ended() {
		w.Fail(sim.Stalled, "test", fmt.Sprintf("the test's function has not returned after %v of virtual time", longestTest))
	}
	w.release()
	if w.Failure() != nil {
		w.Host(appHost).Mark(chaosMark + w.chaos.done.String())
	}
}

// do implements driver.
func (h *hosted) do(a action) (err error) {
	h.mutex.Lock()
	h.waiting = append(h.waiting, func() {
		result := a(h.world)
		h.mutex.Lock()
		defer h.mutex.Unlock()
		err = result
	})
	h.mutex.Unlock()
	time.Sleep(time.Nanosecond) //nolint:forbidigo // virtual time, which ends the current event
	h.mutex.Lock()
	defer h.mutex.Unlock()
	return err
}

// boot implements driver.
func (h *hosted) boot(host string, program goroutines.Program) error {
	return h.do(func(w *world) error {
		hasProgram := program.Main != nil || program.Package != ""
		if !hasProgram || slices.Contains(w.clients, host) {
			return fmt.Errorf("the machine %q exists, or has no program", host)
		}
		if err := w.addClient(host); err != nil {
			return err
		}
		w.crashable = append(w.crashable, host)
		h.mutex.Lock()
		defer h.mutex.Unlock()
		h.programs[host] = program
		return nil
	})
}

// dialer implements driver.
func (h *hosted) dialer(host string) dialFunc {
	if host == appHost {
		return new(net.Dialer).DialContext
	}
	return relayedDialer(h.relayQueue(host))
}

func (h *hosted) relayQueue(host string) chan func() {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if h.relays[host] == nil {
		h.relays[host] = make(chan func())
	}
	return h.relays[host]
}

// The faults of Chaos cannot be drawn before a run, because they depend on when the test calls it
// and on the replies. So the run of a seed has only the setting drawnChaos, and a failed run
// reports what Chaos has done in the name of a mark. The first step of shrinking replaces the
// setting with that plan.
var drawnChaos = []sim.Setting{{Name: "chaos", Values: []sim.Value{{Key: "faults", Text: "drawn"}}}}

const chaosMark = "chaos:\n"

var listChaos = shrink.Reduction{Name: "chaos", Edits: func(script *sim.Script, report *sim.Report) []shrink.Edit {
	for mark := range report.Marks { // at most one matches
		if text, found := strings.CutPrefix(mark, chaosMark); found && len(script.Settings) > 0 {
			return []shrink.Edit{func(script *sim.Script) {
				plan, err := sim.ParsePlan(text)
				if err != nil {
					panic("embertest: a plan cannot be parsed again: " + err.Error())
				}
				script.Settings, script.Plan = nil, plan
			}}
		}
	}
	return nil
}}
