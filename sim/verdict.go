package sim

import (
	"fmt"
	"io"
	"strings"
	"time"
)

// A Verdict is the result of a run.
type Verdict string

// The possible verdicts.
const (
	OK               Verdict = "ok"
	Violation        Verdict = "violation"        // a check found a wrong state or reply
	Stalled          Verdict = "stalled"          // no progress within the allowed virtual time
	Unknown          Verdict = "unknown"          // a checker ran out of budget
	Crashed          Verdict = "crashed"          // a process panicked
	Nondeterministic Verdict = "nondeterministic" // the same configuration produced two histories
)

// A Failure describes why a run ended early: the first violation, panic or livelock.
type Failure struct {
	Verdict Verdict       `json:"verdict"`
	Time    time.Duration `json:"virtual_ns"`      // virtual time
	Event   uint64        `json:"event"`           // number of the latest event, from 1
	Host    string        `json:"host,omitempty"`  // host that handled that event, if any
	Last    string        `json:"last,omitempty"`  // trace line of the last process event
	Check   string        `json:"check"`           // the check, or the function that panicked
	Detail  string        `json:"detail"`          // what the check found
	Stack   string        `json:"stack,omitempty"` // stack trace of a panic
}

func (f *Failure) Error() string {
	where := ""
	if f.Host != "" {
		where = ", host " + f.Host
	}
	return fmt.Sprintf("%s at %v, event %d%s: %s", f.Verdict, f.Time, f.Event, where, f.Detail)
}

// Evidence is additional material about a failure, for the page that package view writes.
type Evidence struct {
	// Operations are the view.Operation IDs of the operations that show the violation. The page
	// opens at them.
	Operations []int
	// Page, if not nil, writes a complete HTML page that illustrates the failure.
	Page func(out io.Writer) error
}

// A Report summarizes one run. It can be encoded as JSON.
type Report struct {
	Seed        uint64           `json:"seed"`
	Scenario    string           `json:"scenario"`
	Hash        string           `json:"hash"` // 16 hexadecimal digits
	Verdict     Verdict          `json:"verdict"`
	Check       string           `json:"check,omitempty"` // see Failure
	Detail      string           `json:"detail,omitempty"`
	VirtualTime time.Duration    `json:"virtual_ns"`
	WallTime    time.Duration    `json:"wall_ns"` // set by the caller
	Events      uint64           `json:"events"`
	Faults      map[string]int64 `json:"faults"` // number of faults that began, by kind
	// Marks holds the number of hits of each mark. See [Host.Mark].
	Marks map[string]uint64 `json:"marks,omitempty"`
}

// Signature identifies the kind of failure by its verdict and check, so runs that fail in the same
// way have the same signature. It is empty if the run did not fail.
func (r *Report) Signature() string {
	if r.Verdict == OK {
		return ""
	}
	return string(r.Verdict) + ": " + r.Check
}

// Ending formats the result of the run as the last lines of a timeline.
func (r *Report) Ending() string {
	if r.Verdict == OK {
		return fmt.Sprintf("%12v  passed\n", r.VirtualTime)
	}
	return fmt.Sprintf("%12v  %s\n  %s\n", r.VirtualTime, r.Signature(), strings.ReplaceAll(strings.TrimSpace(r.Detail), "\n", "\n  "))
}
