package simcommand

import (
	"fmt"

	"github.com/ember-cluster/ember/sim"
)

// Demonstrate runs the seeds of a scenario that has a known bug until one fails, and shrinks that
// run into a file.
func (s *Session) Demonstrate(settings Settings, output string) error {
	scenario, err := settings.Resolve()
	if err != nil {
		return err
	}
	const seeds = 100
	for seed := uint64(1); seed <= seeds; seed++ {
		outcome, err := scenario.Run(seed, Watch{})
		if err != nil {
			return err
		}
		if outcome.Verdict == sim.OK {
			continue
		}
		fmt.Fprintf(s.Out, "Seed %d fails after %d events. This is all that the failure needs:\n\n", seed, outcome.Events)
		if err := (&shrinkCommand{Seed: &seed, Settings: settings, Output: output}).Run(s); err != nil {
			return err
		}
		fmt.Fprintf(s.Out, "%s view %s\n", s.invocation(), output)
		return nil
	}
	return fmt.Errorf("none of %d seeds of %s fails", seeds, scenario.Name)
}
