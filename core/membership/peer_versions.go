package membership

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Before a node sends a stream message to a member with an older configuration, it pushes the
// update on the same stream. The change then arrives after one message delay instead of three (the
// message, the pull that its stamp causes, and the reply).

// peerVersions tracks which configuration each member is known to have.
type peerVersions struct {
	// members has an entry for each current member that has sent a message, sorted by node.
	members []peerVersion
	// newer is the newest stamp seen in this step and its sender, if it is newer than the node's
	// own.
	newer peerVersion
}

type peerVersion struct {
	node wire.NodeID
	// boot is the boot in which the member reported has.
	boot uint64
	// has is the newest stamp that the member has sent.
	has topology.Stamp
	// sent is the newest configuration that the member has or was sent.
	sent topology.Stamp
	// firstHeard and lastHeard are the times of the member's first and latest message.
	firstHeard, lastHeard time.Duration
}

// maxPushBytes is the size of the largest update that is pushed without a request.
const maxPushBytes = 16 << 10

func (s *peerVersions) find(node wire.NodeID) (int, bool) {
	return slices.BinarySearchFunc(s.members, node, func(m peerVersion, node wire.NodeID) int {
		return m.node.Compare(node)
	})
}

// recordStamp records the stamp on a member's message. If it is newer, the node pulls the
// configuration at the end of the step, unless it has arrived by then.
func (n *Node) recordStamp(from wire.NodeID, boot uint64, stamp topology.Stamp) {
	n.host.Heard(from, stamp)
	n.propagation.memberApplied(from, stamp)
	i, known := n.peerVersions.find(from)
	if !known {
		n.peerVersions.members = slices.Insert(n.peerVersions.members, i, peerVersion{node: from, firstHeard: n.at.Now})
		if n.voting.awaitsContact {
			n.voting.reviewAt = n.at.Now
		}
	}
	n.peerVersions.members[i].lastHeard = n.at.Now
	if m := &n.peerVersions.members[i]; boot > m.boot || (boot == m.boot && stamp.Newer(m.has)) {
		m.boot = boot
		m.has = stamp
		if stamp.Newer(m.sent) {
			m.sent = stamp
		}
	}
	if stamp.Newer(n.stamp) && stamp.Newer(n.peerVersions.newer.has) {
		n.peerVersions.newer = peerVersion{node: from, has: stamp}
	}
}

// HasHeard reports whether a member is this node, or has sent it a message since it started. The
// failure detector takes all members for alive at first, even those that died long ago, and it
// needs a whole round of probes to learn better.
func (n *Node) HasHeard(id wire.NodeID) bool {
	_, known := n.peerVersions.find(id)
	return known || id == n.self
}

// Outdated reports whether a member is known to have a newer configuration than this node.
func (n *Node) Outdated() bool {
	return slices.ContainsFunc(n.peerVersions.members, func(m peerVersion) bool { return m.has.Newer(n.stamp) })
}

// heard returns the times of a member's first and latest message, which are negative if there has
// been none. For this node they are its start and the present.
func (n *Node) heard(id wire.NodeID) (first, last time.Duration) {
	if id == n.self {
		return 0, n.at.Now
	}
	if i, known := n.peerVersions.find(id); known {
		return n.peerVersions.members[i].firstHeard, n.peerVersions.members[i].lastHeard
	}
	return -1, -1
}

// heardAfter reports whether a member's latest message came after that of another.
func (n *Node) heardAfter(id, other wire.NodeID) bool {
	_, last := n.heard(id)
	_, otherLast := n.heard(other)
	return last > otherLast
}

// pullNewer pulls the newest configuration seen in this step, if the node still lacks it.
func (n *Node) pullNewer() {
	newer := n.peerVersions.newer
	n.peerVersions.newer = peerVersion{}
	if newer.has.Newer(n.stamp) && n.pull.peer.IsZero() {
		n.pullFrom(newer.node, newer.has.Version)
	}
}

// hasApplied reports whether a member is known to have the current configuration or a newer one.
func (s *peerVersions) hasApplied(current topology.Stamp, member wire.NodeID) bool {
	i, known := s.find(member)
	return known && !current.Newer(s.members[i].has)
}

// pushUpdate sends a member the update that it lacks, if that is small. Voters are skipped because
// they get it through raft.
func (n *Node) pushUpdate(to wire.NodeID, s *busStream) {
	i, known := n.peerVersions.find(to)
	if !known || !n.stamp.Newer(n.peerVersions.members[i].sent) || n.join.attempt != nil {
		return
	}
	m := &n.peerVersions.members[i]
	has := m.sent
	m.sent = n.stamp
	if !n.updates.archive.Has(has) || slices.Contains(n.state.Voters(), to) {
		return
	}
	if update := n.updates.from(n.state, n.stamp, has); len(update) <= n.at.Scale.Of(maxPushBytes) {
		n.options.Marks.Hit(marks.ConfigurationSent)
		chunk := topology.CutChunk(n.stamp, update, 0, maxPushBytes)
		n.streams.send(s, n.Seal(wire.KindConfiguration, chunk.Append([]byte{configurationPart})))
	}
}

// prune drops the nodes that are no longer members.
func (s *peerVersions) prune(state *topology.State) {
	s.members = slices.DeleteFunc(s.members, func(m peerVersion) bool {
		_, member := state.Node(m.node)
		return !member
	})
}
