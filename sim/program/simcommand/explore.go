package simcommand

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/search"
)

// samples is the number of seeds that are drawn to find out which kinds of faults a scenario has.
const samples = 20

// faultKinds returns the kinds of faults that the scenario draws by default, for --explore.
func faultKinds(settings Settings) ([]search.Kind, error) {
	scenario, err := settings.Resolve()
	if err != nil {
		return nil, err
	}
	switchable, ok := settings.(Switchable)
	if !ok || scenario.Draw == nil {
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
	var kinds []search.Kind
	for _, kind := range found {
		often, err := switchable.Switched([]sim.FaultSwitch{{Kind: kind}}).Resolve()
		if err == nil {
			_, err = often.Draw(0)
		}
		kinds = append(kinds, search.Kind{Name: kind.String(), Switchable: err == nil})
	}
	return kinds, nil
}

// printFinds lists the mixes that were the first to hit a mark.
func printFinds(s *Session, plan *search.Plan, finds []search.Find) {
	const shown = 12
	finds = slices.DeleteFunc(finds, func(f search.Find) bool { return len(f.Mix) == 0 })
	if len(finds) == 0 {
		fmt.Fprintln(s.Out, "every mark was first hit with the default fault mix")
		return
	}
	fmt.Fprintln(s.Out, "fault mixes that were the first to hit a mark:")
	for _, f := range finds[max(0, len(finds)-shown):] {
		fmt.Fprintf(s.Out, "  %s\n    %s\n", strings.Join(f.Marks, ", "), search.Reproduce(plan, f.Seed, f.Mix))
	}
}
