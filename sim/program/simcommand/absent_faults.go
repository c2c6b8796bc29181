package simcommand

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/sim"
)

// explainAbsentFaults returns a line for each kind of fault that --faults switched on but that
// never occurred, with the reason.
func explainAbsentFaults(settings Settings, seed uint64, report *sim.Report) ([]string, error) {
	switchable, ok := settings.(Switchable)
	if !ok {
		return nil, nil
	}
	var lines []string
	for _, choice := range switchable.Switches() {
		if choice.Off || report.Faults[choice.Kind.String()] > 0 {
			continue
		}
		account := &sim.FaultAccount{}
		scenario, err := switchable.Switched([]sim.FaultSwitch{{Kind: choice.Kind, Account: account}}).Resolve()
		if err != nil {
			return nil, err
		}
		script, err := scenario.script(seed)
		if err != nil {
			return nil, err
		}
		reason := account.Reason()
		if at := slices.IndexFunc(script.Plan.Faults, func(f sim.Fault) bool { return f.Kind == choice.Kind }); at >= 0 {
			reason = fmt.Sprintf("the first was planned for %v, but the run ended at %v", script.Plan.Faults[at].At, report.VirtualTime)
		}
		lines = append(lines, fmt.Sprintf("no %v: %s", choice.Kind, reason))
	}
	return lines, nil
}
