package live

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/sim"
)

// An Action is something that the user has done to a live run. A saved run has it as a line:
//
//	live 5120 3.2s kill hosts=node-1
//	live 9984 lift 6.5s kill hosts=node-1
//	live 9984 6.5s input operator-1 node-2 CLUSTER FAILOVER
//
// The lines of a plan would give another run, because a simulation knows those from its start.
type Action struct {
	// Event is the number of the event after which it was done.
	Event uint64
	// Plan has one fault or one input. Lifts is set if the action ends that fault.
	Plan  sim.Plan
	Lifts bool
}

const actionWord, liftWord = "live", "lift"

// String returns the action's line.
func (a Action) String() string {
	words := []string{actionWord, strconv.FormatUint(a.Event, 10)}
	if a.Lifts {
		words = append(words, liftWord)
	}
	return strings.Join(append(words, strings.TrimSpace(a.Plan.String())), " ")
}

func (a Action) do(world *sim.World) error {
	if a.Lifts {
		return world.Lift(a.Plan.Faults[0])
	}
	return world.Load(a.Plan)
}

// CutActions returns the actions of a file, and its lines with an empty one in place of each action.
func CutActions(lines []string) (actions []Action, rest []string, err error) {
	rest = slices.Clone(lines)
	for i, line := range lines {
		text, isAction := strings.CutPrefix(strings.TrimSpace(line), actionWord+" ")
		if !isAction {
			continue
		}
		action, err := parseAction(text)
		if err == nil && len(actions) > 0 && action.Event < actions[len(actions)-1].Event {
			err = fmt.Errorf("the event %d comes before that of the previous line", action.Event)
		}
		if err != nil {
			return nil, nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		actions = append(actions, action)
		rest[i] = ""
	}
	return actions, rest, nil
}

func parseAction(text string) (a Action, err error) {
	number, text, _ := strings.Cut(strings.TrimSpace(text), " ")
	if a.Event, err = strconv.ParseUint(number, 10, 64); err != nil {
		return a, fmt.Errorf("%q is not the number of an event", number)
	}
	text, a.Lifts = strings.CutPrefix(strings.TrimSpace(text), liftWord+" ")
	if a.Plan, err = sim.ParsePlan(text); err != nil {
		return a, err
	}
	if len(a.Plan.Faults) == 0 && (a.Lifts || len(a.Plan.Inputs) == 0) {
		return a, fmt.Errorf("%q is not a fault", text)
	}
	return a, nil
}

// Repeat returns an observer for sim.Config.Observe that does each action after its event. It passes
// the records on to observe, unless that is nil.
func Repeat(actions []Action, observe func(*sim.Record)) func(*sim.Record) {
	var world *sim.World
	doDue := func() error {
		for ; len(actions) > 0 && actions[0].Event <= world.Events(); actions = actions[1:] {
			if err := actions[0].do(world); err != nil {
				world.Fail(sim.Unknown, actionWord, fmt.Sprintf("%q cannot be played: %v", actions[0], err))
			}
		}
		return nil
	}
	return func(r *sim.Record) {
		if world == nil && r.Host != nil {
			world = r.Host.World()
			world.OnEvent(actionWord, doDue)
		}
		if observe != nil {
			observe(r)
		}
	}
}

// AddToPlan returns a plan with the faults and inputs of some actions at their times. Its run is
// similar to the live one, and can be shrunk or get another seed.
func AddToPlan(plan sim.Plan, actions []Action) sim.Plan {
	faults, inputs := slices.Clone(plan.Faults), slices.Clone(plan.Inputs)
	for _, a := range actions {
		if !a.Lifts {
			faults = append(faults, a.Plan.Faults...)
			inputs = append(inputs, a.Plan.Inputs...)
			continue
		}
		lifted := a.Plan.Faults[0]
		for i, f := range faults {
			isActive := f.At <= lifted.At && (f.For == 0 || lifted.At < f.At+f.For)
			if isActive && f.Kind == lifted.Kind && slices.Equal(f.Hosts, lifted.Hosts) && slices.Equal(f.Peers, lifted.Peers) {
				faults[i].For = max(lifted.At-f.At, 1) // 0 would never end
			}
		}
	}
	return sim.Plan{Faults: faults, Inputs: inputs}
}
