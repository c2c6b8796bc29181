package sim

import (
	"fmt"
	"slices"
	"strings"
)

// A Journal finds the first event at which runs of one configuration differ. It stores the hash
// after each event of the first run, eight bytes per event. [Twice] creates it.
type Journal struct {
	mode   journalMode
	hashes []uint64 // hash after each event of the first run
	next   int      // number of events so far in this run
	mark   uint64   // number of the next event's first record

	// The remaining fields describe the first event that differs.
	found bool
	at    int      // index of the event
	hash  uint64   // hash after the event, in this run
	lines []string // the event and its effects, in this run
	event uint64   // the event's number in its world
}

type journalMode uint8

const (
	journalRecord  journalMode = iota // first run: store the hashes
	journalCompare                    // second run: stop at the first difference
	journalCapture                    // later runs: capture the event with index at
)

// eventDone stores or compares the hash after an event.
func (j *Journal) eventDone(w *World) {
	hash := w.Hash()
	switch j.mode {
	case journalRecord:
		j.hashes = append(j.hashes, hash)
	case journalCompare:
		if !j.found && (j.next >= len(j.hashes) || j.hashes[j.next] != hash) {
			j.capture(w, hash)
		}
	case journalCapture:
		if j.next == j.at {
			j.capture(w, hash)
		}
	}
	j.next++
	j.mark = w.trace.count
}

func (j *Journal) capture(w *World, hash uint64) {
	j.found, j.at, j.hash, j.event = true, j.next, hash, w.events
	j.lines = w.trace.since(j.mark)
	// the rest is irrelevant
	w.fail(nil, Nondeterministic, "determinism", "this is where two runs differ", "")
}

// rerun runs the configuration again in the given mode.
func (j *Journal) rerun(mode journalMode, run func(j *Journal)) {
	j.mode, j.found, j.next, j.mark, j.lines = mode, false, 0, 0, nil
	run(j)
}

// A Divergence is the first event at which two runs of one configuration differ.
type Divergence struct {
	Event uint64 // number of the event, from 1
	// First and Second are the trace lines of the event and its effects in each run. If their first
	// lines are equal, the same event had different effects. An empty slice means that the run had
	// already ended.
	//
	// Only the hashes of the first run are stored, so Twice reruns the configuration until it
	// reproduces that event. If it never does, First comes from one of the reruns.
	First, Second []string
}

func (d *Divergence) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "two runs of one seed differ at event %d\n", d.Event)
	for i, lines := range [][]string{d.First, d.Second} {
		fmt.Fprintf(&text, "run %d:\n", i+1)
		for _, line := range lines {
			fmt.Fprintf(&text, "  %s\n", line)
		}
	}
	return text.String()
}

// maxReruns is the number of attempts to reproduce the first run.
const maxReruns = 32

// Twice runs a configuration twice and returns the first event that differs, or nil if the runs are
// identical. The function run must create its world with Config.Journal set to j and must not
// otherwise depend on j. If the runs differ, Twice calls run again to obtain the trace lines.
func Twice(run func(j *Journal)) *Divergence {
	j := &Journal{}
	run(j)
	j.rerun(journalCompare, run)
	if !j.found && j.next == len(j.hashes) {
		return nil
	}
	d := &Divergence{Event: j.event, Second: j.lines}
	if !j.found { // the second run ended early
		j.at = j.next
	}
	if j.at == len(j.hashes) { // the first run ended early
		return d
	}
	first := j.hashes[j.at]
	for range maxReruns {
		j.rerun(journalCapture, run)
		if !j.found {
			continue
		}
		if len(d.First) == 0 || slices.Equal(d.First, d.Second) || j.hash == first {
			d.Event, d.First = j.event, j.lines
		}
		if j.hash == first {
			break
		}
	}
	return d
}
