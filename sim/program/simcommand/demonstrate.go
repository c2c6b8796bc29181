package simcommand

import (
	"cmp"
	"context"
	"fmt"

	"github.com/ember-cluster/ember/sim/search"
)

// Demonstrate runs the seeds of a scenario that has a known bug, from first on until one fails, and
// shrinks that run into a file.
func (s *Session) Demonstrate(settings Settings, first uint64, output string) error {
	subject, err := newSubject(s, settings, search.DefaultStepLimit)
	if err != nil {
		return err
	}
	controls := &search.Controls{Seeds: search.Range{First: first, Last: first + 99}, Jobs: 1}
	result := search.Search{Subject: subject, Strategy: search.Consecutive(controls), Controls: controls}.Run(context.Background())
	if len(result.Failures) == 0 {
		return cmp.Or(result.Err, fmt.Errorf("none of %d seeds of %s fails", result.Runs(), subject.scenario.Name))
	}
	run := result.Failures[0]
	fmt.Fprintf(s.Out, "Seed %d fails after %d events. This is all that the failure needs:\n\n", run.Seed, run.Events)
	if err := (&shrinkCommand{Seed: &run.Seed, Settings: settings, Output: output}).Run(s); err != nil {
		return err
	}
	fmt.Fprintln(s.Out, s.commandLine("view", search.PathArgument(output)))
	return nil
}
