package gossip

import (
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/wire"
)

// claim is a statement about a member's health, with node IDs resolved to slots.
type claim struct {
	slot        slot
	health      Health
	incarnation uint64
	// by is the source of the claim: the accuser of a suspicion, otherwise the sender of the
	// message. It is self if this machine made the claim.
	by slot
}

// handleHeader processes a message header, which proves that the sender is alive and carries its
// incarnation and configuration version.
func (m *Machine) handleHeader(sender slot, msg *message) {
	member := &m.members.slots[sender]
	if msg.version > member.version {
		member.version = msg.version
		if msg.version > m.version {
			m.marks.Hit(marks.VersionSeen)
			m.changes = append(m.changes, Change{Kind: VersionSeen, Node: member.id, Version: msg.version})
		}
	}
	m.applyClaim(claim{slot: sender, health: Alive, incarnation: msg.incarnation, by: sender})
	if member.health == Dead && msg.kind != ping {
		// The sender is alive but does not know that it was declared dead. A ping needs no notice,
		// because the ack will carry the claim.
		m.queueDeathNotice(sender, member.incarnation)
	}
}

// handleClaims passes each claim of a message to apply. It skips claims about unknown nodes,
// because the sender's configuration may be newer or older than this node's.
func (m *Machine) handleClaims(sender slot, msg *message, apply func(*Machine, claim)) {
	for r := wire.NewReader(msg.claims); r.Len() > 0; {
		m.handleClaimBatch(sender, &r, apply)
	}
}

// handleClaimBatch processes the next claimBatchSize claims, overlapping their index lookups.
func (m *Machine) handleClaimBatch(sender slot, r *wire.Reader, apply func(*Machine, claim)) {
	var (
		read       [claimBatchSize]wireClaim
		prefetches [claimBatchSize]prefetch
		heard      [claimBatchSize]claim
	)
	count := 0
	for ; count < len(read) && r.Len() > 0; count++ {
		read[count] = readClaim(r)
		prefetches[count] = m.members.index.prefetch(&read[count].node)
	}
	known := heard[:0]
	for i := range count {
		if c := m.resolveClaim(sender, &read[i], prefetches[i]); c.slot != none && c.by != none {
			known = append(known, c)
		}
	}
	for _, c := range known {
		apply(m, c)
	}
}

// claimBatchSize is the number of claims that are looked up together.
const claimBatchSize = 32

// resolveClaim converts the node IDs of a claim to slots.
func (m *Machine) resolveClaim(sender slot, c *wireClaim, node prefetch) claim {
	resolved := claim{
		slot: m.members.index.find(&c.node, node, m.members.slots), health: c.health, incarnation: c.incarnation, by: sender,
	}
	if c.health == Suspect {
		resolved.by, _ = m.members.lookup(c.accuser)
	}
	return resolved
}

// applyClaim adopts a claim if it supersedes the member's current state.
func (m *Machine) applyClaim(c claim) {
	member := &m.members.slots[c.slot]
	first := !member.heard
	member.heard = true
	switch {
	case c.slot == self:
		m.refute(c)
	case supersedes(c.health, c.incarnation, member.health, member.incarnation):
		m.adopt(c, first)
	case c.health == Suspect && member.health == Suspect && c.incarnation == member.incarnation:
		m.confirm(c.slot, c.by)
	}
}

// adopt records a claim about another member and gossips it. first is set if this is the first
// claim received about that member.
func (m *Machine) adopt(c claim, first bool) {
	member := &m.members.slots[c.slot]
	before := member.health
	// A first claim that only confirms the default state, Alive, is not worth spreading: any member
	// that held a worse state spreads the refutation itself. Without this rule, n members that
	// start together would each gossip n such claims.
	news := c.health != before || !first

	m.marks.HitIf(before == Suspect && c.health == Alive, marks.SuspicionRefuted)
	m.endSuspicion(c.slot)
	m.members.setHealth(c.slot, c.health)
	member.incarnation = c.incarnation
	member.accuser = none
	if c.health == Suspect {
		member.accuser = c.by
		m.startSuspicion(c.slot, c.by)
	}
	if news {
		m.spread(c.slot)
	}
	if c.health == before {
		return
	}
	m.members.times[c.slot].changed = m.now
	if c.health > Suspect {
		m.scheduleReconnect()
	}
	m.changes = append(m.changes, Change{
		Kind: HealthChanged, Node: member.id, Health: c.health, Incarnation: c.incarnation, By: m.members.slots[c.by].id,
	})
}

// refute handles a claim about this node. If the claim would supersede the node's own state at
// other members, refute overrides it with a higher incarnation. An accusation also suggests that
// this node is slow, so it counts against local health.
func (m *Machine) refute(c claim) {
	own := &m.members.slots[self]
	if m.left || !supersedes(c.health, c.incarnation, own.health, own.incarnation) {
		return
	}
	own.incarnation = c.incarnation
	if c.health != Alive {
		m.marks.Hit(marks.Refuted)
		own.incarnation++ // cannot pass MaxIncarnation: decode rejects irrefutable claims
		m.adjustLocalHealth(+1)
	}
	m.spread(self)
	if c.health == Dead {
		m.marks.Hit(marks.RefutedDeath)
		m.exchangeAfterReturn(c.by)
	}
}

// adjustLocalHealth changes the local health multiplier (Lifeguard, section IV.A), which saturates
// at 0 and LocalHealthMax.
func (m *Machine) adjustLocalHealth(by int) {
	if m.config.LHAProbe {
		m.localHealth = min(max(m.localHealth+by, 0), m.config.LocalHealthMax)
		m.marks.HitIf(m.localHealth == m.config.LocalHealthMax, marks.LocalHealthWorst)
	}
}

// scaleByLocalHealth lengthens a probe timeout or interval, so that a node that may itself be slow
// waits longer before it accuses others.
func (m *Machine) scaleByLocalHealth(d time.Duration) time.Duration {
	return d * time.Duration(m.localHealth+1)
}
