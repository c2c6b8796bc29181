package detection

import (
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/wire"
)

// blocked models an anomaly: the member blocks immediately before it sends and after it receives
// any message.
//
// The implementation that the paper measured has a probe loop, which blocks in the first ping that
// it sends, a gossip loop, and timers for suspicions. So the state machine's deadlines fire on
// time, with its output queued, until it produces the ping of a probe. After that, its deadlines
// also wait for the end of the anomaly. By then the probe has timed out before its ack can be read,
// and a suspicion can time out although its refutation is in the inbox:
//
//	          anomaly begins                      sends a ping of its own probe
//	running ─────────────────► blocked ─────────────────────────────────────► stuck
//	   ▲                          │                                              │
//	   └── outbox, timers, inbox ─┴──────────────── anomaly ends ────────────────┘
type blocked struct {
	// until is the end of the current anomaly, or 0.
	until time.Duration
	// stuck is set while the probe loop is blocked in a send.
	stuck  bool
	outbox []queuedMessage // produced but not yet sent
	inbox  []queuedMessage // received but not yet handled
}

type queuedMessage struct {
	peer     wire.NodeID
	payload  []byte
	reliable bool
}

// updateAnomaly ends the current anomaly and starts the next when they are due. The member has a
// deadline at the end of each anomaly, so it cannot miss one.
func (m *member) updateAnomaly(now time.Duration) {
	if !m.trial.isAnomalous[m.index] {
		return
	}
	if m.until > 0 && now >= m.until {
		m.unblock(now)
	}
	if m.until > 0 {
		return
	}
	if m.until = m.trial.anomalyAt(now); m.until > 0 && m.host.Tracing() {
		m.host.Tracef("blocks until %v", m.until)
	}
}

// unblock sends the outbox, fires the overdue timers, and then handles the inbox. Timers go before
// the inbox because they did not have to wait for a message.
func (m *member) unblock(now time.Duration) {
	m.until, m.stuck = 0, false
	for _, q := range m.outbox {
		m.transmit(q.peer, q.payload, q.reliable)
	}
	m.advance(now)
	for _, q := range m.inbox {
		m.receive(q.peer, q.payload, q.reliable)
	}
	m.outbox, m.inbox = nil, nil
}

// isProbe reports whether payload is the ping of the member's own probe.
func isProbe(payload []byte) bool { return strings.HasPrefix(gossip.Describe(payload), "ping #") }
