package search

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/parallel"
	"github.com/ember-cluster/ember/sim/shrink"
	"github.com/ember-cluster/ember/sim/sweep"
)

// A Group holds the runs that fail one check with one verdict. They probably show the same bug, so
// a front end shrinks only the first.
type Group struct {
	Signature string // as in sim.Report
	Runs      []sweep.Run
}

// Groups groups failures, and keeps their order.
func Groups(failures []sweep.Run) (groups []Group) {
	indexes := map[string]int{}
	for _, run := range failures {
		signature := run.Verdict + ": " + run.Check
		if _, exists := indexes[signature]; !exists {
			indexes[signature] = len(groups)
			groups = append(groups, Group{Signature: signature})
		}
		group := &groups[indexes[signature]]
		group.Runs = append(group.Runs, run)
	}
	return groups
}

// ShrinkWork is the estimated CPU time after which shrinking ends by default. Unlike real time, it
// gives a busy machine the same result as an idle one.
const ShrinkWork = time.Minute

// Limits says what shrinking may use.
type Limits struct {
	Jobs int
	// For, if not 0, is a real time that replaces ShrinkWork.
	For time.Duration
	// Deadline, if not zero, is when the report is due. It matters only if runs cost far more than
	// their estimate.
	Deadline time.Time
	// Cancel ends shrinking when it is closed.
	Cancel <-chan struct{}
}

// Apply adds the limits to the options of one call of [shrink.Shrink], and starts their clock. The
// options must have a Cost.
func (l Limits) Apply(options shrink.Options) shrink.Options {
	began, limit := time.Now(), l.realTime()
	if l.For == 0 {
		options.Budget = cmp.Or(options.Budget, ShrinkWork)
	}
	options.First = func(n int, holds func(i int) bool) int { return parallel.First(n, l.Jobs, holds) }
	options.Stop = func() bool {
		select {
		case <-l.Cancel:
			return true
		default:
			return time.Since(began) >= limit
		}
	}
	return options
}

func (l Limits) realTime() time.Duration {
	switch {
	case l.For != 0:
		return l.For
	case !l.Deadline.IsZero():
		return time.Until(l.Deadline) / 2
	}
	return math.MaxInt64
}

// A Failure is a shrunk run with its story.
type Failure struct {
	shrink.Result
	Story
	// Origin says from what the run was shrunk. It is empty if the run was not.
	Origin string
}

// Investigate confirms that the run of a failing Script repeats, and then shrinks and explains it.
func Investigate(r Replayer, script sim.Script, limits Limits) (*Failure, error) {
	if err := r.CheckDeterminism(script); err != nil {
		return nil, err
	}
	small, err := r.Shrink(script, limits)
	if err != nil {
		return nil, fmt.Errorf("seed %d failed in the sweep, but when it was run again: %w", script.Seed, err)
	}
	story, err := r.Explain(small.Script)
	if err != nil {
		return nil, err
	}
	before, after := &script.Plan, &small.Script.Plan
	story.Timeline = story.WithLegend(after.Faults)
	if !small.Complete {
		story.Timeline += "\n" + StoppedShrinking + "\n"
	}
	origin := fmt.Sprintf("%d faults and %d inputs to %d and %d",
		len(before.Faults), len(before.Inputs), len(after.Faults), len(after.Inputs))
	return &Failure{Result: small, Story: story, Origin: origin}, nil
}

// Save writes the Script to base+".sim" in a directory, and the page, if there is one, to
// base+".html".
func (f *Failure) Save(directory string) (base string, err error) {
	script := f.Script
	origin := "not shrunk"
	if f.Origin != "" {
		origin = "shrunk from " + f.Origin
	}
	script.Note = fmt.Sprintf("seed %d, %s\nfails: %s\n\n%s", script.Seed, origin, f.Report.Signature(), f.Timeline)
	base = filepath.Join(directory, fmt.Sprint("seed-", script.Seed))
	if err := os.MkdirAll(directory, 0o755); err != nil {
		return "", err
	}
	if f.Page != "" {
		if err := os.WriteFile(base+".html", []byte(f.Page), 0o644); err != nil {
			return "", err
		}
	}
	return base, os.WriteFile(base+".sim", []byte(script.String()), 0o644)
}

// ReadScript reads a saved run.
func ReadScript(path string) (sim.Script, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return sim.Script{}, err
	}
	script, err := sim.ParseScript(string(text))
	if err != nil {
		return sim.Script{}, fmt.Errorf("%s: %w", path, err)
	}
	return script, nil
}
