package simcommand

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/ember-cluster/ember/internal/textfile"
	"github.com/ember-cluster/ember/sim"
)

// Script returns the Script that the scenario draws for a seed.
func (s *Scenario) script(seed uint64) (sim.Script, error) {
	if s.Draw == nil {
		return sim.Script{}, fmt.Errorf("scenario %s consists of many runs and cannot be saved as one", s.Name)
	}
	return s.Draw(seed)
}

// readScript reads a saved run. The flag --scenario overrides the scenario that the file names.
func (s *Session) readScript(path string) (sim.Script, error) {
	lines, err := readLines(path)
	if err != nil {
		return sim.Script{}, fmt.Errorf("%s: %w", path, err)
	}
	script, err := sim.ParseScript(strings.Join(lines, "\n"))
	if err != nil {
		return sim.Script{}, fmt.Errorf("%s: %w", path, err)
	}
	if known := s.simulator; script.Version != known.Version && script.Version != "" {
		fmt.Fprintf(s.Err, "%s: %s was saved by %s %s, but this is %s: the run may differ\n", known.Name, path, known.Subject, script.Version, known.Version)
	}
	script.Scenario = cmp.Or(s.scenario, script.Scenario)
	return script, nil
}

// readLines reads a file, or standard input if path is "-".
func readLines(path string) ([]string, error) {
	if path != "-" {
		return textfile.Read(path)
	}
	content, err := io.ReadAll(os.Stdin)
	if err != nil {
		return nil, err
	}
	return textfile.Lines(content)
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
	script, err := s.readScript(c.File)
	if err != nil {
		return err
	}
	outcome, err := c.execute(s, func(watch Watch) (*Outcome, error) {
		watch.Until = c.Until
		return s.simulator.Protocol.Replay(script, watch)
	})
	if err != nil {
		return fmt.Errorf("%s: %w", c.File, err)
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
	return c.report(s, outcome, "replay of "+c.File, s.replayLine(c.File))
}

// replayLine returns the command line that replays a file.
func (s *Session) replayLine(path string) string {
	if s.scenario != "" {
		path += " --scenario " + s.scenario
	}
	return s.invocation() + " replay " + path
}
