package gossip

import (
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
)

// stage is the progress of the current period's probe.
type stage uint8

const (
	idle     stage = iota // the probe has ended or had no target; waiting for the next period
	direct                // pinged, waiting for the ack
	indirect              // the ping timed out, helpers are pinging
)

// probe is the state of the current protocol period's probe (SWIM, section 3.1).
type probe struct {
	stage    stage
	target   slot   // Invariant: none if and only if stage is idle.
	sequence uint32 // used in the ping and the ping-reqs. Invariant: even.
	// incarnation is the target's incarnation when it was pinged. A failed probe accuses this
	// incarnation, because a refutation received during the probe is newer evidence.
	incarnation uint64
	sent        time.Duration
	timeout     time.Duration // when to ask the helpers
	end         time.Duration // when the period ends and the next probe starts

	helpers [maxIndirectProbes]slot
	// asked is the number of helpers in use.
	asked  int
	nacked uint32 // bit i: helpers[i] has sent its nack
}

// probeDeadline returns when advanceProbe has something to do.
func (m *Machine) probeDeadline() time.Duration {
	if m.probe.stage == direct {
		return m.probe.timeout
	}
	return m.probe.end
}

func (m *Machine) advanceProbe() {
	if m.probe.stage == direct && m.now >= m.probe.timeout {
		m.probeIndirectly()
	}
	if m.now < m.probe.end || m.probe.stage == direct {
		return
	}
	if m.probe.stage == indirect {
		m.probeFailed()
	}
	m.startProbe()
}

// startProbe begins a protocol period by pinging the next member in order.
func (m *Machine) startProbe() {
	p := &m.probe
	*p = probe{target: none, end: m.now + m.scaleByLocalHealth(m.config.ProbeInterval)}
	target := m.order.next(func(s slot) bool {
		health := m.members.slots[s].health
		return health == Alive || health == Suspect
	}, m.source)
	if target == none {
		return
	}
	p.stage = direct
	p.target = target
	p.sent = m.now
	p.timeout = m.now + m.scaleByLocalHealth(m.config.ProbeTimeout)
	p.incarnation = m.members.slots[target].incarnation
	p.sequence = m.nextSequence()
	m.send(target, message{kind: ping, sequence: p.sequence})
}

// nextSequence returns the sequence number for this machine's next probe. It is even and never 0,
// which means that no reply is expected.
func (m *Machine) nextSequence() uint32 {
	m.sequence += 2
	if m.sequence == 0 {
		m.sequence = 2
	}
	return m.sequence
}

// probeIndirectly asks k helpers to ping the target and, with ReliableFallback, pings it over a
// stream.
func (m *Machine) probeIndirectly() {
	p := &m.probe
	p.stage = indirect
	m.marks.Hit(marks.IndirectProbe)
	if m.config.ForgivePauses {
		// Give the helpers their full time even if this node was paused.
		p.end = max(p.end, m.now+(p.end-p.timeout))
	}
	request := message{kind: pingReq, sequence: p.sequence, target: m.members.slots[p.target].id}
	for _, helper := range m.members.sampleLiving(m.config.IndirectProbes+1, m.source) {
		if helper == p.target || p.asked == m.config.IndirectProbes {
			continue
		}
		p.helpers[p.asked] = helper
		p.asked++
		m.send(helper, request)
	}
	if m.config.ReliableFallback {
		m.sendReliably(p.target, message{kind: ping, sequence: p.sequence})
	}
}

// probeFailed suspects the target of a probe that got no ack. The failure also counts against local
// health, and so does each missing nack: a live helper always sends one, so if all are silent, this
// node is probably the one that receives nothing. (The paper's "probe with missed nack" does not
// say whether several count; memberlist counts each.)
func (m *Machine) probeFailed() {
	p := &m.probe
	target := &m.members.slots[p.target]
	if target.health == Dead || target.health == Left {
		return // a claim received during the probe explains the silence
	}
	missed := 0
	for i := range p.asked {
		if p.nacked>>i&1 == 0 {
			missed++
		}
	}
	m.marks.HitIf(missed > 0, marks.NackMissed)
	m.adjustLocalHealth(1 + missed)
	m.applyClaim(claim{slot: p.target, health: Suspect, incarnation: p.incarnation, by: self})
}

// handleAck completes the probe that the ack answers, whether the ack is direct or relayed. A late
// or unsolicited ack has no effect on the probe.
func (m *Machine) handleAck(sender slot, sequence uint32) {
	m.members.times[sender].lastAck = m.now
	if sequence%2 == 1 {
		m.relayAck(sender, sequence)
		return
	}
	p := &m.probe
	if p.stage == idle || sequence != p.sequence || (sender != p.target && m.helper(sender) < 0) {
		m.marks.Hit(marks.AckUnexpected)
		return
	}
	m.marks.HitIf(sender != p.target, marks.IndirectAck)
	m.members.times[p.target].lastAck = m.now
	p.stage = idle
	p.target = none
	m.adjustLocalHealth(-1)
}

// handleNack records that a helper is alive although the target has not answered it.
func (m *Machine) handleNack(sender slot, sequence uint32) {
	if i := m.helper(sender); i >= 0 && m.probe.stage == indirect && sequence == m.probe.sequence {
		m.probe.nacked |= 1 << i
	}
}

// helper returns the index of s among the current probe's helpers, or -1.
func (m *Machine) helper(s slot) int {
	for i, helper := range m.probe.helpers[:m.probe.asked] {
		if helper == s {
			return i
		}
	}
	return -1
}
