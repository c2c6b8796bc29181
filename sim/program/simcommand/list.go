package simcommand

import (
	"fmt"
	"os"
	"slices"
)

// listCommand lists the scenarios.
type listCommand struct {
	Groups bool `help:"Group the scenarios under headings, as on a terminal. A pipe otherwise gets only a line for each."`
}

// Run executes the command.
func (c *listCommand) Run(s *Session) error {
	scenarios, width := s.simulator.Protocol.Scenarios(), 0
	var groups []string
	for _, scenario := range scenarios {
		width = max(width, len(scenario.Name))
		if scenario.Group != "" && !slices.Contains(groups, scenario.Group) {
			groups = append(groups, scenario.Group)
		}
	}
	// Programs take the first word of each line for a scenario, so they get no headings.
	file, isFile := s.Out.(*os.File)
	wantsGroups := c.Groups || isFile && isTerminal(file)
	if !wantsGroups || len(groups) == 0 {
		for _, scenario := range scenarios {
			fmt.Fprintf(s.Out, "%-*s  %s\n", width, scenario.Name, scenario.Summary)
		}
		return nil
	}
	for _, group := range groups {
		fmt.Fprintf(s.Out, "%s:\n", group)
		for _, scenario := range scenarios {
			if scenario.Group == group {
				fmt.Fprintf(s.Out, "  %-*s  %s\n", width, scenario.Name, scenario.Summary)
			}
		}
		fmt.Fprintln(s.Out)
	}
	fmt.Fprintf(s.Out, "Run one with: %s run --scenario NAME --seed 1\n", s.simulator.Name)
	return nil
}
