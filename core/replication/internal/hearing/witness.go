package hearing

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/wire"
)

// Prober is what a Witness needs from its node.
type Prober interface {
	// Probe sends a member a probe with the current time as its stamp. It may call Witness.Answered.
	Probe(member wire.NodeID)
	// Redial makes the next probe open a new stream, because one that the network has cut takes
	// long to recover.
	Redial(member wire.NodeID)
}

// Witness is a voter's part in the hearings of any shards. It has its own beats, because a member that
// runs only now and then would answer all probes that followed its own calls.
type Witness struct {
	Prober Prober
	// A witness probes once in a Beat. It ends a hearing after a Lease without a call, and redials a
	// member that has not answered for as long.
	Beat, Lease time.Duration

	hearings         []witnessed
	beatAt, redialAt time.Duration
}

// Call identifies a hearing.
type Call struct {
	Caller wire.NodeID
	Boot   uint64
	Began  time.Duration
}

type witnessed struct {
	Call
	calledAt time.Duration
	members  []timing
}

// Called handles a call about the given members, and returns their delays.
func (w *Witness) Called(now time.Duration, call Call, members []wire.NodeID) []Delay {
	h := w.hearingOf(now, call)
	h.calledAt = now
	report := make([]Delay, 0, len(members))
	for _, id := range members {
		report = append(report, Delay{id, w.timingOf(now, h, id).delay(now)})
	}
	return report
}

// Echoes reports whether a member promptly answers the probes that this node sends on its own behalf. They
// begin with the first call, and end a lease after the last.
func (w *Witness) Echoes(now time.Duration, self, member wire.NodeID) bool {
	h := w.hearingOf(now, Call{Caller: self})
	h.calledAt = now
	return w.timingOf(now, h, member).isSteady(now, w.Beat, 0)
}

// timingOf returns a member's timing in a hearing. A new one begins with a probe.
func (w *Witness) timingOf(now time.Duration, h *witnessed, member wire.NodeID) *timing {
	i := slices.IndexFunc(h.members, func(t timing) bool { return t.id == member })
	if i < 0 {
		i = len(h.members)
		h.members = append(h.members, timing{id: member})
		h.members[i].onSent(now)
		w.Prober.Probe(member)
	}
	return &h.members[i]
}

// hearingOf returns the caller's latest hearing, which a newer call replaces.
func (w *Witness) hearingOf(now time.Duration, call Call) *witnessed {
	if len(w.hearings) == 0 {
		w.beatAt = now + w.Beat
		w.redialAt = now + w.Lease
	}
	i := slices.IndexFunc(w.hearings, func(h witnessed) bool { return h.Caller == call.Caller })
	if i < 0 {
		w.hearings = append(w.hearings, witnessed{Call: call})
		return &w.hearings[len(w.hearings)-1]
	}
	h := &w.hearings[i]
	if call.Boot > h.Boot || (call.Boot == h.Boot && call.Began > h.Began) {
		*h = witnessed{Call: call}
	}
	return h
}

// Answered records a member's answer to the probe with a stamp.
func (w *Witness) Answered(now time.Duration, member wire.NodeID, stamp time.Duration) {
	for t := range w.timings {
		if t.id == member {
			t.onAnswer(now, stamp, w.Beat)
		}
	}
}

// Excuse ends the wait for a member that is in a long step. The same command would hold up a successor.
func (w *Witness) Excuse(member wire.NodeID) {
	for t := range w.timings {
		if t.id == member {
			t.waiting = false
		}
	}
}

// timings yields the members that the witness times, in all hearings.
func (w *Witness) timings(yield func(*timing) bool) {
	for i := range w.hearings {
		for j := range w.hearings[i].members {
			if !yield(&w.hearings[i].members[j]) {
				return
			}
		}
	}
}

// NextDeadline returns when Advance must be called next.
func (w *Witness) NextDeadline() time.Duration {
	if len(w.hearings) == 0 {
		return step.Never
	}
	return w.beatAt
}

// Advance sends the probes that are due. Hearings about the same member share one.
func (w *Witness) Advance(now time.Duration) {
	if now < w.NextDeadline() {
		return
	}
	w.beatAt = now + w.Beat
	w.hearings = slices.DeleteFunc(w.hearings, func(h witnessed) bool { return now > h.calledAt+w.Lease })
	var members, silent []wire.NodeID
	for t := range w.timings {
		t.onSent(now)
		members = append(members, t.id)
		if t.wait(now) >= w.Lease && now >= w.redialAt {
			silent = append(silent, t.id)
		}
	}
	for _, id := range distinct(silent) {
		w.redialAt = now + w.Lease
		w.Prober.Redial(id)
	}
	for _, id := range distinct(members) {
		w.Prober.Probe(id)
	}
}

func distinct(ids []wire.NodeID) []wire.NodeID {
	slices.SortFunc(ids, wire.NodeID.Compare)
	return slices.Compact(ids)
}
