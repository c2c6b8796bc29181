package membership

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Every message between nodes carries the stamp of its sender's configuration. A node that sees a
// newer stamp than its own pulls the update from the sender, one part at a time:
//
//	node, version 7                     peer, version 9
//	     ◄─── any message: I have 9 ────┤
//	     ├─── have 7, want 9 from 0 ───►│   the delta from 7 to 9 if the peer still has 7,
//	     ◄─── part 0 of 3 ──────────────┤   otherwise all of 9
//	     ├─── … from 256 KiB ──────────►│
//	     ◄─── part 1 of 3 ──────────────┤
//	     append a record, then apply
//
// A configuration of the node's own cluster is applied without waiting for the disk, because the
// voters that committed it have it durably. A node that restarts without it serves no keys until it
// has a newer one (see BootRegistered). A configuration of another cluster is made durable first,
// so that a restart cannot return the node to a cluster that it has left.
//
//	request  1, the stamp that the node has, the stamp that it wants, offset (uvarint)
//	part     2, a chunk (see topology.Chunk)
//	notice   3: carries only the envelope's stamp, for a forgotten or unreachable node
const (
	configurationRequest byte = iota + 1
	configurationPart
	configurationNotice
)

const (
	// partBytes is the most bytes of an update that one message carries.
	partBytes = 256 << 10
	_         = uint(wire.MaxFrame - wire.Overhead - 1 - topology.MaxChunkOverhead - partBytes)
	// pullTimeout is how long the node waits for a part. After that it pulls from the next peer
	// that shows a newer stamp.
	pullTimeout = time.Second
	// archiveSize is how many configurations a node keeps as bases for deltas.
	archiveSize = 32
)

// dissemination is the state for pulling configurations from peers and serving their pulls.
type dissemination struct {
	// stamp is the stamp of the current configuration.
	stamp   topology.Stamp
	archive *topology.Archive
	// pulling is the peer that the node is pulling from, or zero.
	pulling wire.NodeID
	// pullEnd is when the node stops waiting for the next part.
	pullEnd time.Duration
	// assembly holds the parts received so far.
	assembly topology.Assembly
	// adopting is a configuration that will be applied once the record at adoptAt is durable, or
	// nil. It belongs to another cluster, or to another generation of this one.
	adopting *topology.State
	adoptAt  uint64
	// founding is set if that configuration is a new cluster with only this node.
	founding bool
	// foundingAs is the node's ID in that cluster.
	foundingAs wire.NodeID
	// retired holds the raft IDs that the node had in clusters that it has left.
	retired []retiredID
	// cachedUpdate is the update that was requested last. It leads from cachedFrom to cachedTo.
	cachedUpdate         []byte
	cachedTo, cachedFrom topology.Stamp
}

// pullFrom starts to pull from a peer, unless a pull is in progress or a configuration of at least
// that version is already waiting for the log.
func (n *Node) pullFrom(peer wire.NodeID, version uint64) {
	newest := n.newest()
	if peer.IsZero() || peer == n.self || !n.pulling.IsZero() || newest != n.state && newest.Version >= version {
		return
	}
	n.options.Marks.Hit(marks.ConfigurationPulled)
	n.pulling, n.assembly = peer, topology.Assembly{}
	n.requestPart()
}

// pullFromHost pulls the full configuration of the cluster that the node has just joined.
func (n *Node) pullFromHost() {
	if n.pulling.IsZero() {
		n.pulling, n.assembly = n.attempt.host, topology.Assembly{}
		n.requestPart()
	}
}

// updateBase returns the configuration that a delta can start from. A joining node has none.
func (n *Node) updateBase() (*topology.State, topology.Stamp) {
	if n.attempt != nil {
		return nil, topology.Stamp{}
	}
	newest := n.newest()
	return newest, newest.Stamp()
}

// requestPart requests the next part of the update.
func (n *Node) requestPart() {
	n.pullEnd = n.at.Now + pullTimeout
	if n.options.Points.Take(points.ImpatientPull) {
		n.pullEnd = n.at.Now + pullTimeout/200
	}
	want, offset, _ := n.assembly.Want()
	_, has := n.updateBase()
	request := has.Append([]byte{configurationRequest})
	request = wire.AppendUvarint(want.Append(request), uint64(offset))
	n.Send(n.pulling, wire.KindConfiguration, request)
}

// endPull ends the pull and discards its parts.
func (n *Node) endPull() {
	n.pulling, n.pullEnd, n.assembly = wire.NodeID{}, step.Never, topology.Assembly{}
}

// receiveConfiguration handles a request, part or notice. The error is a *wire.Error.
func (n *Node) receiveConfiguration(from wire.NodeID, payload []byte) error {
	reader := wire.NewReader(payload)
	switch reader.Uint8() {
	case configurationNotice:
		return reader.Finish()
	case configurationRequest:
		has, want, offset := reader.Stamp(), reader.Stamp(), reader.Uvarint()
		if err := reader.Finish(); err != nil {
			return err
		}
		n.sendPart(from, has, want, offset)
		return nil
	case configurationPart:
		chunk, err := topology.DecodeChunk(reader.Bytes(reader.Len()))
		if err != nil {
			return err
		}
		return n.receivePart(from, chunk)
	}
	reader.Fail(wire.BadVersion)
	return reader.Err()
}

