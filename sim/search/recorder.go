package search

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"time"
)

// The results of a shard are lines of JSON: a header, a Run for each seed, and a trailer.
// That is the format of line.go, with more fields in the first line and in the last.
const resultsSuffix = ".jsonl"

type header struct {
	Plan *builtPlan `json:"sweep"`
}

type builtPlan struct {
	Plan
	Build string `json:"build"`
}

// A trailer shows that the shard has finished.
type trailer struct {
	Wall time.Duration `json:"sweep_wall_ns"` // positive
	// Saved has the paths of the shrunk runs, by seed.
	Saved map[uint64]string `json:"sweep_saved,omitempty"`
	// Error says why the shard has failed, if no run shows that.
	Error string `json:"sweep_error,omitempty"`
}

// Plan returns the plan of a search. reproduce is the command that repeats the run of [AnySeed].
func (c *Controls) Plan(name, reproduce string) Plan {
	plan := Plan{Scenario: name, Shard: c.Shard, Reproduce: reproduce}
	if !c.Endless && !c.Fresh {
		plan.Seeds = new(c.Seeds)
	}
	return plan
}

// Directory returns the directory below Save for the search with a name, or "" if Save is not set.
func (c *Controls) Directory(name string) string {
	if c.Save == "" {
		return ""
	}
	return filepath.Join(c.Save, filepath.FromSlash(path.Clean("/"+name)))
}

// A Recorder writes the results of one shard of a search, for [Merge]. It writes each line at once,
// so that a machine that dies leaves its failures.
type Recorder struct {
	outputs []io.Writer
	file    *os.File // nil unless Save is set
	saved   map[uint64]string
}

// Record starts to write results to the outputs, and below Save if that is set. It calls build only
// if there is something to write to.
func (c *Controls) Record(plan Plan, build func() string, outputs ...io.Writer) (*Recorder, error) {
	r := &Recorder{outputs: outputs, saved: map[uint64]string{}}
	if c.Save != "" {
		if err := r.create(c.Directory(plan.Scenario), plan.Shard); err != nil {
			return nil, fmt.Errorf("%s: %w", c.sources[Save], err)
		}
	}
	if len(r.outputs) == 0 {
		return r, nil
	}
	return r, r.write(header{&builtPlan{plan, build()}})
}

func (r *Recorder) create(directory string, shard Shard) (err error) {
	if err := os.MkdirAll(directory, 0o755); err != nil {
		return err
	}
	name := fmt.Sprintf("shard-%d-of-%d%s", max(shard.Index, 1), max(shard.Count, 1), resultsSuffix)
	if r.file, err = os.Create(filepath.Join(directory, name)); err != nil {
		return err
	}
	r.outputs = append(r.outputs, r.file)
	return nil
}

// Add records an outcome.
func (r *Recorder) Add(outcome *Outcome) error {
	if outcome.Line != nil {
		return r.write(outcome.Line)
	}
	return r.write(&outcome.Run)
}

// AddSaved records where the shrunk run of a seed is.
func (r *Recorder) AddSaved(seed uint64, path string) { r.saved[seed] = path }

// Close ends the results of a search that has taken the time wall. failure, if not nil, fails the
// shard even if its runs have passed.
func (r *Recorder) Close(wall time.Duration, failure error) error {
	last := trailer{Wall: max(wall, 1), Saved: r.saved}
	if failure != nil {
		last.Error = failure.Error()
	}
	err := r.write(last)
	if r.file != nil {
		err = errors.Join(err, r.file.Close())
	}
	return err
}

func (r *Recorder) write(line any) error {
	if len(r.outputs) == 0 {
		return nil
	}
	return json.NewEncoder(io.MultiWriter(r.outputs...)).Encode(line)
}
