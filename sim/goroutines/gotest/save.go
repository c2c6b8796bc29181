package gotest

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/ember-cluster/ember/internal/search"
	"github.com/ember-cluster/ember/sim/sweep"
)

// recordCommand begins the results of the command itself, which have no runs. They show the command
// report that a shard has not reached all of its tests.
func (c *command) recordCommand() (*search.Recorder, error) {
	return c.controls.Record(sweep.Plan{Scenario: scriptProgram, Shard: c.controls.Shard}, search.ProgramBuild)
}

// untested returns an error for each package that has failed before its tests.
func untested(packages []*testPackage) (err error) {
	for _, p := range packages {
		if p.isBroken {
			err = errors.Join(err, fmt.Errorf("%s has failed before any test has run", p.ImportPath))
		}
	}
	return err
}

// keep keeps an outcome until the test has been judged, which may show that it means nothing.
func (t *test) keep(outcome *search.Outcome) error {
	controls := t.command.controls
	belongsToFirstShard := outcome.Seed == 0 && controls.Shard.Index > 1
	if controls.Save != "" && !belongsToFirstShard {
		t.outcomes = append(t.outcomes, outcome)
	}
	return nil
}

func (t *test) fullName() string { return t.pkg.ImportPath + "/" + t.name }

// save writes the results and the shrunk failures of a test that has been judged, if -save is set.
func (c *command) save(t *test) error {
	if c.controls.Save == "" {
		return nil
	}
	// The plan has no range, because a test may need fewer seeds.
	plan := sweep.Plan{Scenario: t.fullName(), Shard: c.controls.Shard, Reproduce: c.commandLine(t, c.seedFlags(search.AnySeed)...)}
	recorder, err := c.controls.Record(plan, t.pkg.buildName)
	if err != nil {
		return err
	}
	if t.report.status != statusNotSimulated {
		for _, outcome := range t.outcomes {
			err = cmp.Or(err, recorder.Add(outcome))
		}
	}
	t.outcomes = nil
	for _, failure := range t.report.shrunk {
		base, saving := failure.Save(c.controls.Directory(t.fullName()))
		if saving == nil {
			recorder.AddSaved(failure.Script.Seed, base+".sim")
			t.report.lines = append(t.report.lines, "Saved for -replay: "+base+".sim")
		}
		err = cmp.Or(err, saving)
	}
	return cmp.Or(err, recorder.Close(t.found.Wall, err))
}
