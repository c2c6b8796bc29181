package simcommand

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/watchdog"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/shrink"
	"github.com/ember-cluster/ember/sim/view"
)

// A subject is a scenario as a search.Subject and a search.Replayer.
type subject struct {
	session  *Session
	settings Settings
	scenario Scenario
	// stepLimit is the CPU time after which a step is given up.
	stepLimit time.Duration
}

func newSubject(s *Session, settings Settings, stepLimit time.Duration) (*subject, error) {
	scenario, err := settings.Resolve()
	return &subject{session: s, settings: settings, scenario: scenario, stepLimit: stepLimit}, err
}

// longRun is how long a run may take before the sweep warns about it. A test shortens it.
var longRun = 2 * time.Minute

func (s *subject) Run(trial search.Trial) (search.Outcome, error) {
	scenario, err := s.withMix(trial.Mix)
	if err != nil {
		return search.Outcome{}, err
	}
	// The watchdog sees only the steps, not an endless series of them or a loop in a final check.
	warning := time.AfterFunc(longRun, func() {
		s.session.note(fmt.Sprintf("seed %d has been running for %v: it may be in an endless loop. SIGQUIT (Ctrl-\\) shows where",
			trial.Seed, longRun))
	})
	defer warning.Stop()
	run, err := watchdog.Run(s.stepLimit, func() (*Outcome, error) { return scenario.Run(trial.Seed, Watch{}) })
	if report := search.ReportOfHang(err, scenario.Name, trial.Seed); report != nil {
		return search.OutcomeOf(report), nil
	}
	if err != nil {
		return search.Outcome{}, err
	}
	outcome := search.OutcomeOf(run.Report)
	outcome.Marks, outcome.Features, outcome.Checks = run.Marks, run.Features, run.Checks
	outcome.Service = run.Service
	if trial.Mix == nil { // the protocol's line has no field for a mix
		outcome.Line = run.Line
	}
	return outcome, nil
}

// withMix returns the scenario with the fault switches that an exploration has chosen.
func (s *subject) withMix(mix search.Mix) (Scenario, error) {
	if len(mix) == 0 {
		return s.scenario, nil
	}
	switches := make([]sim.FaultSwitch, len(mix))
	for i, choice := range mix {
		if err := switches[i].UnmarshalText([]byte(choice)); err != nil {
			panic("simulator: cannot parse a fault mix: " + err.Error())
		}
	}
	return s.settings.(Switchable).Switched(switches).Resolve()
}

// saveFailures shrinks and saves the first failure of each group, if the controls ask for that. It
// returns the paths by seed.
func (s *subject) saveFailures(ctx context.Context, controls *search.Controls, failures []search.Run) map[uint64]string {
	if controls.Save == "" {
		return nil
	}
	paths := map[uint64]string{}
	limits := search.Limits{Jobs: controls.Jobs, For: controls.ShrinkFor, Cancel: ctx.Done()}
	for _, group := range search.Groups(failures) {
		run := &group.Runs[0]
		if search.IsUndecided(run) {
			continue
		}
		base, err := s.save(run, limits, controls.Directory(s.scenario.Name))
		if err != nil { // the sweep still reports the failure
			s.session.note(fmt.Sprintf("seed %d is not shrunk: %v", run.Seed, err))
			continue
		}
		paths[run.Seed] = base + ".sim"
	}
	return paths
}

func (s *subject) save(run *search.Run, limits search.Limits, directory string) (base string, err error) {
	scenario, err := s.withMix(run.Mix)
	if err != nil {
		return "", err
	}
	script, err := scenario.script(run.Seed)
	if err != nil {
		return "", err
	}
	if run.Check == search.CheckEndlessStep {
		return search.Unshrunk(script, run).Save(directory)
	}
	path, err := search.SaveDrafts(search.BaseOf(directory, script.Seed), script, search.Signature(run), &limits)
	if err != nil {
		return "", err
	}
	s.session.note(fmt.Sprintf("shrinking seed %d (%s); %s has the smallest run so far", run.Seed, search.Signature(run), path))
	limits.Progress = search.ProgressLines(run.Seed, s.session.note)
	failure, err := watchdog.Run(s.stepLimit, func() (*search.Failure, error) { return search.Investigate(s, script, limits) })
	if _, hangs := errors.AsType[*watchdog.Hang](err); hangs {
		// A step that was given up may hold a lock that this run needs.
		failure = search.Unshrunk(script, run)
	} else if err != nil {
		return "", err
	}
	return failure.Save(directory)
}

func (s *subject) CheckDeterminism(script sim.Script) (err error) {
	difference := sim.Twice(func(journal *sim.Journal) {
		_, err = s.session.simulator.Protocol.Replay(script, Watch{Journal: journal})
	})
	if err == nil && difference != nil {
		return fmt.Errorf("its run is not deterministic: %v", difference)
	}
	return err
}

func (s *subject) Shrink(script sim.Script, limits search.Limits) (shrink.Result, error) {
	options := limits.Apply(shrink.Options{})
	return s.session.simulator.Protocol.Shrink(script, search.RejectHangs(options, s.stepLimit))
}

func (s *subject) Explain(script sim.Script) (search.Story, error) {
	run, err := s.session.replayForPage(script)
	if err != nil {
		return search.Story{}, err
	}
	run.summary, run.reproduce = s.scenario.Summary, s.session.replayLine(fmt.Sprintf("seed-%d.sim", script.Seed))
	meta, told, err := run.describe()
	if err != nil {
		return search.Story{}, err
	}
	var page strings.Builder
	err = view.WritePage(&page, meta, run.chunk)
	told.Page = page.String()
	return told, err
}
