package simcommand

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
	"syscall/js"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/live"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/view"
)

// Main is the program's main function in a browser. It runs in the live page's worker (see
// worker.js).
func (s *Simulator) Main() {
	l := &livePage{simulator: s}
	for name, f := range map[string]func(args []js.Value) (any, error){
		"start":   l.start,
		"choices": func([]js.Value) (any, error) { return l.choices(), nil },
		"advance": l.inRun(l.advance),
		"apply":   l.inRun(func(args []js.Value) (any, error) { return changeFault(args, l.session.Apply) }),
		"lift":    l.inRun(func(args []js.Value) (any, error) { return changeFault(args, l.session.Lift) }),
		"spare":   l.inRun(l.spare),
		"move":    l.inRun(l.move),
		"save":    l.inRun(l.save),
	} {
		js.Global().Set("simulator_"+name, js.FuncOf(func(_ js.Value, args []js.Value) any { return answer(f(args)) }))
	}
	select {} // the functions can be called only while the program runs
}

// livePage implements the calls from the live page.
type livePage struct {
	simulator *Simulator
	// session is the current run, or nil before the first.
	session *live.Session
	script  sim.Script
}

// inRun returns a call that fails before the first run.
func (l *livePage) inRun(call func([]js.Value) (any, error)) func([]js.Value) (any, error) {
	return func(args []js.Value) (any, error) {
		if l.session == nil {
			return nil, errors.New("no run has been started")
		}
		return call(args)
	}
}

// answer encodes a result as JSON: {"value": …} or {"error": "…"}.
func answer(value any, err error) string {
	reply := map[string]any{"value": value}
	if err != nil {
		reply = map[string]any{"error": err.Error()}
	}
	text, err := json.Marshal(reply)
	if err != nil {
		panic(fmt.Sprintf("simulator: cannot encode a reply: %v", err))
	}
	return string(text)
}

// started describes a run that has been started.
type started struct {
	// FaultsEnd is 0 if it is not known.
	FaultsEnd time.Duration `json:"faultsEnd"`
	// File is the name under which the page saves the run.
	File string `json:"file"`
}

// start starts a run. Its arguments are the seed as text, whether to inject the planned faults, and
// the settings as JSON.
func (l *livePage) start(args []js.Value) (any, error) {
	seed, err := strconv.ParseUint(args[0].String(), 10, 64)
	if err != nil {
		return nil, fmt.Errorf("the seed must be a whole number from 0 to %d", uint64(math.MaxUint64))
	}
	protocol, isPlanned := l.simulator.Protocol, args[1].Bool()
	settings := protocol.Settings()
	if err := json.Unmarshal([]byte(args[2].String()), settings); err != nil {
		return nil, err
	}
	scenario, err := settings.Resolve()
	if err != nil {
		return nil, err
	}
	script, err := scenario.script(seed)
	if err != nil {
		return nil, err
	}
	if !isPlanned {
		script.Plan.Faults = nil
	}
	run := started{File: fmt.Sprintf("%s-%d-live.sim", scenario.Name, seed)}
	if mover, ok := protocol.(Mover); ok {
		script, run.FaultsEnd = mover.PrepareLive(script, isPlanned)
	}
	if l.session != nil {
		l.session.Stop()
	}
	l.script = script
	l.session = live.New(func(observe func(*sim.Record)) (view.Meta, error) {
		outcome, err := protocol.Replay(script, Watch{Observe: observe})
		if err != nil {
			return view.Meta{}, err
		}
		reproduce := "press Save, and then run " + search.CommandLine(l.simulator.Name, "replay", run.File)
		meta, _, err := describedRun{outcome: outcome, summary: scenario.Summary, reproduce: reproduce}.describe()
		return meta, err
	})
	return run, nil
}

// advance continues the run. Its arguments are limits on virtual nanoseconds and on events.
func (l *livePage) advance(args []js.Value) (any, error) {
	return l.session.Advance(time.Duration(args[0].Float()), uint64(args[1].Float())), nil
}

// changeFault starts or ends a fault. Its first argument is the fault as a line of a plan.
func changeFault(args []js.Value, act func(sim.Fault) error) (any, error) {
	f, err := sim.ParseFault(args[0].String())
	if err != nil {
		return nil, err
	}
	return nil, act(f)
}

// spare ends a fault on one link. Its arguments are the fault and the two hosts.
func (l *livePage) spare(args []js.Value) (any, error) {
	return changeFault(args, func(f sim.Fault) error { return l.session.Spare(f, args[1].String(), args[2].String()) })
}

// move begins a migration. Its argument is a Move as JSON.
func (l *livePage) move(args []js.Value) (any, error) {
	var move Move
	if err := json.Unmarshal([]byte(args[0].String()), &move); err != nil {
		return nil, err
	}
	inputs, err := l.simulator.Protocol.(Mover).Move(l.script, move) // the page offers it only for a Mover
	for _, in := range inputs {
		err = cmp.Or(err, l.session.Send(in))
	}
	return nil, err
}

// save returns the text of a file that repeats the run with all that the user has done so far.
func (l *livePage) save([]js.Value) (any, error) {
	script := l.script
	script.Note = "Saved from the live page. Each line \"live N\" was done after event N."
	text := script.String()
	for _, action := range l.session.Actions() {
		text += action.String() + "\n"
	}
	return text, nil
}

// choices describes the options that the page offers.
type choices struct {
	Scenarios []string `json:"scenarios"` // those that the page can show
	Sized     bool     `json:"sized"`     // whether the number of nodes can be set
	Moves     bool     `json:"moves"`     // whether the protocol is a Mover
	Opening   *Opening `json:"opening"`
}

func (l *livePage) choices() choices {
	c := choices{Sized: l.simulator.Sized, Opening: l.simulator.Opening}
	_, c.Moves = l.simulator.Protocol.(Mover)
	for _, scenario := range l.simulator.Protocol.Scenarios() {
		if scenario.Draw != nil {
			c.Scenarios = append(c.Scenarios, scenario.Name)
		}
	}
	return c
}
