package goroutines

import (
	"errors"
	"fmt"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/story"
	"github.com/ember-cluster/ember/sim/story/timeline"
	"github.com/ember-cluster/ember/sim/view"
)

// output keeps the lines of t.Log and t.Error, which package testing indents.
func (r *run) output(text string) {
	if strings.HasPrefix(strings.TrimPrefix(text, "\x16"), "    ") {
		r.testLog.WriteString(text)
	}
}

var logLocation = regexp.MustCompile(`(?m)^ {4}(\S+\.go:\d+): `)

// checkTest fails the run if simulated code has failed the test. It names the check after the line
// of that call, so that shrinking does not drift to another.
func (r *run) checkTest() error {
	if r.world.Failure() != nil || !r.t.Failed() {
		return nil
	}
	log := r.testLog.String()
	check, detail := "test", "the test has failed"
	if all := logLocation.FindAllStringSubmatchIndex(log, -1); all != nil {
		last := all[len(all)-1]
		check, detail = log[last[2]:last[3]], strings.TrimSpace(log[last[1]:])
	}
	r.world.Fail(sim.Violation, check, detail)
	return nil
}

// A printedLine is a line of a host's output.
type printedLine struct{ host, text string }

// recordLine keeps a line for Test.Invariant and for the report of a stall.
func (r *run) recordLine(h *sim.Host, text string) {
	const kept, width = 4, 300
	if r.test.Invariant != nil && r.test.host(h.Name()) != nil {
		r.unchecked = append(r.unchecked, printedLine{h.Name(), text})
	}
	lines := append(r.lastLines[h.Name()], text[:min(len(text), width)])
	r.lastLines[h.Name()] = lines[max(len(lines)-kept, 0):]
}

// checkInvariant passes the lines of the latest event to Test.Invariant.
func (r *run) checkInvariant() error {
	lines := r.unchecked
	r.unchecked = nil
	for _, line := range lines {
		if err := r.callInvariant(line); err != nil {
			return fmt.Errorf("%s has printed %q: %w", line.host, line.text, err)
		}
	}
	return nil
}

// callInvariant uses another goroutine, because t.Fatal would end that of the world.
func (r *run) callInvariant(line printedLine) (err error) {
	r.printer = r.world.Host(line.host)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer func() {
			if cause := recover(); cause != nil && !r.world.Ended() {
				detail := fmt.Sprintf("Invariant panics for the line %q of %s: %v", line.text, line.host, cause)
				r.world.Fail(sim.Crashed, "invariant", detail)
				r.world.Failure().Stack = string(debug.Stack())
			}
		}()
		err = r.test.Invariant(line.host, line.text)
	}()
	<-ended
	r.printer = nil
	if err == nil && r.t.Failed() {
		return errors.New("Invariant has called t.Error or t.Fatal. Return an error instead, so that this report has its text")
	}
	return err
}

// A story has room for shownSwitches switches. More than that are left only if shrinking has stopped
// early. Then most of them do not matter, and it shows the lastSwitches. It shows the reads and
// writes of files only if they are at most shownAccesses.
const shownSwitches, lastSwitches, shownAccesses = 60, 10, 12

// stressedErrors is the number of errors of the disks and of DNS that a story always has. It folds
// those that follow, because a program may retry thousands of times.
const stressedErrors = 60

// A noteCount counts the notes of which a run can have very many.
type noteCount struct{ Switches, Accesses, Errors int }

func (c noteCount) fitsStory() bool {
	return c.Switches <= shownSwitches && c.Accesses <= shownAccesses
}

// The kinds of note for a fault from Inject, and for the fault of a host from API.
const noteInjected, noteLostReply = "injected", "lost reply"

// noteAssertion is the kind of note for a false assertion of the Antithesis SDK.
const noteAssertion = "assertion"

// causeKinds are the kinds of note that tell of a fault or of what it has destroyed. A story that
// is too long to print keeps them.
var causeKinds = []string{noteInjected, noteLostReply, kernel.NoteDown, kernel.NoteLoss, kernel.NoteDiskError}

// note adds something that begins now to the trace, the timeline and the page.
func (r *run) note(h *sim.Host, kind string, lasts time.Duration, text string) {
	h.Tracef("%s", text)
	// The world of a Simulation has its own milestones.
	if !h.Tracing() || r.test.simulation != nil {
		return
	}
	isInternal := kind == kernel.NoteBusy || kind == kernel.NoteSwitch && lasts == 0
	if isInternal && r.test.isStandIn(h.Name()) {
		return
	}
	now := r.world.Now()
	note := story.Note{At: now, To: h.Name(), Link: timeline.Direct, IsFault: slices.Contains(causeKinds, kind)}
	switch kind {
	case kernel.NoteAccess:
		r.noted.Accesses++
	case kernel.NoteSwitch, kernel.NoteBusy:
		r.noted.Switches++
		omitted := 0
		if r.foreseen.Switches > shownSwitches {
			omitted = r.foreseen.Switches - lastSwitches
		}
		number := r.noted.Switches - omitted
		if number < 1 || number > shownSwitches {
			return
		}
		if number == 1 && omitted > 0 {
			text += fmt.Sprintf(". Only the trace has the %d earlier switches", omitted)
		}
		note.Link = timeline.Essential
	case kernel.NoteDiskError, kernel.NoteDNS:
		r.noted.Errors++
		note.Series = h.Name() + kind
		if r.noted.Errors <= stressedErrors {
			note.Link = timeline.Essential
		}
	case kernel.NoteCut:
		note.Series = h.Name() + kind
	default:
		if note.IsFault && !strings.HasPrefix(text, exitsAgain) {
			note.Link = timeline.Essential
		}
	}
	note.Text = h.Name() + ": " + text
	r.notes = append(r.notes, note)
	milestone := view.Milestone{Start: now, End: now + lasts, Kind: kind, Label: h.Name() + " " + kind, Text: note.Text}
	r.milestones = append(r.milestones, milestone)
}
