package hearing

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// callsToOldVoters is how many calls a beat has once a voter of release 0.5.0 has answered. The estimate
// for such a voter rests on the caller's own datagrams, and a few of them may be lost by chance.
const callsToOldVoters = 6

// Hearing is what a member has learned from its calls. The zero value is a closed hearing.
type Hearing struct {
	// began is the stamp of the first call, which names the hearing, and calledAt that of the latest.
	began, calledAt time.Duration
	beat            time.Duration
	called          []calledNode
}

type calledNode struct {
	timing
	// boot is the latest boot that has answered, or 0.
	boot uint64
	// report is the node's answer to the call with the stamp reportedFor. It is nil if the node has
	// not answered, or runs release 0.5.0.
	report      []Delay
	reportedFor time.Duration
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
	calls := 1
	for i := range h.called {
		c := &h.called[i]
		c.waiting = c.waiting && !wasPaused
		c.onSent(now)
		if c.boot > 0 && c.report == nil {
			calls = callsToOldVoters
		}
	}
	for range calls {
		for i := range h.called {
			send(h.called[i].id, uint64(now))
		}
	}
}

// Answered records a boot's answer to the call with a stamp. It keeps the report, which is nil if the
// answer has none.
func (h *Hearing) Answered(now time.Duration, from wire.NodeID, boot uint64, stamp time.Duration, report []Delay) {
	c := h.find(from)
	if c == nil || stamp < h.began || stamp > h.calledAt {
		return
	}
	c.onAnswer(now, stamp, h.beat)
	c.boot = max(c.boot, boot)
	if report != nil && stamp >= c.reportedFor {
		c.report = report
		c.reportedFor = stamp
	}
}

// Finding is what one voter has found about the caller and a peer.
type Finding struct {
	Own, Peer time.Duration
	// Calls is the longest that the caller has waited for the voter. It covers the time in which the
	// voter has measured nothing, because it got no call.
	Calls time.Duration
}

// Finding returns what a voter has found about the caller and a boot of a peer, if it has answered.
func (h *Hearing) Finding(now time.Duration, voter, self, peer wire.NodeID, peerBoot uint64) (found Finding, ok bool) {
	v, p := h.find(voter), h.find(peer)
	if v == nil || v.boot == 0 || p == nil {
		return found, false
	}
	found.Calls = v.delay(now)
	if v.report == nil {
		// The caller's own network delays the answers of the voter and of the peer alike.
		found.Own = found.Calls
		found.Peer = max(p.delay(now)-found.Calls, 0)
		if p.boot > peerBoot { // its answers only show that it has crashed
			found.Peer = now - h.began
		}
		return found, true
	}
	own := slices.IndexFunc(v.report, func(d Delay) bool { return d.Member == self })
	other := slices.IndexFunc(v.report, func(d Delay) bool { return d.Member == peer })
	if own < 0 || other < 0 {
		return found, false
	}
	found.Own = v.report[own].Worst
	found.Peer = v.report[other].Worst
	return found, true
}
