package simcommand

import "fmt"

// listCommand lists the scenarios.
type listCommand struct{}

// Run executes the command.
func (c *listCommand) Run(s *Session) error {
	scenarios, width := s.simulator.Protocol.Scenarios(), 0
	for _, scenario := range scenarios {
		width = max(width, len(scenario.Name))
	}
	for _, scenario := range scenarios {
		fmt.Fprintf(s.Out, "%-*s  %s\n", width, scenario.Name, scenario.Summary)
	}
	return nil
}
