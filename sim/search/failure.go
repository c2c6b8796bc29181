package search

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/ember-cluster/ember/internal/textfile"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/shrink"
)

// A Group holds the runs that fail one check with one verdict. They probably show the same bug, so
// a front end shrinks only the first.
type Group struct {
	Signature string // as in sim.Report
	Runs      []Run
}

// Signature is [sim.Report.Signature] for a run that has failed.
func Signature(run *Run) string { return run.Verdict + ": " + run.Check }

// IsUndecided reports whether a run has neither passed nor shown a bug. Such a run is never shrunk
// or saved as a failure.
func IsUndecided(run *Run) bool { return run.Verdict == string(sim.Unknown) }

// Groups groups failures, and keeps their order.
func Groups(failures []Run) (groups []Group) {
	indexes := map[string]int{}
	for _, run := range failures {
		signature := Signature(&run)
		if _, exists := indexes[signature]; !exists {
			indexes[signature] = len(groups)
			groups = append(groups, Group{Signature: signature})
		}
		group := &groups[indexes[signature]]
		group.Runs = append(group.Runs, run)
	}
	return groups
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
	small, err := r.Shrink(script, limits.Start())
	if err != nil {
		return nil, fmt.Errorf("seed %d failed in the sweep, but when it was run again: %w", script.Seed, err)
	}
	story, err := r.Explain(small.Script)
	if err != nil {
		return nil, err
	}
	before, after := &script.Plan, &small.Script.Plan
	story.Timeline = story.WithLegend(after.Faults)
	switch {
	case small.Complete:
	case limits.isCanceled():
		story.Timeline += "\n" + interruptedShrinking + "\n"
	default:
		story.Timeline += "\n" + StoppedShrinking + "\n"
	}
	origin := fmt.Sprintf("%d faults and %d inputs to %d and %d",
		len(before.Faults), len(before.Inputs), len(after.Faults), len(after.Inputs))
	return &Failure{Result: small, Story: story, Origin: origin}, nil
}

// Save calls SaveAs with the usual base for the seed in a directory.
func (f *Failure) Save(directory string) (base string, err error) {
	base = BaseOf(directory, f.Script.Seed)
	return base, f.SaveAs(base)
}

// SaveAs writes the Script to base+".sim", and the page, if there is one, to base+".html".
func (f *Failure) SaveAs(base string) error {
	script := f.Script
	origin := "not shrunk"
	if f.Origin != "" {
		origin = "shrunk from " + f.Origin
	}
	script.Note = fmt.Sprintf("seed %d, %s\nfails: %s\n\n%s", script.Seed, origin, f.Report.Signature(), f.Timeline)
	if err := os.MkdirAll(filepath.Dir(base), 0o755); err != nil {
		return err
	}
	if f.Page != "" {
		if err := os.WriteFile(base+".html", []byte(f.Page), 0o644); err != nil {
			return err
		}
	}
	return os.WriteFile(base+".sim", []byte(script.String()), 0o644)
}

// BaseOf returns the usual path of a seed's files, without their extensions.
func BaseOf(directory string, seed uint64) string {
	return filepath.Join(directory, fmt.Sprint("seed-", seed))
}

// SaveDrafts saves a failing run before it is shrunk, and makes limits save each improvement, so
// that the failure outlives the process. [Failure.SaveAs] replaces the file at the returned path.
func SaveDrafts(base string, script sim.Script, signature string, limits *Limits) (path string, err error) {
	if err := os.MkdirAll(filepath.Dir(base), 0o755); err != nil {
		return "", err
	}
	path = base + ".sim"
	limits.Improved = func(better sim.Script, _ *sim.Report) {
		_ = WriteDraft(path, better, signature) // Failure.Save reports a lasting error
	}
	return path, WriteDraft(path, script, signature)
}

const draftNote = "not fully shrunk"

// WriteDraft writes the best run of a shrinking that has not ended.
func WriteDraft(path string, script sim.Script, signature string) error {
	script.Note = fmt.Sprintf("seed %d, %s\nfails: %s", script.Seed, draftNote, signature)
	return os.WriteFile(path, []byte(script.String()), 0o644)
}

// IsUnfinished reports whether the note of a saved run says that its shrinking has ended early.
func IsUnfinished(saved *sim.Script) bool {
	return strings.Contains(saved.Note, draftNote) || strings.Contains(saved.Note, mayBeSmaller)
}

// ReadScript reads a saved run.
func ReadScript(path string) (sim.Script, error) {
	text, err := textfile.ReadFile(path)
	if err != nil {
		return sim.Script{}, err
	}
	script, err := sim.ParseScript(string(text))
	if err != nil {
		return sim.Script{}, fmt.Errorf("%s: %w", path, err)
	}
	return script, nil
}
