package migration

import (
	"bytes"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	slotset "github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// whereabouts is what the two nodes of a marked slot say to each other about keys that clients look for at the target. A client that comes there behind ASKING may
// have been sent under an earlier mark, or for another key, and the source may have this one: still, though it has arrived, or again, if it has crashed before its disk
// had the departure. So the target asks, whether it has the key or not, and the command waits:
//
//	source                                                        target
//	has the key ─────────────────── here ───────────────────────► sends the client back (MOVED)
//	does not, and so has its disk ─ absent ─────────────────────► executes the command
//	has no key of the slot at all ─ vacant ─────────────────────► executes this and all others, and asks no more
//
// Since the source gets no key of a marked slot, the last two stay true until the mark ends, or the source starts again. Nothing else is concluded from silence:
// whoever waits has the question repeated. A source of an earlier release does not know it, so there the commands wait for the end of the mark.
type whereabouts struct {
	// Unsure are the slots that come to this node key by key, of which the source may have keys.
	Unsure slotset.Set
	// inquiries are what the sources were asked, the oldest first. vacancies are what they have said of whole slots. Invariant: the marks of both are in force,
	// and this node leads their target.
	inquiries []inquiry
	vacancies []origin
	// lastInquiry is the number of the newest inquiry of this start of the node.
	lastInquiry uint64
	// owed are answers of this node, as a source, that wait for its disk.
	owed []owedFinding
}

// origin is the source of a marked slot, in one of its starts.
type origin struct {
	mark topology.Mark
	node wire.NodeID
	boot uint64
}

type inquiry struct {
	origin
	subject
	number uint64
	// finding is what the source has said, unknown until then, and foundAt when.
	finding finding
	foundAt time.Duration
	// repeatAt is when the source is asked again if somebody still wants to know, wait the time from then to the next repetition.
	repeatAt, wait time.Duration
}

type owedFinding struct {
	to wire.NodeID
	findingMessage
	// position is up to where the disk must have the log.
	position uint64
}

// maxInquiries bounds what a target remembers, maxOwed what a source has to answer later. What finds no place is asked again.
const maxInquiries, maxOwed = 1024, 1024

// Locate finds out whether the source of a slot that comes here has a key. Until it has said so a command on the key waits, and calls again at
// a certain time.
func (m *Machine) Locate(at Clock, slot slotset.Slot, key []byte) (until time.Duration, waits bool) {
	m.at = at
	if !m.Unsure.Contains(slot) {
		return 0, false
	}
	wanted := subjectOf(key)
	i := slices.IndexFunc(m.inquiries, func(q inquiry) bool { return q.mark.Slot == slot && q.subject == wanted })
	if i >= 0 && m.inquiries[i].finding == here && m.inquiries[i].foundAt < at.Now { // it may have gone from there since
		m.inquiries = slices.Delete(m.inquiries, i, i+1)
		i = -1
	}
	if i < 0 {
		if len(m.inquiries) >= maxInquiries && !m.forgetInquiry() {
			return at.Now + firstWait, true
		}
		mark, _ := m.state.MarkOf(slot)
		m.lastInquiry++
		i = len(m.inquiries)
		m.inquiries = append(m.inquiries, inquiry{origin: m.originOf(mark), subject: wanted, number: m.lastInquiry, repeatAt: at.Now, wait: firstWait})
	}
	q := &m.inquiries[i]
	if q.finding != unknown {
		return 0, false
	}
	if q.repeatAt <= at.Now {
		question := inquiryMessage{number: q.number, boot: q.boot, mark: q.mark.Version, slot: slot, subject: q.subject}
		m.node.Send(q.node, question.append(nil))
		q.repeatAt, q.wait = at.Now+q.wait, min(2*q.wait, lastWait)
	}
	return q.repeatAt, true
}

// Elsewhere reports whether the source of a slot that comes here may have a key.
func (m *Machine) Elsewhere(slot slotset.Slot, key []byte) bool {
	wanted := subjectOf(key)
	return m.Unsure.Contains(slot) && !slices.ContainsFunc(m.inquiries, func(q inquiry) bool {
		return q.mark.Slot == slot && q.subject == wanted && q.finding == absent
	})
}

// forgetInquiry makes room for another inquiry, if there is one for which nobody waits any more.
func (m *Machine) forgetInquiry() bool {
	i := slices.IndexFunc(m.inquiries, func(q inquiry) bool {
		return q.finding != unknown && q.foundAt < m.at.Now || q.finding == unknown && q.repeatAt+lastWait < m.at.Now
	})
	if i >= 0 {
		m.inquiries = slices.Delete(m.inquiries, i, i+1)
	}
	return i >= 0
}

// originOf returns the source of a marked slot, as the configuration has it.
func (m *Machine) originOf(mark topology.Mark) origin {
	shard, _ := m.state.Shard(mark.Source)
	node, _ := m.state.Node(shard.Primary)
	return origin{mark: mark, node: node.ID, boot: node.Boot}
}

// followOrigins follows a change of the configuration.
func (m *Machine) followOrigins() {
	over := func(o origin) bool { return !m.isMarked(o.mark, false) || m.originOf(o.mark) != o }
	m.inquiries = slices.DeleteFunc(m.inquiries, func(q inquiry) bool { return over(q.origin) })
	m.vacancies = slices.DeleteFunc(m.vacancies, over)
	m.Unsure = slotset.Set{}
	for _, mark := range m.state.Marks() {
		if m.isMarked(mark, false) {
			m.Unsure.Add(mark.Slot)
		}
	}
	for _, o := range m.vacancies {
		m.Unsure.Remove(o.mark.Slot)
	}
}

// found takes what a source has said, which is at some start.
func (m *Machine) found(from wire.NodeID, boot uint64, answer *findingMessage) {
	i := slices.IndexFunc(m.inquiries, func(q inquiry) bool { return q.number == answer.number && q.node == from && q.boot == boot })
	if i < 0 || answer.boot != m.boot || m.inquiries[i].finding != unknown {
		return
	}
	m.released = true
	if answer.finding != vacant {
		m.inquiries[i].finding, m.inquiries[i].foundAt = answer.finding, m.at.Now
		m.marks.HitIf(answer.finding == here, marks.KeyElsewhere)
		return
	}
	vacancy := m.inquiries[i].origin
	m.vacancies = append(m.vacancies, vacancy)
	m.Unsure.Remove(vacancy.mark.Slot)
	m.inquiries = slices.DeleteFunc(m.inquiries, func(q inquiry) bool { return q.origin == vacancy })
}

// receiveInquiry answers the target of a slot that leaves this node. One that knows another configuration, or is yet to delete copies, is not answered, and asks again.
func (m *Machine) receiveInquiry(from wire.NodeID, boot uint64, question *inquiryMessage) {
	mark, _ := m.state.MarkOf(question.slot)
	target, _ := m.state.Shard(mark.Target)
	self, _ := m.state.Node(m.self)
	if question.boot != m.boot || self.Boot != m.boot || mark.Version != question.mark || !m.isMarked(mark, true) || target.Primary != from {
		return
	}
	answer := owedFinding{to: from, findingMessage: findingMessage{number: question.number, boot: boot, finding: m.find(question)}}
	if answer.finding != here {
		if m.disowns(question.slot) { // the target may have an old copy
			return
		}
		answer.position = m.lastRemoval(question.slot) // a key that comes back by a crash is not absent
	}
	if !m.give(&answer) && len(m.owed) < maxOwed {
		m.owed = append(m.owed, answer)
	}
}

// find looks for the key of a question. One that is past its time counts: whoever is sent back for it has it deleted.
func (m *Machine) find(question *inquiryMessage) finding {
	count := m.space.Count(question.slot)
	switch {
	case count == 0:
		return vacant
	case question.size == uint64(len(question.beginning)):
		if _, found := m.space.Peek(question.slot, []byte(question.beginning)); found {
			return here
		}
		return absent
	}
	for key := range m.space.Keys(question.slot, count) {
		if uint64(len(key)) == question.size && bytes.HasPrefix(key, []byte(question.beginning)) {
			return here
		}
	}
	return absent
}

// Departed reports whether the keys that have gone from a slot which leaves this node stay gone if the node crashes.
func (m *Machine) Departed(slot slotset.Slot) bool {
	return m.node.Logged().Durable >= m.lastRemoval(slot)
}

// lastRemoval returns up to where the disk must have the log, so that no key that has gone from a slot comes back.
func (m *Machine) lastRemoval(slot slotset.Slot) (position uint64) {
	for _, r := range m.removals {
		if r.slot == slot {
			position = r.position
		}
	}
	for _, t := range m.transfers {
		if t.mark.Slot == slot {
			position = max(position, t.deletion)
		}
	}
	return position
}

// give sends an answer if the disk has what it says: that keys are gone, and that the target makes them from now on.
func (m *Machine) give(answer *owedFinding) bool {
	if answer.finding != here && m.node.Logged().Durable < answer.position {
		return false
	}
	m.node.Send(answer.to, answer.append(nil))
	return true
}

// giveOwed sends the answers for which the disk was waited.
func (m *Machine) giveOwed() {
	m.owed = slices.DeleteFunc(m.owed, func(answer owedFinding) bool { return m.give(&answer) })
}
