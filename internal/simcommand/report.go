package simcommand

import (
	"os"

	"github.com/ember-cluster/ember/sim/sweep"
)

// reportCommand combines the results of a sweep that ran on several machines.
type reportCommand struct {
	Files []string `arg:"" help:"Files with the output of sweep --json." type:"existingfile" placeholder:"FILE"`
	Marks bool     `help:"List the marks, with the number of runs that hit each."`
	Gaps  bool     `help:"List the features that no run produced, and the pairs that never met."`
}

// Run executes the command.
func (c *reportCommand) Run(s *Session) error {
	var t sweep.Tally
	for _, name := range c.Files {
		if err := read(&t, name); err != nil {
			return err
		}
	}
	printTally(s, &t, c.Marks, c.Gaps)
	s.exit = exitOf(&t)
	return nil
}

func read(t *sweep.Tally, name string) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	return t.Read(name, file)
}
