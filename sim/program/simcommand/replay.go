package simcommand

import (
	"fmt"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/search"
)

// Script returns the Script that the scenario draws for a seed.
func (s *Scenario) script(seed uint64) (sim.Script, error) {
	if s.Draw == nil {
		return sim.Script{}, fmt.Errorf("scenario %s consists of many runs and cannot be saved as one", s.Name)
	}
	return s.Draw(seed)
}

// replayCommand replays a saved run.
type replayCommand struct {
	Simulating
	File     string `arg:"" help:"Run saved by run --save or shrink. You may edit the file." type:"existingfile"`
	Scenario string `help:"Scenario to run the file in (default: the one that the file names)."`
	runOptions
	Until uint64   `help:"Stop after this event, without a verdict." placeholder:"EVENT"`
	Dump  []string `help:"Print the final state of this ${host}. May be repeated." placeholder:"${placeholder}"`
}

// Run executes the command.
func (c *replayCommand) Run(s *Session) error {
	file, err := s.ReadFile(c.File)
	if err != nil {
		return err
	}
	if file.Seed == nil {
		return fmt.Errorf("%s has no seed, so there is no run to replay: use the command run", c.File)
	}
	c.showsHash = true
	outcome, err := c.execute(s, file.Name, *file.Seed, func(watch Watch) (*Outcome, error) {
		watch.Until = c.Until
		return file.Run(*file.Seed, watch)
	})
	if err != nil {
		return err
	}
	if outcome.isGivenUp() {
		return c.report(s, outcome, file.Summary, s.replayLine(c.File))
	}
	for _, name := range c.Dump {
		dump, err := outcome.Dump(name)
		if err != nil {
			return err
		}
		fmt.Fprintln(s.Out, dump)
	}
	if c.Until > 0 {
		fmt.Fprintf(s.Out, "stopped after event %d, at %v\n", outcome.Events, outcome.VirtualTime)
		return nil
	}
	return c.report(s, outcome, file.Summary, s.replayLine(c.File))
}

// replayLine returns the command line that replays a file.
func (s *Session) replayLine(path string) string {
	args := []string{"replay", search.PathArgument(path)}
	if s.scenario != "" {
		args = append(args, "--scenario", s.scenario)
	}
	return s.commandLine(args...)
}
