package simcommand

import (
	"fmt"
	"slices"
	"strings"
)

// marksCommand prints the meaning of each mark.
type marksCommand struct {
	Names []string `arg:"" optional:"" help:"Marks to describe (default: all)."`
}

// Run executes the command.
func (c *marksCommand) Run(s *Session) error {
	meanings, names, width := map[string]string{}, []string(nil), 0
	for _, scenario := range s.simulator.Protocol.Scenarios() {
		for _, name := range scenario.Marks {
			if _, known := meanings[name]; !known {
				names, width = append(names, name), max(width, len(name))
				meanings[name] = scenario.Meanings[name]
			}
		}
	}
	for _, name := range c.Names {
		if !slices.Contains(names, name) {
			return fmt.Errorf("unknown mark %q", name)
		}
	}
	for _, name := range names {
		if len(c.Names) == 0 || slices.Contains(c.Names, name) {
			fmt.Fprintln(s.Out, strings.TrimRight(fmt.Sprintf("%-*s  %s", width, name, meanings[name]), " "))
		}
	}
	return nil
}
