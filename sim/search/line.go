package search

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"
)

// Plan describes a machine's part of a sweep. It is the first line of the machine's output.
type Plan struct {
	Scenario string `json:"scenario"`
	// Seeds is the range of the whole sweep, or nil if the sweep runs until a time limit.
	Seeds *Range `json:"seeds,omitempty"`
	Shard Shard  `json:"shard"`
	// Reproduce is the command line that repeats a run, without the seed.
	Reproduce string `json:"reproduce"`
	// Marks lists all marks that runs can hit.
	Marks []string `json:"marks,omitempty"`
	// Demands lists the marks that at least one run must hit.
	Demands []string `json:"demands,omitempty"`
	// Features lists everything that runs can produce, as "kind:name", such as "fault:crash".
	Features []string `json:"features,omitempty"`
}

// Run is the result of one seed. Other fields in its line are ignored.
type Run struct {
	Seed    uint64            `json:"seed"`
	Verdict string            `json:"verdict"` // "ok" if the run passed
	Check   string            `json:"check,omitempty"`
	Detail  string            `json:"detail,omitempty"`
	Virtual time.Duration     `json:"virtual_ns"`
	Events  uint64            `json:"events"`
	Marks   map[string]uint64 `json:"marks,omitempty"`
	// Features lists what the run produced, of Plan.Features.
	Features []string `json:"features,omitempty"`
	// Checks has the cases of the checks that something can excuse, by name.
	Checks map[string]Cases `json:"checks,omitempty"`
	// Service is what the clients got, if the run has measured that.
	Service Service `json:"service,omitzero"`
	// Mix holds the fault switches that an Explorer chose.
	Mix Mix `json:"mix,omitempty"`
}

// line is one line of a file: the plan, a run, or the end line.
type line struct {
	Plan *Plan         `json:"sweep"`
	Wall time.Duration `json:"sweep_wall_ns"` // set in the end line
	Run
}

// PlanLine returns the first line of a file, for encoding as JSON.
func PlanLine(p *Plan) any { return map[string]*Plan{"sweep": p} }

// EndLine returns the last line of a file, which shows that the machine finished. The argument is
// the elapsed time.
func EndLine(wall time.Duration) any { return map[string]time.Duration{"sweep_wall_ns": max(wall, 1)} }

// maxLine is the maximum length of a line in bytes.
const maxLine = 64 << 20

// Read adds one machine's output to the tally, using name in errors. It skips lines that are not
// JSON, because log collectors mix in standard error. A truncated file is listed in t.Unfinished,
// and its complete lines still count.
func (t *Tally) Read(name string, file io.Reader) error {
	lines := bufio.NewScanner(file)
	lines.Buffer(nil, maxLine)
	begun, ended, torn := false, false, false
	for number := 1; lines.Scan(); number++ {
		if !bytes.HasPrefix(lines.Bytes(), []byte("{")) {
			continue
		}
		var l line
		if err := json.Unmarshal(lines.Bytes(), &l); err != nil {
			if _, broken := errors.AsType[*json.SyntaxError](err); !broken {
				return fmt.Errorf("%s:%d: %w", name, number, err)
			}
			torn = true
			continue
		}
		switch {
		case l.Plan != nil:
			if err := t.begin(l.Plan); err != nil {
				return fmt.Errorf("%s:%d: %w", name, number, err)
			}
			begun = true
		case !begun:
			return fmt.Errorf("%s:%d: the file does not start with the header of sweep --json", name, number)
		case l.Wall > 0:
			t.Wall = max(t.Wall, l.Wall)
			ended = true
		default:
			t.Add(l.Run)
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if !begun {
		return fmt.Errorf("%s: the file contains no output of sweep --json", name)
	}
	if !ended || torn {
		t.Unfinished = append(t.Unfinished, name)
	}
	return nil
}
