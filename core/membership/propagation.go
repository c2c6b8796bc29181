package membership

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// propagation delays the reply to a configuration change until the live members have applied it,
// because tools make a change on one node and rely on it at the next. No node contacts all the
// others. It splits the members, sorted by ID, into a few ranges, and the first member of each
// range does the same for the rest of its range:
//
//	applied here ──► request to the first of each range ──► applied there ──► … ──► answers ──► OK
//	                    └── timeout: the member is not waited for again until it has caught up
type propagation struct {
	// waits are in the order in which they began.
	waits []*propagationWait
	// late lists the members that have let a wait time out.
	late []lateMember
}

// propagationWait waits for some members to apply one version.
type propagationWait struct {
	version uint64
	end     time.Duration
	// missing lists the members that were asked and have not answered.
	missing []wire.NodeID
	// direct is set if each member was asked only for itself.
	direct bool
	// done holds the callbacks to run when all have answered or the wait has timed out.
	done []func()
}

// lateMember is a member that did not apply a version in time.
type lateMember struct {
	node    wire.NodeID
	version uint64
}

// memberRange is an inclusive range of node IDs.
type memberRange struct{ first, last wire.NodeID }

const (
	// propagationTimeout is the longest delay of a reply. A node with a working disk needs far
	// less.
	propagationTimeout = time.Second
	// maxDirect is the most members that a node asks directly.
	maxDirect = 8
	// propagationFanout is the number of ranges into which more members are split. This shares the
	// cost, because each member pulls the configuration from the node that asked it.
	propagationFanout = 3
)

// allMembers returns the range of all node IDs.
func allMembers() (all memberRange) {
	for i := range all.last {
		all.last[i] = 0xff
	}
	return all
}

// AfterPropagation calls done when the live members have applied the current configuration, or
// after one second.
func (n *Node) AfterPropagation(done func()) {
	if last := len(n.propagation.waits) - 1; last >= 0 && n.propagation.waits[last].version == n.state.Version &&
		n.propagation.waits[last].end == n.at.Now+propagationTimeout {
		n.propagation.waits[last].done = append(n.propagation.waits[last].done, done)
		return
	}
	n.propagate(allMembers(), propagationTimeout, done)
}

// propagate calls done when the live members of a range have applied the current configuration, or
// after the timeout.
func (n *Node) propagate(members memberRange, timeout time.Duration, done func()) {
	s := &propagationWait{version: n.state.Version, end: n.at.Now + timeout, done: []func(){done}}
	rest := n.propagation.membersToAwait(n.view(), n.stamp, &n.peerVersions, members)
	if len(rest) == 0 || !n.canSend {
		done()
		return
	}
	n.propagation.waits = append(n.propagation.waits, s)
	parts := propagationFanout
	if len(rest) <= maxDirect {
		parts = len(rest)
		s.direct = true
	}
	for ; parts > 0 && len(rest) > 0; parts-- {
		size := (len(rest) + parts - 1) / parts
		s.missing = append(s.missing, rest[0])
		n.requestPropagation(s, rest[:size], timeout*3/4)
		rest = rest[size:]
	}
}

// membersToAwait returns the sorted members of a range that are alive, are not late, and may lack
// the current configuration.
func (p *propagation) membersToAwait(view clusterView, current topology.Stamp, versions *peerVersions, members memberRange) (ids []wire.NodeID) {
	for _, id := range view.livePeers() {
		late := slices.ContainsFunc(p.late, func(l lateMember) bool { return l.node == id })
		if !late && !versions.hasApplied(current, id) && id.Compare(members.first) >= 0 &&
			id.Compare(members.last) <= 0 {
			ids = append(ids, id)
		}
	}
	return ids
}

// requestPropagation asks the first member of a range to apply the version and to propagate it to
// the rest. A single member is instead asked to assign a slot to its own shard. That request
// changes nothing, regardless of the slot's owner; every release understands it; and it is answered
// once the sender's version is applied.
func (n *Node) requestPropagation(s *propagationWait, part []wire.NodeID, timeout time.Duration) {
	first := part[0]
	answered := func(uint64, error) {
		s.missing = slices.DeleteFunc(s.missing, func(id wire.NodeID) bool { return id == first })
	}
	if len(part) == 1 {
		shard, _ := n.state.ShardOf(first)
		n.SendRequest(first, Assignment, SlotRequest{Target: shard.ID}.encode(n.state.Version), answered)
		return
	}
	body := wire.AppendUvarint(nil, s.version)
	body = append(append(body, first[:]...), part[len(part)-1][:]...)
	n.SendRequest(first, actionPropagate, wire.AppendUvarint(body, uint64(timeout/time.Millisecond)), answered)
}

// advance ends the waits that are complete or have timed out.
func (p *propagation) advance(now time.Duration) {
	for i := 0; i < len(p.waits); {
		s := p.waits[i]
		if len(s.missing) > 0 && now < s.end {
			i++
			continue
		}
		for _, id := range s.missing {
			p.late = append(p.late, lateMember{id, s.version})
		}
		p.waits = slices.Delete(p.waits, i, i+1)
		for _, done := range s.done {
			done()
		}
	}
}

// memberApplied handles the stamp on a member's message. The stamp counts as an answer, because a
// member that does not know this node yet sends none. A late member that has caught up is waited
// for again in future.
func (p *propagation) memberApplied(node wire.NodeID, stamp topology.Stamp) {
	for _, s := range p.waits {
		if s.direct && s.version <= stamp.Version {
			s.missing = slices.DeleteFunc(s.missing, func(id wire.NodeID) bool { return id == node })
		}
	}
	if len(p.late) > 0 {
		p.late = slices.DeleteFunc(p.late, func(l lateMember) bool {
			return l.node == node && l.version <= stamp.Version
		})
	}
}

// prune drops the nodes that are no longer members, so that they are neither waited for nor
// considered late if they rejoin.
func (p *propagation) prune(state *topology.State) {
	gone := func(id wire.NodeID) bool {
		_, member := state.Node(id)
		return !member
	}
	for _, s := range p.waits {
		s.missing = slices.DeleteFunc(s.missing, gone)
	}
	p.late = slices.DeleteFunc(p.late, func(l lateMember) bool { return gone(l.node) })
}

// deadline returns when the first wait times out.
func (p *propagation) deadline() time.Duration {
	deadline := step.Never
	for _, s := range p.waits {
		deadline = min(deadline, s.end)
	}
	return deadline
}

func (p *propagation) check() error {
	for _, s := range p.waits {
		if len(s.done) == 0 || len(s.missing) > maxDirect {
			return fmt.Errorf("membership: the wait for version %d has %d callbacks and %d missing members",
				s.version, len(s.done), len(s.missing))
		}
	}
	return nil
}
