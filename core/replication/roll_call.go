package replication

import (
	"math/bits"
	"slices"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Silence does not say whose fault it is. If the member with the bad network card went on without
// the other, its death would stop the shard. A member that misses a peer therefore holds a roll
// call: at each beat it sends a few datagrams to that peer and to the voters, which answer at once.
// It blames the peer, and may then take over or remove its last replica, in three cases:
//
//   - A majority of the voters has answered many calls that the peer has not. A fault of the
//     caller's own machine would have lost both alike. A dead peer is blamed so before its lease ends.
//   - The majority has answered every call for flawlessBeats, so only the peer's stream fails.
//   - The silence has lasted for doubtBeats, in which a healthy peer would have acted first.
//
// Safety does not depend on any of this.

const (
	callsPerBeat = 6
	// decisiveCalls is how many calls in a row must favour a voter over the peer. By chance, that
	// happens once in a million times.
	decisiveCalls = 20
	flawlessBeats = 3 * beats
	doubtBeats    = 10 * beats
)

// rollCall records who has answered the latest calls.
type rollCall struct {
	// last is the number of the latest call, and count the number of calls during this silence.
	last, count uint64
	called      []attendance
}

// attendance is the record of one node.
type attendance struct {
	id   wire.NodeID
	boot uint64
	// answered has a bit for each call, the latest in the lowest.
	answered uint64
	// flawed is set once a call has had no answer within two beats.
	flawed bool
}

// of returns a node's record, or nil if it was not called.
func (c *rollCall) of(id wire.NodeID) *attendance {
	if i := slices.IndexFunc(c.called, func(a attendance) bool { return a.id == id }); i >= 0 {
		return &c.called[i]
	}
	return nil
}

// end forgets the answers, because no peer is missed.
func (c *rollCall) end() { *c = rollCall{last: c.last} }

// lead returns how many calls this node has answered and a peer has not, since the reverse last
// happened.
func (a *attendance) lead(peer uint64) int {
	pending := bits.TrailingZeros64(a.answered)
	won, lost := (a.answered&^peer)>>pending, (peer&^a.answered)>>pending
	sinceLoss := uint64(1)<<bits.TrailingZeros64(lost) - 1
	return bits.OnesCount64(won & sinceLoss)
}

func (m *Machine) holdsRollCalls() bool {
	return m.start.Call != nil && m.config.Format() >= topology.Format8
}

// callRoll sends the calls of one beat.
func (m *Machine) callRoll() {
	c := &m.roll
	// The members come first, so that a queue which overflows does not make them look absent.
	for _, id := range slices.Concat(m.shard.InSync, m.config.Voters()) {
		if id != m.start.Self && c.of(id) == nil {
			c.called = append(c.called, attendance{id: id})
		}
	}
	const due = (1<<callsPerBeat - 1) << callsPerBeat // the calls of two beats ago
	for i := range c.called {
		a := &c.called[i]
		a.flawed = a.flawed || (c.count >= 2*callsPerBeat && a.answered&due != due)
		a.answered <<= callsPerBeat
	}
	for range callsPerBeat {
		c.last++
		c.count++
		for _, a := range c.called {
			m.start.Call(a.id, c.last)
		}
	}
}

// CallAnswered records that a boot of a node has answered Start.Call.
func (m *Machine) CallAnswered(from wire.NodeID, boot, number uint64) {
	c := &m.roll
	if a, age := c.of(from), c.last-number; a != nil && age < c.count {
		a.answered |= 1 << age
		a.boot = max(a.boot, boot)
	}
}

// IgnoresCalls reports whether this node must not answer a member's calls, because it is a primary
// that wants to be replaced.
func (m *Machine) IgnoresCalls(from wire.NodeID) bool {
	p := m.primary
	return p != nil && p.follower(from) != nil && (p.yielded || p.aside.admitsFault())
}

// blames reports whether an in-sync member's silence of that many beats is no fault of this node.
func (m *Machine) blames(peer wire.NodeID, silence int) bool {
	if !m.holdsRollCalls() || silence >= doubtBeats {
		return true
	}
	var present uint64
	// The answers of a later boot only show that the member has crashed.
	listed, _ := m.shard.InSyncReplica(peer)
	if a := m.roll.of(peer); a != nil && a.boot <= listed.Boot {
		present = a.answered
	}
	isLong := silence >= flawlessBeats && m.roll.count >= 2*beats*callsPerBeat
	return m.config.HasQuorum(func(id wire.NodeID) bool {
		a := m.roll.of(id)
		if a == nil {
			return id == m.start.Self
		}
		return a.lead(present) >= decisiveCalls || (isLong && !a.flawed)
	})
}

// callReplicas holds a primary's roll call while a replica has not answered a beacon.
func (m *Machine) callReplicas() {
	misses, doubts := false, false
	for _, f := range m.primary.others {
		if _, inSync := m.shard.InSyncReplica(f.id); inSync && f.missed > 1 && m.primary.owned {
			misses = true
			doubts = doubts || (!m.hasSubstitute(f) && !m.blames(f.id, f.missed))
		}
	}
	switch {
	case doubts:
		m.callRoll()
	case !misses:
		m.roll.end()
	}
}

// callPrimary holds a replica's roll call while it gets no beacon.
func (m *Machine) callPrimary() {
	switch {
	case m.replica.unheard <= 2 || !m.complete(): // the beats of two nodes are not aligned
		m.roll.end()
	case !m.blamesPrimary():
		m.callRoll()
	}
}

// blamesPrimary gives the primary the same head start as the grace period does. (R5)
func (m *Machine) blamesPrimary() bool {
	const headStart = 3
	return m.blames(m.shard.Primary, m.replica.unheard-headStart)
}
