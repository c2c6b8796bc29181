package gossip

import (
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
)

// suspicion is the timer that gives a suspect time to refute. The timeout shrinks with each
// independent confirmation (Lifeguard, section IV.B). A slow member suspects many others and gets
// no confirmations, so its suspects get the maximum timeout, long enough for their refutations to
// reach it. A member that is really dead is soon suspected by many.
type suspicion struct {
	slot     slot
	started  time.Duration
	due      time.Duration
	position int32 // index in the heap
	// accusers lists the members that raised or confirmed the suspicion. The first count entries
	// are distinct, except that removed members become none.
	accusers [maxConfirmations + 1]slot
	// count is the number of accusers. Invariant: 1 <= count <= K+1.
	count int32
}

// suspicions holds the running suspicions, at most one per member, in a heap ordered by due time.
type suspicions struct {
	all  []suspicion
	free []int32
	// heap holds indices into all. Invariant: it is a min-heap under less.
	heap []int32
	// timeouts[c] is the timeout of a suspicion with c confirmations. Its length is K+1.
	timeouts []time.Duration
	// graceUntil is the end of the grace period after a pause of this node, or 0. No suspicion
	// expires before it.
	graceUntil time.Duration
	graces     int // consecutive grace periods. Invariant: at most maxGraces.
}

// suspicionTimeouts computes the timeout for each number of confirmations C in a group of n:
//
//	max(Min, Max - (Max-Min)·log(C+1)/log(K+1))
//	Min = α·log10(n)·ProbeInterval,  Max = β·Min
//
// K is capped at n-2, because neither the suspect nor the first accuser can confirm. With K = 0 the
// timeout is Min. As in memberlist, log10(n) counts as at least 1: the papers assume large groups,
// and a group of three would otherwise declare a member dead after 2.4 periods.
func suspicionTimeouts(dst []time.Duration, c *Config, n int) []time.Duration {
	logarithm := max(scale(log2Fixed(uint64(max(n, 1))), 1<<fractionBits, log2Ten), 1<<fractionBits)
	least := scale(uint64(c.Alpha)*uint64(c.ProbeInterval), logarithm, 1<<fractionBits)
	confirmations := 0
	if c.LHASuspicion {
		confirmations = min(c.SuspicionConfirmations, max(n-2, 0))
	}
	dst = append(dst[:0], time.Duration(least))
	if confirmations == 0 {
		return dst
	}
	most := least * uint64(c.Beta)
	dst[0] = time.Duration(most)
	for confirmed := uint64(1); confirmed <= uint64(confirmations); confirmed++ {
		shrink := scale(most-least, log2Fixed(confirmed+1), log2Fixed(uint64(confirmations)+1))
		dst = append(dst, time.Duration(max(least, most-shrink)))
	}
	return dst
}

// suspicionTimeout returns the timeout of a suspicion with that many accusers. Dead members stay in
// the group but confirm nothing, so it is Min once every other member has accused the suspect.
func (m *Machine) suspicionTimeout(accusers int) time.Duration {
	timeouts := m.suspicions.timeouts
	if accusers >= len(m.members.living) { // which has the suspect, and lacks this node
		return timeouts[len(timeouts)-1]
	}
	return timeouts[accusers-1]
}

// startSuspicion starts the timer for a member that has just become Suspect.
func (m *Machine) startSuspicion(s, accuser slot) {
	m.marks.Hit(marks.SuspicionStarted)
	p := &m.suspicions
	var i int32
	if last := len(p.free) - 1; last >= 0 {
		i = p.free[last]
		p.free = p.free[:last]
	} else {
		i = int32(len(p.all))
		p.all = append(p.all, suspicion{})
	}
	p.all[i] = suspicion{
		slot: s, started: m.now, due: m.now + m.suspicionTimeout(1), position: int32(len(p.heap)), count: 1,
	}
	p.all[i].accusers[0] = accuser
	p.heap = append(p.heap, i)
	p.up(len(p.heap) - 1)
	m.members.slots[s].suspicion = i
}

// confirm counts an independent confirmation of a running suspicion. The first K are gossiped, so
// that the timeout shrinks on all members. Later and repeated ones are ignored.
func (m *Machine) confirm(s, accuser slot) {
	member := &m.members.slots[s]
	suspected := &m.suspicions.all[member.suspicion]
	if int(suspected.count) >= len(m.suspicions.timeouts) {
		return
	}
	for _, known := range suspected.accusers[:suspected.count] {
		if known == accuser {
			return
		}
	}
	m.marks.Hit(marks.SuspicionConfirmed)
	suspected.accusers[suspected.count] = accuser
	suspected.count++
	suspected.due = suspected.started + m.suspicionTimeout(int(suspected.count))
	m.suspicions.fix(int(suspected.position))
	member.accuser = accuser
	m.spread(s)
}