// sendPart sends one part of the update from a peer's configuration to the current one. If the peer
// wants the rest of an update that is outdated by now, it gets the first part of the new one.
func (n *Node) sendPart(to wire.NodeID, has, want topology.Stamp, offset uint64) {
	if !n.stamp.Newer(has) {
		return
	}
	update := n.updateFrom(has)
	if want != n.stamp || offset >= uint64(len(update)) {
		offset = 0
	}
	if i, known := n.peerVersions.find(to); known {
		n.peerVersions.members[i].sent = n.stamp
	}
	chunk := topology.CutChunk(n.stamp, update, int(offset), partBytes)
	n.Send(to, wire.KindConfiguration, chunk.Append([]byte{configurationPart}))
}

// updateFrom returns the update from the given configuration to the current one.
func (n *Node) updateFrom(has topology.Stamp) []byte {
	if n.cachedUpdate == nil || n.cachedTo != n.stamp || n.cachedFrom != has {
		n.cachedUpdate, n.cachedTo, n.cachedFrom = n.archive.AppendUpdate(nil, has, n.state), n.stamp, has
	}
	return n.cachedUpdate
}

// receivePart adds a part to the pull in progress. An unrequested part is ignored because it may be
// late, unless it is a complete update.
func (n *Node) receivePart(from wire.NodeID, chunk topology.Chunk) error {
	if from != n.pulling {
		if n.attempt != nil || len(chunk.Data) < chunk.Total {
			return nil
		}
		return n.receiveUpdate(slices.Clone(chunk.Data))
	}
	update, whole := n.assembly.Add(chunk)
	if !whole {
		n.requestPart()
		return nil
	}
	n.endPull()
	return n.receiveUpdate(update)
}

// receiveUpdate adopts the configuration that an update produces, if it is newer.
func (n *Node) receiveUpdate(update []byte) error {
	base, _ := n.updateBase()
	state, err := topology.ReadUpdate(base, update)
	if errors.Is(err, topology.ErrWrongBase) {
		return nil // the node's configuration has changed since the request
	}
	if err != nil {
		return err
	}
	switch {
	case base != nil && (state.Cluster != base.Cluster || !newer(state, base)):
	case base == nil && state.Cluster != n.attempt.cluster:
	default:
		n.adoptFromPeer(state)
	}
	return nil
}

// adoptFromPeer adopts a configuration received from a peer. If that configuration no longer
// contains this node, the node becomes a single-node cluster instead.
func (n *Node) adoptFromPeer(state *topology.State) {
	if n.attempt != nil {
		n.attempt.ended = true
	}
	if _, member := state.Node(n.self); member {
		n.adopt(state)
	} else {
		n.becomeSolo()
	}
}

// adopt appends a configuration to the log and applies it: at once if it belongs to the same raft
// group, and otherwise when it is durable. If the log has failed, the configuration is applied
// anyway, and the node learns it again after a restart.
func (n *Node) adopt(state *topology.State) {
	n.adopting = state
	if n.logError == nil {
		n.adoptAt = n.WriteRecord()
	}
	if n.logError != nil || !n.founding && sameGroup(state, n.state) {
		n.finishAdoption()
	}
}

// sameGroup reports whether the same raft group committed both configurations.
func sameGroup(a, b *topology.State) bool {
	return a.Cluster == b.Cluster && a.Generation == b.Generation
}

// adoptIfDurable applies the adopted configuration if it is durable or the log has failed.
func (n *Node) adoptIfDurable() {
	if n.adopting != nil && (n.adoptAt <= n.persisted || n.logError != nil) {
		n.finishAdoption()
	}
}

// finishAdoption applies the adopted configuration.
func (n *Node) finishAdoption() {
	state := n.adopting
	n.adopting, n.conflict.fence = nil, n.fenceIn(state)
	switch {
	case n.founding:
		n.foundCluster(state)
	case !sameGroup(state, n.state):
		n.enterGroup(state)
		n.install(state)
		if n.attempt != nil {
			n.joinedCluster()
		}
		n.host.ServingChanged()
	default:
		n.install(state)
	}
}

// foundCluster makes the node the only member of a new cluster.
func (n *Node) foundCluster(state *topology.State) {
	newID := n.self != n.foundingAs
	n.founding, n.self = false, n.foundingAs
	if n.attempt != nil && n.attempt.ended {
		n.attempt = nil
	}
	n.foundGroup(state)
	n.install(state)
	if newID {
		n.startGossip()
	}
	n.endReset(nil)
}

// advancePull abandons a pull that has timed out.
func (n *Node) advancePull() {
	if n.at.Now >= n.pullEnd {
		n.options.Marks.Hit(marks.PullTimedOut)
		n.endPull()
	}
}

func (n *Node) checkDissemination() error {
	switch {
	case n.stamp != n.state.Stamp():
		return fmt.Errorf("membership: the cached stamp is %v, but the configuration has %v", n.stamp, n.state.Stamp())
	case n.pulling.IsZero() != (n.pullEnd == step.Never):
		return fmt.Errorf("membership: the pull from %v has the deadline %v", n.pulling, n.pullEnd)
	case n.adopting != nil && !n.founding && sameGroup(n.adopting, n.state):
		return fmt.Errorf("membership: version %d waits for the log, though version %d is of the same raft group", n.adopting.Version, n.state.Version)
	}
	return nil
}
