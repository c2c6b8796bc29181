package gossip

import (
	"slices"

	"github.com/ember-cluster/ember/core/step/marks"
)

// The rumour queue is SWIM's dissemination buffer (section 4.1). It holds at most one rumour per
// member, which always carries the member's current state. The group size therefore bounds the
// queue whatever peers send, and an outdated claim is never sent. Each rumour is sent a limited
// number of times, least-sent first, so that a burst of rumours cannot delay a new one.
//
// Rumours with the same send count form a list, oldest first. All operations take constant time.

// notQueued is the send count of a member that has no rumour.
const notQueued = 255

const _ = uint(notQueued - 1 - maxSends)

type rumourQueue struct {
	// all holds each member's rumour, indexed by slot.
	all []rumour
	// lists[i] holds the rumours that have been sent i times. The length of lists is the
	// retransmission limit, λ·⌈log10(n+1)⌉.
	lists []rumourList
	count int
}

type rumourList struct{ first, last slot }

// rumour is a member's entry in the queue.
type rumour struct {
	previous, next slot  // neighbours in the list
	sends          uint8 // how often the rumour has been sent, or notQueued
}

// reserve grows the queue to cover the given number of slots.
func (q *rumourQueue) reserve(slots int) {
	q.all = slices.Grow(q.all, max(slots-len(q.all), 0))
	for len(q.all) < slots {
		q.all = append(q.all, rumour{none, none, notQueued})
	}
}

// setRumourLimit sets the retransmission limit and drops the rumours that have reached it.
func (m *Machine) setRumourLimit(limit int) {
	q := &m.rumours
	for sends := limit; sends < len(q.lists); sends++ {
		for q.lists[sends].first != none {
			m.dropRumour(q.lists[sends].first)
		}
	}
	for len(q.lists) < limit {
		q.lists = append(q.lists, rumourList{none, none})
	}
	q.lists = q.lists[:limit]
}

// spread starts or restarts gossiping a member's current state.
func (m *Machine) spread(s slot) {
	m.dropRumour(s)
	m.linkRumour(s, 0)
	m.scheduleGossip()
}

func (m *Machine) linkRumour(s slot, sends int) {
	q := &m.rumours
	list := &q.lists[sends]
	q.all[s] = rumour{previous: list.last, next: none, sends: uint8(sends)}
	if list.last == none {
		list.first = s
	} else {
		q.all[list.last].next = s
	}
	list.last = s
	q.count++
}

// dropRumour removes a member's rumour from the queue, if it has one.
func (m *Machine) dropRumour(s slot) {
	q := &m.rumours
	dropped := q.all[s]
	if dropped.sends == notQueued {
		return
	}
	list := &q.lists[dropped.sends]
	if dropped.previous == none {
		list.first = dropped.next
	} else {
		q.all[dropped.previous].next = dropped.next
	}
	if dropped.next == none {
		list.last = dropped.previous
	} else {
		q.all[dropped.next].previous = dropped.previous
	}
	q.all[s] = rumour{none, none, notQueued}
	q.count--
}

// appendRumours piggybacks rumours, least-sent first, on the message that begins at offset start of
// the buffer. It omits the rumour about skip, which the message already has. It stops at the first
// rumour that exceeds the payload limit, because searching for a smaller one would starve long
// rumours.
func (m *Machine) appendRumours(start int, skip slot) {
	if m.rumours.count == 0 {
		return
	}
	m.picked = m.picked[:0]
	full := false
	for sends := 0; sends < len(m.rumours.lists) && !full; sends++ {
		for s := m.rumours.lists[sends].first; s != none; s = m.rumours.all[s].next {
			if s == skip {
				continue
			}
			c := m.currentClaim(s)
			before := len(m.buffer)
			m.buffer = c.append(m.buffer)
			if len(m.buffer)-start > m.config.MaxPayload {
				m.marks.Hit(marks.RumoursDoNotFit)
				m.buffer = m.buffer[:before]
				full = true
				break
			}
			m.picked = append(m.picked, s)
		}
	}
	// Count the sends only now, because the loop above would meet a rumour again after it had moved
	// to a later list.
	for _, s := range m.picked {
		sends := int(m.rumours.all[s].sends) + 1
		m.dropRumour(s)
		if sends < len(m.rumours.lists) {
			m.linkRumour(s, sends)
		}
	}
}

// currentClaim returns this machine's view of a member as a claim.
func (m *Machine) currentClaim(s slot) wireClaim {
	member := &m.members.slots[s]
	c := wireClaim{health: member.health, node: member.id, incarnation: member.incarnation}
	if c.health == Suspect {
		c.accuser = m.members.slots[member.accuser].id
	}
	return c.refutable()
}

// refutable lowers an accusation's incarnation below MaxIncarnation, which only a forged claim gives
// a member. The receiver would otherwise reject the whole message.
func (c wireClaim) refutable() wireClaim {
	if c.health != Alive {
		c.incarnation = min(c.incarnation, MaxIncarnation-1)
	}
	return c
}

// deathNotice is a pending message to a member that is dead in some view although there is evidence
// that it is alive. The notice lets the member refute.
type deathNotice struct {
	slot        slot
	incarnation uint64 // the incarnation that was declared dead
}

// queueDeathNotice queues a death notice for a member. Gossip rounds send the notices, which limits
// their rate when a long partition heals and produces many.
func (m *Machine) queueDeathNotice(s slot, incarnation uint64) {
	member := &m.members.slots[s]
	if member.noticeQueued || m.left {
		return
	}
	member.noticeQueued = true
	m.marks.Hit(marks.Contested)
	m.deathNotices = append(m.deathNotices, deathNotice{s, incarnation})
	m.scheduleGossip()
}

// sendDeathNotices sends up to limit queued notices. It skips members that have refuted in the
// meantime.
func (m *Machine) sendDeathNotices(limit int) {
	sent, done := 0, 0
	for ; done < len(m.deathNotices) && sent < limit; done++ {
		c := m.deathNotices[done]
		member := &m.members.slots[c.slot]
		member.noticeQueued = false
		if supersedes(member.health, member.incarnation, Dead, c.incarnation) {
			m.marks.Hit(marks.ContestOvertaken)
			continue
		}
		accusation := wireClaim{health: Dead, node: member.id, incarnation: c.incarnation}.refutable()
		m.sendAccused(c.slot, message{kind: ping}, &accusation)
		sent++
	}
	m.deathNotices = slices.Delete(m.deathNotices, 0, done)
}
