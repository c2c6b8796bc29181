package scenarios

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
	outbox mailbox // produced but not yet sent
	inbox  mailbox // received but not yet handled
}

// mailbox is a FIFO queue of messages.
type mailbox struct {
	messages []queuedMessage
	bytes    []byte // the concatenated payloads
}

type queuedMessage struct {
	peer     wire.NodeID
	reliable bool
	length   int
}

func (m *mailbox) put(l queuedMessage, payload []byte) {
	l.length = len(payload)
	m.messages = append(m.messages, l)
	m.bytes = append(m.bytes, payload...)
}

// drain passes every message to take and empties the mailbox, keeping its memory. The function take
// must not add to the mailbox.
func (m *mailbox) drain(take func(l queuedMessage, payload []byte)) {
	at := 0
	for _, l := range m.messages {
		take(l, m.bytes[at:at+l.length])
		at += l.length
	}
	m.messages, m.bytes = m.messages[:0], m.bytes[:0]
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
	m.outbox.drain(func(l queuedMessage, payload []byte) { m.transmit(l.peer, payload, l.reliable) })
	m.advance(now)
	m.inbox.drain(func(l queuedMessage, payload []byte) { m.receive(l.peer, payload, l.reliable) })
}

// isProbe reports whether payload is the ping of the member's own probe.
func isProbe(payload []byte) bool { return strings.HasPrefix(gossip.Describe(payload), "ping #") }
