package simcommand

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/search"
)

// arguments returns the command line of a run.
func arguments(settings Settings, seed uint64) []string {
	return append([]string{"run", "--seed", strconv.FormatUint(seed, 10)}, settings.Arguments()...)
}

// reproduce returns the command line that reproduces a run.
func (s *Session) reproduce(settings Settings, seed uint64) string {
	return s.commandLine(arguments(settings, seed)...)
}

// reproduceAny is like reproduce, with a placeholder for the seed.
func (s *Session) reproduceAny(settings Settings) string {
	return s.commandLine(append([]string{"run", "--seed", search.AnySeed}, settings.Arguments()...)...)
}

// runCommand runs one seed.
type runCommand struct {
	Simulating
	File     string   `arg:"" optional:"" help:"A .sim file to run instead of a named scenario."`
	Seed     *uint64  `help:"Seed to run (default: the file's, or else random)."`
	Settings Settings `embed:""`
	runOptions
	Save string `help:"Save the run's settings, faults and inputs to this file, for replay." placeholder:"FILE"`
}

// Run executes the command.
func (c *runCommand) Run(s *Session) error {
	if c.File != "" {
		file, err := s.readInstead(c.File, c.Settings)
		if err != nil {
			return err
		}
		c.Settings, c.Seed = file, new(file.chooseSeed(c.Seed))
		c.duration = file.Duration
	}
	scenario, err := c.Settings.Resolve()
	if err != nil {
		return err
	}
	if c.Seed == nil {
		seed := search.RandomSeed()
		c.Seed = &seed
	}
	if c.Save != "" {
		if err := c.save(&scenario); err != nil {
			return err
		}
	}
	outcome, err := c.execute(s, scenario.Name, *c.Seed, func(watch Watch) (*Outcome, error) { return scenario.Run(*c.Seed, watch) })
	if err != nil {
		return err
	}
	if outcome.isGivenUp() {
		return c.report(s, outcome, scenario.Summary, s.reproduce(c.Settings, *c.Seed))
	}
	if outcome.Absent, err = explainAbsentFaults(c.Settings, *c.Seed, outcome.Report); err != nil {
		return err
	}
	if err := c.report(s, outcome, scenario.Summary, s.reproduce(c.Settings, *c.Seed)); err != nil || c.JSON || scenario.Draw == nil {
		return err
	}
	c.suggest(s, outcome.Verdict)
	return nil
}

// suggest prints the commands to try next.
func (c *runCommand) suggest(s *Session, verdict sim.Verdict) {
	table, label := tabwriter.NewWriter(s.Out, 0, 0, 2, ' ', 0), "next"
	add := func(purpose string, args ...string) {
		fmt.Fprintf(table, "%-12s%s\t# %s\n", label, s.commandLine(args...), purpose)
		label = ""
	}
	flags := arguments(c.Settings, *c.Seed)[1:]
	add("as a web page", append([]string{"view"}, flags...)...)
	switch verdict {
	case sim.OK:
		for _, step := range s.simulator.Next {
			add(step.Purpose, strings.Fields(step.Command)...)
		}
	case sim.Unknown: // it shows no bug, so there is nothing to shrink
	default:
		add("remove all that the failure does not need", slices.Concat([]string{"shrink"}, flags, []string{"-o", "small.sim"})...)
	}
	_ = table.Flush() // like the other output
}

// save writes the Script of the run.
func (c *runCommand) save(scenario *Scenario) error {
	if isSameFile(c.Save, c.File) {
		return fmt.Errorf("--save would overwrite %s", c.File)
	}
	script, err := scenario.script(*c.Seed)
	if err != nil {
		return err
	}
	return os.WriteFile(c.Save, []byte(script.String()), 0o644)
}
