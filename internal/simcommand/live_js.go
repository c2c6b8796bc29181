package simcommand

import (
	"encoding/json"
	"fmt"
	"syscall/js"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/live"
	"github.com/ember-cluster/ember/sim/view"
)

// Main is the program's main function in a browser. It runs in the live page's worker (see
// worker.js).
func (s *Simulator) Main() {
	l := &livePage{simulator: s}
	for name, f := range map[string]func(args []js.Value) (any, error){
		"start":   l.start,
		"advance": l.advance,
		"apply":   func(args []js.Value) (any, error) { return l.changeFault(args, (*live.Session).Apply) },
		"lift":    func(args []js.Value) (any, error) { return l.changeFault(args, (*live.Session).Lift) },
		"choices": func([]js.Value) (any, error) { return l.choices(), nil },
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

// start starts a run. Its arguments are the seed, whether to inject the planned faults, and the
// settings as JSON.
func (l *livePage) start(args []js.Value) (any, error) {
	protocol := l.simulator.Protocol
	settings := protocol.Settings()
	if err := json.Unmarshal([]byte(args[2].String()), settings); err != nil {
		return nil, err
	}
	scenario, err := settings.Resolve()
	if err != nil {
		return nil, err
	}
	script, err := scenario.script(uint64(args[0].Float()))
	if err != nil {
		return nil, err
	}
	if !args[1].Bool() {
		script.Plan.Faults = nil
	}
	if l.session != nil {
		l.session.Stop()
	}
	l.session = live.New(func(observe func(*sim.Record)) (view.Meta, error) {
		outcome, err := protocol.Replay(script, Watch{Observe: observe})
		if err != nil {
			return view.Meta{}, err
		}
		return outcome.Meta()
	})
	return nil, nil
}

// advance continues the run. Its arguments are limits on virtual nanoseconds and on events.
func (l *livePage) advance(args []js.Value) (any, error) {
	if l.session == nil {
		return nil, fmt.Errorf("no run has been started")
	}
	return l.session.Advance(time.Duration(args[0].Float()), uint64(args[1].Float())), nil
}

// changeFault starts or ends a fault. Its argument is the fault as a line of a plan.
func (l *livePage) changeFault(args []js.Value, act func(*live.Session, sim.Fault) error) (any, error) {
	if l.session == nil {
		return nil, fmt.Errorf("no run has been started")
	}
	f, err := sim.ParseFault(args[0].String())
	if err != nil {
		return nil, err
	}
	return nil, act(l.session, f)
}

// choices describes the options that the page offers.
type choices struct {
	Scenarios []string `json:"scenarios"` // those that the page can show
	Sized     bool     `json:"sized"`     // whether the number of nodes can be set
	Opening   *Opening `json:"opening"`
}

func (l *livePage) choices() choices {
	c := choices{Sized: l.simulator.Sized, Opening: l.simulator.Opening}
	for _, scenario := range l.simulator.Protocol.Scenarios() {
		if scenario.Draw != nil {
			c.Scenarios = append(c.Scenarios, scenario.Name)
		}
	}
	return c
}