// endSuspicion cancels a member's suspicion, if it has one.
func (m *Machine) endSuspicion(s slot) {
	i := m.members.slots[s].suspicion
	if i == none {
		return
	}
	m.members.slots[s].suspicion = none
	p := &m.suspicions
	position, last := int(p.all[i].position), len(p.heap)-1
	p.swap(position, last)
	p.heap = p.heap[:last]
	if position < last {
		p.fix(position)
	}
	p.free = append(p.free, i)
}

// maxGraces is the number of consecutive pauses that get a grace period.
const maxGraces = 3

// expireSuspicions declares dead the suspects whose timeout has passed. If this node was paused,
// refutations may be waiting unread, so it first grants a short grace period, and another if it is
// paused again. It grants at most maxGraces in a row, because a node that is always late must still
// detect failures.
func (m *Machine) expireSuspicions(deadline time.Duration) {
	p := &m.suspicions
	if p.graceUntil > 0 {
		if m.now < p.graceUntil {
			return
		}
		// The machine's deadline may be far in the past.
		deadline = max(deadline, p.graceUntil)
		p.graceUntil = 0
	}
	switch late := m.config.ForgivePauses && m.now-deadline > m.config.ProbeTimeout; {
	case late && p.graces < maxGraces:
		m.startGrace()
		return
	default:
		p.graces = 0
	}
	for p.next() <= m.now {
		m.marks.Hit(marks.SuspicionExpired)
		s := m.suspicions.all[m.suspicions.heap[0]].slot
		m.adopt(claim{slot: s, health: Dead, incarnation: m.members.slots[s].incarnation, by: self}, false)
	}
}

// startGrace keeps all suspicions from expiring for one ProbeTimeout.
func (m *Machine) startGrace() {
	m.marks.Hit(marks.PauseForgiven)
	m.suspicions.graces++
	m.suspicions.graceUntil = m.now + m.config.ProbeTimeout
}

// Suspects reports whether any member is suspected.
func (m *Machine) Suspects() bool { return len(m.suspicions.heap) > 0 }

// AllAlive reports whether every other member is Alive.
func (m *Machine) AllAlive() bool { return !m.Suspects() && len(m.members.absent) == 0 }

// Woken reports to the machine that the node woke at now when it had asked to wake at wanted. The
// machine's own deadlines can be seconds apart, so without Woken it would miss a pause that falls
// between two of them.
func (m *Machine) Woken(now, wanted time.Duration) {
	timeout := m.config.ProbeTimeout
	if m.config.ForgivePauses && now-wanted > timeout && now-m.NextDeadline() <= timeout &&
		m.suspicions.graces < maxGraces {
		m.beginCall(now)
		m.startGrace()
	}
}

// next returns when the next suspicion is due.
func (p *suspicions) next() time.Duration {
	if len(p.heap) == 0 {
		return never
	}
	return max(p.all[p.heap[0]].due, p.graceUntil)
}

// less orders suspicions by due time and then by slot, so that the order depends only on the heap's
// contents.
func (p *suspicions) less(i, j int) bool {
	a, b := &p.all[p.heap[i]], &p.all[p.heap[j]]
	return a.due < b.due || (a.due == b.due && a.slot < b.slot)
}

func (p *suspicions) swap(i, j int) {
	p.heap[i], p.heap[j] = p.heap[j], p.heap[i]
	p.all[p.heap[i]].position = int32(i)
	p.all[p.heap[j]].position = int32(j)
}

// fix restores the heap order after the due time of entry i has changed.
func (p *suspicions) fix(i int) {
	p.down(i)
	p.up(i)
}

func (p *suspicions) up(i int) {
	for parent := (i - 1) / 2; i > 0 && p.less(i, parent); parent = (i - 1) / 2 {
		p.swap(i, parent)
		i = parent
	}
}

func (p *suspicions) down(i int) {
	for {
		least := i
		for child := 2*i + 1; child <= 2*i+2 && child < len(p.heap); child++ {
			if p.less(child, least) {
				least = child
			}
		}
		if least == i {
			return
		}
		p.swap(i, least)
		i = least
	}
}
