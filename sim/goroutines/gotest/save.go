package gotest

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/search"
)

// recordCommand begins the results of the command itself, which have no runs. They show the command
// report that a shard has not reached all of its tests.
func (c *command) recordCommand() (*search.Recorder, error) {
	return c.controls.Record(search.Plan{Scenario: scriptProgram, Shard: c.controls.Shard}, search.ProgramBuild)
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
func (p *part) keep(outcome *search.Outcome) error {
	belongsToFirstShard := outcome.Seed == 0 && p.controls.Shard.Index > 1
	if p.controls.Save != "" && !belongsToFirstShard {
		p.outcomes = append(p.outcomes, outcome)
	}
	return nil
}

// fullName is also the part's directory, although a subtest can have any name.
func (p *part) fullName() string {
	const longest = 100
	name := p.test.pkg.ImportPath + "/" + p.test.name
	if p.isWhole() {
		return name
	}
	subtest := url.QueryEscape(strings.TrimPrefix(p.name, p.test.name+"/"))
	if len(subtest) > longest || strings.Trim(subtest, ".") == "" {
		subtest = fmt.Sprintf("%.*s-%.6x", longest, subtest, sha256.Sum256([]byte(subtest)))
	}
	return name + "/" + subtest
}

// save writes the results and the shrunk failures of a test that has been judged, if -save is set.
func (t *test) save() {
	if t.command.controls.Save == "" {
		return
	}
	for _, p := range t.parts() {
		t.err = cmp.Or(t.err, p.save())
	}
}

func (p *part) save() error {
	// The plan has no range, because a test may need fewer seeds.
	plan := search.Plan{Scenario: p.fullName(), Shard: p.controls.Shard, Reproduce: p.commandLine(p.seedFlags(search.AnySeed)...)}
	recorder, err := p.controls.Record(plan, p.test.pkg.buildName)
	if err != nil {
		return err
	}
	// The command report must fail for exactly the failures that this command has reported.
	for _, outcome := range p.outcomes {
		isReported := slices.Contains(p.report.seeds, outcome.Seed)
		if outcome.Check == checkLeak && !isReported {
			outcome.Verdict, outcome.Check, outcome.Detail = string(sim.OK), "", ""
		}
		if isReported || !outcome.Failed() && p.report.status != statusNotSimulated {
			err = cmp.Or(err, recorder.Add(outcome))
		}
	}
	p.outcomes = nil
	for _, failure := range p.report.shrunk {
		base, saving := failure.Save(p.controls.Directory(p.fullName()))
		if saving == nil {
			recorder.AddSaved(failure.Script.Seed, base+".sim")
			p.report.lines = append(p.report.lines, "Saved for -replay: "+base+".sim")
		}
		err = cmp.Or(err, saving)
	}
	return cmp.Or(err, recorder.Close(p.elapsed, cmp.Or(err, p.report.unseeded)))
}
