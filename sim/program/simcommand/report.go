package simcommand

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim/search"
)

// reportCommand combines the results of searches that ran on several machines.
type reportCommand struct {
	Paths []string `arg:"" help:"Directories of --save or SIM_SAVE, or files with the output of sweep --json."`
	summaryOptions
}

// Run executes the command.
func (c *reportCommand) Run(s *Session) error {
	summaries, problems := search.Merge(c.Paths)
	if len(summaries) == 0 {
		return errors.Join(problems...)
	}
	var builds []string
	for _, summary := range summaries {
		if summary.Build != "" && !slices.Contains(builds, summary.Build) {
			builds = append(builds, summary.Build)
		}
		passed := exitOf(summary) == ExitOK
		switch {
		case !passed || summary.Runs() > 0:
			c.print(s, summary)
		case summary.Plan.Reproduce != "": // a test, and not the command that has run it
			fmt.Fprintf(s.Out, "%s: no seed has been simulated\n", summary.Plan.Scenario)
		}
		if !passed && summary.Build != "" {
			fmt.Fprintf(s.Out, "build: %s\n\n", summary.Build)
		}
	}
	if !slices.ContainsFunc(summaries, func(summary *search.Summary) bool { return summary.Runs() > 0 }) {
		problems = append(problems, errors.New("the results contain no run"))
	}
	for _, err := range problems {
		fmt.Fprintln(s.Out, "FAILED,", err)
	}
	s.exit = exitOf(summaries...)
	if s.exit == ExitOK && len(problems) > 0 {
		s.exit = ExitUnknown
	}
	if s.exit == ExitOK && len(builds) > 0 {
		fmt.Fprintln(s.Out, "build:", strings.Join(builds, "; "))
	}
	return nil
}
