package simcommand

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/sweep"
)

// exploration chooses the fault mix of each run in a sweep with --explore.
type exploration struct {
	settings Switchable
	explorer *sweep.Explorer
	// ended holds the finished runs that the explorer has not seen yet, by their index in the
	// sweep.
	ended map[uint64]exploredRun
	// learned is the number of runs that the explorer has seen.
	learned uint64
}

type exploredRun struct {
	mix sweep.Mix
	run sweep.Run
}

// horizon is how far the explorer lags behind the sweep: the mix of run n depends only on the runs
// up to n-horizon. The choice therefore depends on the seeds alone, and not on the number of
// workers or the order in which they finish.
const horizon = 128

// samples is the number of seeds that are drawn to find out which kinds of faults a scenario has.
const samples = 20

// newExploration returns an exploration of the kinds of faults that the scenario draws by default.
func newExploration(settings Settings, seed uint64) (*exploration, error) {
	e := &exploration{ended: map[uint64]exploredRun{}}
	scenario, err := settings.Resolve()
	if err != nil {
		return nil, err
	}
	var ok bool
	if e.settings, ok = settings.(Switchable); !ok || scenario.Draw == nil {
		return nil, errors.New("this scenario does not support --explore, because its faults cannot be switched")
	}
	var found []sim.FaultKind
	for number := range uint64(samples) {
		script, err := scenario.Draw(number)
		if err != nil {
			return nil, err
		}
		for _, f := range script.Plan.Faults {
			if !slices.Contains(found, f.Kind) {
				found = append(found, f.Kind)
			}
		}
	}
	slices.Sort(found)
	var kinds []sweep.Kind
	for _, kind := range found {
		often, err := e.settings.Switched([]sim.FaultSwitch{{Kind: kind}}).Resolve()
		if err == nil {
			_, err = often.Draw(0)
		}
		kinds = append(kinds, sweep.Kind{Name: kind.String(), Switchable: err == nil})
	}
	e.explorer = sweep.NewExplorer(kinds, seed)
	return e, nil
}

// ready reports whether the mix of a run can be chosen, because the runs that it depends on have
// finished.
func (e *exploration) ready(number uint64) bool {
	if number < horizon || number-horizon < e.learned {
		return true
	}
	_, ended := e.ended[number-horizon]
	return ended
}

// next chooses the mix of a run that is ready. It must be called in the order of the runs.
func (e *exploration) next(number uint64) sweep.Mix {
	if number >= horizon {
		e.learn(number - horizon + 1)
	}
	return e.explorer.Next()
}

// learn passes the finished runs with an index below runs to the explorer, in order.
func (e *exploration) learn(runs uint64) {
	for ; e.learned < runs; e.learned++ {
		if known, ended := e.ended[e.learned]; ended {
			e.explorer.Learn(known.mix, &known.run)
			delete(e.ended, e.learned)
		}
	}
}

// scenario returns the scenario with the mix applied.
func (e *exploration) scenario(plain Scenario, mix sweep.Mix) Scenario {
	if len(mix) == 0 {
		return plain
	}
	switches := make([]sim.FaultSwitch, len(mix))
	for i, choice := range mix {
		if err := switches[i].UnmarshalText([]byte(choice)); err != nil {
			panic("simulator: cannot parse a fault mix: " + err.Error())
		}
	}
	scenario, err := e.settings.Switched(switches).Resolve()
	if err != nil {
		scenario.Run = func(uint64, Watch) (*Outcome, error) { return nil, err }
	}
	return scenario
}

// print lists the mixes that were the first to hit a mark.
func (e *exploration) print(s *Session, t *sweep.Tally) {
	if e == nil {
		return
	}
	e.learn(e.learned + horizon)
	const shown = 12
	finds := slices.DeleteFunc(e.explorer.Finds(), func(f sweep.Find) bool { return len(f.Mix) == 0 })
	if len(finds) == 0 {
		fmt.Fprintln(s.Out, "every mark was first hit with the default fault mix")
		return
	}
	fmt.Fprintln(s.Out, "fault mixes that were the first to hit a mark:")
	for _, f := range finds[max(0, len(finds)-shown):] {
		fmt.Fprintf(s.Out, "  %s\n    %s\n", strings.Join(f.Marks, ", "), reproduceRun(t, f.Seed, f.Mix))
	}
}
