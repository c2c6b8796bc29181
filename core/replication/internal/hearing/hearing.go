package hearing

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// beatCalls is the most calls that a node gets in one beat, because a lossy card can pass a few by
// chance. Each follows the answer to the last. TCP then needs a timeout to repair its loss, so that
// the loss shows as a delay even in a tunnel.
const beatCalls = 12

// Hearing is what a member has learned from its calls. The zero value is a closed hearing.
type Hearing struct {
	// began is the stamp of the first call, which names the hearing, and calledAt that of the latest beat.
	began, calledAt time.Duration
	beat            time.Duration
	called          []calledNode
}

type calledNode struct {
	timing
	// boot is the latest boot that has answered, or 0.
	boot uint64
	// heard is set once it has answered on a stream.
	heard bool
	// rounds counts the calls to it in this beat.
	rounds int
	// answeredFor is the latest stamp that it has answered.
	answeredFor time.Duration
	// report is that of its latest answer. Only a voter's has entries.
	report []Delay
}

// Began returns when the hearing began. A voter measures each hearing separately, because a member
// that was sick a moment ago may be the healthy one now.
func (h *Hearing) Began() time.Duration { return h.began }

// Close forgets the hearing. The next Call begins another.
func (h *Hearing) Close() { *h = Hearing{} }

func (h *Hearing) find(id wire.NodeID) *calledNode {
	if i := slices.IndexFunc(h.called, func(c calledNode) bool { return c.id == id }); i >= 0 {
		return &h.called[i]
	}
	return nil
}

// Call sends the calls of one beat to the given nodes, and to those that it has called before.
func (h *Hearing) Call(now, beat time.Duration, nodes []wire.NodeID, send func(to wire.NodeID, stamp uint64)) {
	if len(h.called) == 0 {
		h.began = now
		h.beat = beat
	}
	for _, id := range nodes {
		if h.find(id) == nil {
			h.called = append(h.called, calledNode{timing: timing{id: id}})
		}
	}
	wasPaused := now-h.calledAt > beat+beat/2 // so answers may lie unread
	h.calledAt = now
	for i := range h.called {
		c := &h.called[i]
		c.waiting = c.waiting && !wasPaused
		c.onSent(now)
		c.rounds = 1
		send(c.id, uint64(now))
	}
}

// Answered records a boot's answer to the call with a stamp. It keeps the report.
func (h *Hearing) Answered(now time.Duration, from wire.NodeID, boot uint64, stamp time.Duration, report []Delay) {
	c := h.find(from)
	if c == nil || stamp < max(h.began, c.answeredFor) || stamp > c.last {
		return
	}
	c.answeredFor = stamp
	c.onAnswer(now, stamp, h.beat)
	c.boot = max(c.boot, boot)
	c.report = report
}

// CallAgain sends the next call to a node that has just answered, if the beat needs another.
func (h *Hearing) CallAgain(now time.Duration, id wire.NodeID, send func(to wire.NodeID, stamp uint64)) {
	c := h.find(id)
	if c == nil || c.waiting || c.rounds >= beatCalls {
		return
	}
	isFirstBeat := h.calledAt == h.began // a brief wait needs no verdict
	if !isFirstBeat {
		c.rounds++
		c.onSent(now)
		send(id, uint64(now))
	}
}

// Heard records that a node has answered on a stream, however late. A full link drops the calls, but
// has not failed.
func (h *Hearing) Heard(id wire.NodeID) {
	if c := h.find(id); c != nil {
		c.heard = true
	}
}

// Answers reports whether a node has answered, and no call to it has waited for longer than a limit since.
func (h *Hearing) Answers(now time.Duration, id wire.NodeID, limit time.Duration) bool {
	c := h.find(id)
	return c != nil && c.boot > 0 && c.wait(now) <= limit
}

// Boot returns the latest boot of a node that has answered, or 0.
func (h *Hearing) Boot(id wire.NodeID) uint64 {
	if c := h.find(id); c != nil {
		return c.boot
	}
	return 0
}

// IsSteady reports whether a node has promptly answered every call of the last two beats. A lossy card
// rarely passes that many.
func (h *Hearing) IsSteady(now time.Duration, id wire.NodeID) bool {
	c := h.find(id)
	return c != nil && c.isSteady(now, h.beat, 2*h.beat)
}

// Silence returns how long a node has been called without any answer, or 0 if it has given one.
func (h *Hearing) Silence(now time.Duration, id wire.NodeID) time.Duration {
	if c := h.find(id); c != nil && c.boot == 0 && !c.heard {
		return c.wait(now)
	}
	return 0
}

// Finding is what one voter has found about the caller and a peer.
type Finding struct {
	Own, Peer time.Duration
	// Calls is the longest that the caller has waited for the voter. It covers the time in which the
	// voter has measured nothing, because it got no call.
	Calls time.Duration
}

// Finding returns what a voter has found about the caller and a peer, if it has reported on both.
func (h *Hearing) Finding(now time.Duration, voter, self, peer wire.NodeID) (found Finding, ok bool) {
	v := h.find(voter)
	if v == nil || h.find(peer) == nil {
		return Finding{}, false
	}
	own := slices.IndexFunc(v.report, func(d Delay) bool { return d.Member == self })
	other := slices.IndexFunc(v.report, func(d Delay) bool { return d.Member == peer })
	if own < 0 || other < 0 {
		return Finding{}, false
	}
	return Finding{Own: v.report[own].Worst, Peer: v.report[other].Worst, Calls: v.delay(now)}, true
}
