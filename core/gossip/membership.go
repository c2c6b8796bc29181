package gossip

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// SetMembers sets the members of the group. This node is always a member, whether or not ids lists
// it. Existing members keep their state, new members start as Alive, and removed members are
// forgotten completely. It takes time proportional to the group size.
func (m *Machine) SetMembers(now time.Duration, ids []wire.NodeID) {
	m.beginCall(now)
	wasAlone := m.alone()
	added, keepsAll := additions(m.listed, ids)
	if !keepsAll {
		m.removeAllBut(ids)
	}
	m.listed = append(m.listed[:0], ids...)
	m.members.reserve(len(ids))
	m.order.list = slices.Grow(m.order.list, max(len(ids)-len(m.order.list), 0))
	for _, id := range added {
		if _, known := m.members.lookup(id); !known {
			m.order.insert(m.members.add(id, m.now), m.source)
		}
	}
	m.resize()
	switch {
	case m.alone():
		m.stopTimers()
	case wasAlone:
		m.startTimers()
	case m.hasNews():
		m.scheduleGossip() // there may have been no live member to send to
	}
}

// additions reports whether ids has all of before, in the same order, and returns the IDs that may
// be new. Most configurations change few members or none, so this saves a lookup for each member.
func additions(before, ids []wire.NodeID) (added []wire.NodeID, keepsAll bool) {
	for i := range ids {
		if len(before) > 0 && ids[i] == before[0] {
			before = before[1:]
		} else {
			added = append(added, ids[i])
		}
	}
	return added, len(before) == 0
}

// removeAllBut removes the members that are not in ids, in one pass over each structure that refers
// to them.
func (m *Machine) removeAllBut(ids []wire.NodeID) {
	slots := m.members.slots
	for s := range slots {
		slots[s].removing = slots[s].health != Unknown && slot(s) != self
	}
	for _, id := range ids {
		if s, known := m.members.lookup(id); known {
			slots[s].removing = false
		}
	}
	gone := func(s slot) bool { return slots[s].removing }
	if !slices.ContainsFunc(m.order.list, gone) {
		return
	}
	m.order.filter(func(s slot) bool { return !gone(s) })
	m.deathNotices = slices.DeleteFunc(m.deathNotices, func(c deathNotice) bool { return gone(c.slot) })
	m.forgetProbes(gone)
	for s := range slots {
		if slots[s].removing {
			m.dropRumour(slot(s))
			m.endSuspicion(slot(s))
		} else if accuser := slots[s].accuser; accuser != none && gone(accuser) {
			slots[s].accuser = self // keep gossiping the suspicion, in this node's name
		}
	}
	m.forgetAccusers(gone)
	m.members.release()
}

// forgetProbes ends the probes, own and relayed, that involve a removed member.
func (m *Machine) forgetProbes(gone func(slot) bool) {
	p := &m.probe
	if p.stage != idle && gone(p.target) {
		p.stage = idle
		p.target = none
	}
	for i := range p.asked {
		if p.helpers[i] != none && gone(p.helpers[i]) {
			p.helpers[i] = none
			p.nacked |= 1 << i // its missing nack must not count against local health
		}
	}
	for i := range m.relays.queue {
		r := &m.relays.queue[i]
		if r.requester != none && (gone(r.requester) || gone(r.target)) {
			m.endRelay(r)
		}
	}
}

// forgetAccusers clears the slots of removed accusers, because the slots may be reused. Their
// confirmations still count.
func (m *Machine) forgetAccusers(gone func(slot) bool) {
	for _, i := range m.suspicions.heap {
		suspected := &m.suspicions.all[i]
		for j, accuser := range suspected.accusers[:suspected.count] {
			if accuser != none && gone(accuser) {
				suspected.accusers[j] = none
			}
		}
	}
}

// resize updates everything that depends on the group size.
func (m *Machine) resize() {
	n := m.members.count()
	m.rumours.reserve(len(m.members.slots))
	m.setRumourLimit(min(m.config.Lambda*max(ceilLog10(uint64(n)+1), 1), maxSends))
	m.suspicions.timeouts = suspicionTimeouts(m.suspicions.timeouts, &m.config, n)
}

// startTimers starts the protocol when the first other member is added. The timers get random
// phases, so that nodes started together do not act in lockstep.
func (m *Machine) startTimers() {
	m.probe.end = m.now + m.source.Duration(0, m.config.ProbeInterval)
	m.phase = m.now - m.source.Duration(0, m.config.GossipInterval-1)
	m.exchangeAt = m.now + m.source.Duration(0, m.config.GossipInterval)
	m.exchangeWait = m.config.ProbeInterval
	if !m.left {
		m.spread(self) // overrides any claims about an earlier boot of this node
	}
}

// stopTimers stops the protocol when no other member is left.
func (m *Machine) stopTimers() {
	m.probe = probe{target: none, end: never}
	m.gossipAt = never
	m.exchangeAt = never
	m.reconnectAt = never
	m.dropRumour(self)
}
