package membership

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// spreading keeps the answers to those who have changed the configuration until the members that are alive have it in force: tools ask
// one node for a change and count on it at the next. No node tells all the others. The members, sorted by id, are cut into a few
// parts, and the first of each part sees to the rest of it:
//
//	in force here ──► asks the first of each part ──► in force there ──► asks on ──► answers ──► OK
//	                        └── silent to the end: nobody waits for it any more, until it is heard to have what it was asked for
type spreading struct {
	// spreads are under way, in the order in which they began.
	spreads []*spread
	// late are members that have kept an answer waiting to its end.
	late []lateMember
}

// spread is one version on its way to some members.
type spread struct {
	version uint64
	end     time.Duration
	// missing are those who were asked and have not answered. Singly says that each was asked for itself alone.
	missing []wire.NodeID
	singly  bool
	// done are told of the end, whether all have answered or not.
	done []func()
}

// lateMember is one that did not have a version in time.
type lateMember struct {
	node    wire.NodeID
	version uint64
}

// memberRange is the members whose ids are between two, both included.
type memberRange struct{ first, last wire.NodeID }

const (
	// spreadPatience is how long an answer is kept: many times what a node takes that can persist.
	spreadPatience = time.Second
	// spreadSingly is how many members are asked each for itself. More of them are cut into spreadParts parts, so that what it costs to
	// tell them is shared: whoever is asked pulls what it lacks from the one who asks.
	spreadSingly = 8
	spreadParts  = 3
)

// everybody is the range of all members.
func everybody() (all memberRange) {
	for i := range all.last {
		all.last[i] = 0xff
	}
	return all
}

// OnceSpread has something done when the live members have the configuration that is in force here.
func (n *Node) OnceSpread(done func()) {
	if last := len(n.spreads) - 1; last >= 0 && n.spreads[last].version == n.state.Version && n.spreads[last].end == n.at.Now+spreadPatience {
		n.spreads[last].done = append(n.spreads[last].done, done)
		return
	}
	n.spreadTo(everybody(), spreadPatience, done)
}

// spreadTo sees to it that members have the configuration in force.
func (n *Node) spreadTo(members memberRange, patience time.Duration, done func()) {
	s := &spread{version: n.state.Version, end: n.at.Now + patience, done: []func(){done}}
	rest := n.awaited(members)
	if len(rest) == 0 || !n.maySpeak {
		done()
		return
	}
	n.spreads = append(n.spreads, s)
	parts := spreadParts
	if len(rest) <= spreadSingly {
		parts, s.singly = len(rest), true
	}
	for ; parts > 0 && len(rest) > 0; parts-- {
		size := (len(rest) + parts - 1) / parts
		s.missing = append(s.missing, rest[0])
		n.askToSpread(s, rest[:size], patience*3/4)
		rest = rest[size:]
	}
}

// awaited lists the members of a range whom it makes sense to wait for, sorted.
func (n *Node) awaited(members memberRange) (awaited []wire.NodeID) {
	nodes := n.state.Nodes()
	for i := range nodes {
		id := nodes[i].ID
		late := slices.ContainsFunc(n.late, func(l lateMember) bool { return l.node == id })
		if id != n.self && !late && !n.hasInForce(id) && id.Compare(members.first) >= 0 && id.Compare(members.last) <= 0 && n.Health(id) == topology.Alive {
			awaited = append(awaited, id)
		}
	}
	return awaited
}

// askToSpread asks the first of some members to have the version, and to see to the others. A member alone is asked to give a slot to
// its own shard: that changes nothing, whoever owns it, every release understands it, and it is answered when the version that it was
// asked under is in force.
func (n *Node) askToSpread(s *spread, part []wire.NodeID, patience time.Duration) {
	first := part[0]
	answered := func(uint64, error) {
		s.missing = slices.DeleteFunc(s.missing, func(id wire.NodeID) bool { return id == first })
	}
	if len(part) == 1 {
		shard, _ := n.state.ShardOf(first)
		n.SendRequest(first, Assignment, n.appendRequest(SlotRequest{Target: shard.ID}), answered)
		return
	}
	body := wire.AppendUvarint(nil, s.version)
	body = append(append(body, first[:]...), part[len(part)-1][:]...)
	n.SendRequest(first, passingOn, wire.AppendUvarint(body, uint64(patience/time.Millisecond)), answered)
}

// advanceSpreading ends the spreads whose members have answered, or whose time is over.
func (n *Node) advanceSpreading() {
	for i := 0; i < len(n.spreads); {
		s := n.spreads[i]
		if len(s.missing) > 0 && n.at.Now < s.end {
			i++
			continue
		}
		for _, id := range s.missing {
			n.late = append(n.late, lateMember{id, s.version})
		}
		n.spreads = slices.Delete(n.spreads, i, i+1)
		for _, done := range s.done {
			done()
		}
	}
}

// hasVersion notes what a member has in force: nobody waits for its answer any more, which may be lost, as one that does not know this node yet
// gives none. If it was late, it is waited for again.
func (n *Node) hasVersion(node wire.NodeID, stamp topology.Stamp) {
	for _, s := range n.spreads {
		if s.singly && s.version <= stamp.Version {
			s.missing = slices.DeleteFunc(s.missing, func(id wire.NodeID) bool { return id == node })
		}
	}
	if len(n.late) > 0 {
		n.late = slices.DeleteFunc(n.late, func(l lateMember) bool { return l.node == node && l.version <= stamp.Version })
	}
}

// forgetAwaited forgets those who are no members any more: nobody waits for them, and if they come back they are not late.
func (n *Node) forgetAwaited() {
	gone := func(id wire.NodeID) bool {
		_, member := n.state.Node(id)
		return !member
	}
	for _, s := range n.spreads {
		s.missing = slices.DeleteFunc(s.missing, gone)
	}
	n.late = slices.DeleteFunc(n.late, func(l lateMember) bool { return gone(l.node) })
}

// spreadDeadline returns when the first answer has been kept long enough.
func (n *Node) spreadDeadline() time.Duration {
	deadline := step.Never
	for _, s := range n.spreads {
		deadline = min(deadline, s.end)
	}
	return deadline
}

func (n *Node) checkSpreading() error {
	for _, s := range n.spreads {
		if len(s.done) == 0 || len(s.missing) > spreadSingly {
			return fmt.Errorf("membership: version %d is spread for %d, and %d are missing", s.version, len(s.done), len(s.missing))
		}
	}
	return nil
}
