package replication

import (
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// replica is what a node that is not the primary knows of its primary. It begins anew with each epoch.
type replica struct {
	// stamp is that of the latest message that it has answered, or will. Owes says that an answer is due.
	stamp time.Duration
	owes  bool
	// unwritten says that the answer has to wait for the next Step, which will know whether the disk has taken the latest entries.
	unwritten bool
	// aligned says that the log has been found to agree with the primary's, up to the number agreed.
	aligned bool
	agreed  uint64
	// copy names the copy of all data that it has got or is getting in this epoch, 0 for none, pages counts its pages so far. The primary knows of those up to told.
	copy, pages, told uint64
	// syncWanted is up to where the primary wants to know that the disk has the log, 0 if it was told.
	syncWanted uint64
	// covered names the full sync for which the primary has said that it has the replica's data.
	covered uint64
	// quiet counts the beats since the last beacon. The next beat is at beatAt.
	quiet  int
	beatAt time.Duration
	// yielded says that the primary has given up its place, and returned all promises. With lost its copy is void.
	yielded, lost bool
	// proposing says that it has proposed itself, and the outcome is open.
	proposing bool
}

// heed takes a message of the primary.
func (m *Machine) heed(boot uint64, message *message) {
	r := &m.replica
	if r.proposing {
		return // R6: who is about to take over answers the old primary no more. Once the outcome is known, or will not be, it may
	}
	if message.kind == messageYield {
		m.yielded(boot, message)
		return
	}
	if serving, _ := m.shard.CopyOf(m.shard.Primary); serving.Boot != boot {
		r.owes = r.owes || boot > serving.Boot // a restarted primary asks where the log ends
		return
	}
	if message.kind == messageSync {
		r.syncWanted, r.covered = message.synced, max(r.covered, message.copy)
		return
	}
	if message.kind == messageBeacon && message.stamp == noAnswer {
		m.learn(min(message.committed, r.agreed))
		return
	}
	r.stamp, r.owes, r.quiet, r.yielded = max(r.stamp, message.stamp), true, 0, false
	m.promised, m.announced, m.announcedAt = m.now, message.committed, m.now
	switch message.kind {
	case messageEntries:
		m.take(message)
	case messagePage:
		m.load(message)
	}
	if r.aligned {
		m.learn(min(message.committed, r.agreed))
	}
}

// take adds the entries of a message to the log. They are not applied before they are committed, so a tail that the primary does not have is cut off and
// nothing else. (R1, R4)
func (m *Machine) take(message *message) {
	r := &m.replica
	if message.copy != r.copy || message.pages != r.pages {
		return // there is a page between them and what it has
	}
	matched, at := m.log.has(message.after), message.after
	// The error was found when the message was read.
	_ = eachEntry(message.after, message.data, func(e Entry) {
		switch {
		case m.log.has(e.Position):
			matched = true
		case !matched:
			return // there is a gap, or the histories differ here
		case at.Number < m.log.last().Number && !m.cut(at):
			matched = false
			return
		default:
			after := m.log.last()
			m.node.Keep(after, m.log.append(e))
		}
		at = e.Position
	})
	if !matched {
		return
	}
	r.aligned, r.agreed = true, max(r.agreed, at.Number)
	if m.void { // what is copied is no one's data yet, so it need not wait
		m.apply(at.Number)
	}
}

// cut takes off the log what is behind a position. That fails if the data have it: only a former primary's do, which must be copied anew.
func (m *Machine) cut(after Position) bool {
	if after.Number < m.applied.Number {
		return false
	}
	m.log.cut(after.Number)
	m.durable = min(m.durable, after.Number)
	if m.written != NoDisk {
		m.written = min(m.written, after.Number)
	}
	return true
}

// load takes a page of a copy. The first one makes void what the node had.
func (m *Machine) load(message *message) {
	r := &m.replica
	first := message.pages == 0
	switch {
	case first && r.copy < message.copy && !m.inSync():
		if !m.mayDiscard(message.copy) {
			return // the primary resends the page
		}
		m.forget()
		m.applied = message.after
		m.log.reset(message.after)
		r.copy, r.pages, r.told, r.aligned, r.agreed = message.copy, 0, 0, true, message.after.Number
	case r.copy != message.copy || r.pages != message.pages || m.log.last() != message.after:
		return
	}
	m.node.Load(Page{After: message.after, Data: message.data, First: first, Last: message.last})
	r.pages++
	if message.last {
		m.void = false
	}
}

// inSync reports whether the configuration that this node knows counts on its data.
func (m *Machine) inSync() bool {
	_, ok := m.shard.CopyOf(m.start.Self)
	return ok
}

// learn notes what is committed, and applies it. (R4)
func (m *Machine) learn(committed uint64) {
	if committed <= m.committed || m.void {
		return
	}
	m.committed = committed
	m.apply(committed)
	m.trim()
}

// apply applies the entries up to a number.
func (m *Machine) apply(number uint64) {
	for i := m.log.behind(m.applied.Number); i < len(m.log.entries) && m.log.entries[i].Number <= number; i++ {
		m.node.Apply(m.log.entries[i].Entry)
		m.applied = m.log.entries[i].Position
	}
}

// watch answers the primary, and looks at each beat whether there is one.
func (m *Machine) watch() {
	r := &m.replica
	if r.owes && !m.silenced {
		waited := r.unwritten
		if r.unwritten = m.written < r.agreed; !r.unwritten || waited { // a steady stream of entries does not hold up the answer for ever
			r.owes = r.unwritten
			m.answer()
		}
	}
	if m.now < r.beatAt {
		return
	}
	r.beatAt = m.now + m.options.beat()
	r.quiet++
	// R5: the grace is longer than the lease, so a primary that only this node cannot hear has put it out of the set by now.
	patient := m.passive || r.quiet < m.options.quietBeats()+m.patience || m.now < m.promised+m.options.Grace
	if !r.proposing && m.complete() && (r.yielded || !patient) {
		m.takeOver()
	}
}

func (m *Machine) answer() {
	r := &m.replica
	m.spoke = true
	if !m.congested {
		r.told = r.pages
	}
	answer := message{
		kind: messageState, stamp: r.stamp, since: m.start.Since, moves: m.moves, aligned: r.aligned, copy: r.copy, pages: r.told, agreed: r.agreed, kept: min(m.kept(r.agreed), m.written),
	}
	if !m.void {
		answer.applied, answer.end = m.applied, m.log.last()
	}
	m.send(m.shard.Primary, &answer)
}

// yielded follows a primary that gives up its place. It has returned the promises that this node has made up to then, so there is no grace to wait for.
func (m *Machine) yielded(boot uint64, message *message) {
	r := &m.replica
	serving, _ := m.shard.CopyOf(m.shard.Primary)
	if boot < serving.Boot || boot == serving.Boot && message.stamp < r.stamp {
		return // it has promised something since
	}
	if !m.complete() {
		r.owes = true // the primary compares the logs of all members
		if !m.inSync() {
			m.risk() // this one may be the longest
		}
		return
	}
	m.promised, r.yielded, r.lost, r.beatAt = longAgo, true, message.since > serving.Boot, m.now
}

// takeOver proposes this node as the primary. The old one stays in the set only if the rest is too small: then it is not served by it, but what it has still
// counts, so nothing can be committed without it. (R2, R6)
func (m *Machine) takeOver() {
	r := &m.replica
	var rest []topology.Copy
	all := m.copies()
	for i := range all {
		if all[i].Node == m.start.Self {
			all[i] = m.self()
		}
		if all[i].Node != m.shard.Primary {
			rest = append(rest, all[i])
		}
	}
	if r.lost || !r.yielded && len(rest) >= m.options.Minimum {
		all = rest
	}
	r.quiet, r.proposing = 0, true
	m.risk()
	asked := m.propose(m.self(), all, false, func(decided bool) {
		r.proposing = false
		if !decided {
			r.quiet = m.options.quietBeats() + m.patience - 2 // it asks again soon, unless the primary is heard, for which there is one whole beat
		}
	})
	if !asked {
		r.proposing = false
	}
}
