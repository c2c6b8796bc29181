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

// Every message between nodes carries the stamp of its sender's configuration. Who sees a newer one than its own asks the sender for
// it, part by part:
//
//	node, version 7                     peer, version 9
//	     ◄─── any message: I have 9 ────┤
//	     ├─── have 7, want 9 from 0 ───►│   the change from 7 to 9 if the peer still has 7,
//	     ◄─── part 0 of 3 ──────────────┤   else the whole of 9
//	     ├─── … from 256 KiB ──────────►│
//	     ◄─── part 1 of 3 ──────────────┤
//	     record ─► in force
//
// A configuration of the node's own cluster is in force as soon as it is written, which the disk need not have yet: it is durable at those
// who have decided it. A node that starts without it serves nobody until it has learned a newer one (Recalled). That of another cluster
// is made durable first, so that no restart takes the node back to one that it has left.
//
//	request  1, what the node has (stamp), what it wants (stamp), offset (uvarint)
//	part     2, a chunk (see topology.Chunk)
//	notice   3: to a node that was forgotten, whose stamp is all that matters
const (
	configurationRequest byte = iota + 1
	configurationPart
	configurationNotice
)

const (
	// partBytes is how much of an update a message carries.
	partBytes = 256 << 10
	_         = uint(wire.MaxFrame - wire.Overhead - 1 - topology.MaxChunkOverhead - partBytes)
	// pullTimeout is how long a part is waited for. Then whoever has a newer configuration, and is heard next, is asked.
	pullTimeout = time.Second
	// archived is how many configurations a node keeps to tell others what has changed.
	archived = 32
)

// dissemination is how a node learns of configurations from its peers, and tells them.
type dissemination struct {
	// stamp is that of the configuration in force.
	stamp   topology.Stamp
	archive *topology.Archive
	// pulling is whom the node waits for, zero if for nobody. The assembly has what has come so far.
	pulling  wire.NodeID
	pullEnd  time.Duration
	assembly topology.Assembly
	// adopting is a configuration that is put into force when the record at adoptAt is durable; nil if there is none.
	// Invariant: of another cluster, or another generation of this one.
	adopting *topology.State
	adoptAt  uint64
	// founding says that it is that of a cluster which this node founds, under the identity foundingAs.
	founding   bool
	foundingAs wire.NodeID
	// raftIDs are those that the node has had in clusters which it has left.
	raftIDs []spentID
	// sentUpdate is the update that was asked for last, sentTo and sentFrom what it leads to and starts from.
	sentUpdate       []byte
	sentTo, sentFrom topology.Stamp
}

// pullFrom asks a peer for a configuration of at least some version, unless it is on its way.
func (n *Node) pullFrom(peer wire.NodeID, version uint64) {
	newest := n.newest()
	if peer.IsZero() || peer == n.self || !n.pulling.IsZero() || newest != n.state && newest.Version >= version {
		return
	}
	n.options.Marks.Hit(marks.ConfigurationPulled)
	n.pulling, n.assembly = peer, topology.Assembly{}
	n.requestPart()
}

// pullWhole asks the host for the configuration of the cluster that the node has joined.
func (n *Node) pullWhole() {
	if n.pulling.IsZero() {
		n.pulling, n.assembly = n.attempt.host, topology.Assembly{}
		n.requestPart()
	}
}

// has returns what an update can start from: nothing that would be of use in the cluster that the node has joined.
func (n *Node) has() (*topology.State, topology.Stamp) {
	if n.attempt != nil {
		return nil, topology.Stamp{}
	}
	newest := n.newest()
	return newest, newest.Stamp()
}

// requestPart asks for the part of the update that is wanted next.
func (n *Node) requestPart() {
	n.pullEnd = n.at.Now + pullTimeout
	if n.options.Points.Take(points.ImpatientPull) {
		n.pullEnd = n.at.Now + pullTimeout/200
	}
	want, offset, _ := n.assembly.Want()
	_, has := n.has()
	request := has.Append([]byte{configurationRequest})
	request = wire.AppendUvarint(want.Append(request), uint64(offset))
	n.Send(n.pulling, wire.KindConfiguration, request)
}

// endPull stops waiting for a peer.
func (n *Node) endPull() {
	n.pulling, n.pullEnd, n.assembly = wire.NodeID{}, step.Never, topology.Assembly{}
}

// receiveConfiguration handles what a peer asks for or tells of configurations. The error is a *wire.Error.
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
		n.tellPart(from, has, want, offset)
		return nil
	case configurationPart:
		chunk, err := topology.DecodeChunk(reader.Bytes(reader.Len()))
		if err != nil {
			return err
		}
		return n.takePart(from, chunk)
	}
	reader.Fail(wire.BadVersion)
	return reader.Err()
}

// tellPart sends a part of what leads from the configuration that a peer has to this node's. If it wants the rest of an update to
// another one by now, it gets the beginning of this.
func (n *Node) tellPart(to wire.NodeID, has, want topology.Stamp, offset uint64) {
	if !n.stamp.Newer(has) {
		return
	}
	update := n.updateFrom(has)
	if want != n.stamp || offset >= uint64(len(update)) {
		offset = 0
	}
	if i, known := n.standings.find(to); known {
		n.standings.members[i].sent = n.stamp
	}
	chunk := topology.CutChunk(n.stamp, update, int(offset), partBytes)
	n.Send(to, wire.KindConfiguration, chunk.Append([]byte{configurationPart}))
}

// updateFrom returns what leads from a configuration to the one in force.
func (n *Node) updateFrom(has topology.Stamp) []byte {
	if n.sentUpdate == nil || n.sentTo != n.stamp || n.sentFrom != has {
		n.sentUpdate, n.sentTo, n.sentFrom = n.archive.AppendUpdate(nil, has, n.state), n.stamp, has
	}
	return n.sentUpdate
}

// takePart adds a part to those before it. What was not asked for is passed over unless it is a whole update: it may be late.
func (n *Node) takePart(from wire.NodeID, chunk topology.Chunk) error {
	if from != n.pulling {
		if n.attempt != nil || len(chunk.Data) < chunk.Total {
			return nil
		}
		return n.takeUpdate(slices.Clone(chunk.Data))
	}
	update, whole := n.assembly.Add(chunk)
	if !whole {
		n.requestPart()
		return nil
	}
	n.endPull()
	return n.takeUpdate(update)
}

// takeUpdate takes over the configuration to which an update leads, if it is newer.
func (n *Node) takeUpdate(update []byte) error {
	base, _ := n.has()
	state, err := topology.ReadUpdate(base, update)
	if errors.Is(err, topology.ErrWrongBase) {
		return nil // this node has another configuration by now
	}
	if err != nil {
		return err
	}
	switch {
	case base != nil && (state.Cluster != base.Cluster || !newer(state, base)):
	case base == nil && state.Cluster != n.attempt.cluster:
	default:
		n.adoptFrom(state)
	}
	return nil
}

// adoptFrom takes over a configuration that a peer has told, unless this node is no part of it any more.
func (n *Node) adoptFrom(state *topology.State) {
	if n.attempt != nil {
		n.attempt.Outcome = true
	}
	if _, member := state.Node(n.self); member {
		n.adopt(state)
	} else {
		n.becomeSolo()
	}
}

// adopt writes a configuration into the log, and has it put into force. Without a log it is in force all the same: after a restart the node
// learns it again.
func (n *Node) adopt(state *topology.State) {
	n.adopting = state
	if n.logError == nil {
		n.adoptAt = n.WriteRecord()
	}
	if n.logError != nil || !n.founding && sameGroup(state, n.state) {
		n.putIntoForce()
	}
}

// sameGroup reports whether the same group has decided two configurations.
func sameGroup(a, b *topology.State) bool {
	return a.Cluster == b.Cluster && a.Generation == b.Generation
}

// adoptDurable puts the adopted configuration into force if it is durable, or nothing will be any more.
func (n *Node) adoptDurable() {
	if n.adopting != nil && (n.adoptAt <= n.persisted || n.logError != nil) {
		n.putIntoForce()
	}
}

// putIntoForce ends the adoption.
func (n *Node) putIntoForce() {
	state := n.adopting
	n.adopting, n.conflict.fence = nil, n.fenceIn(state)
	switch {
	case n.founding:
		n.found(state)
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

// found begins a cluster of this node's own.
func (n *Node) found(state *topology.State) {
	reborn := n.self != n.foundingAs
	n.founding, n.self = false, n.foundingAs
	if n.attempt != nil && n.attempt.Outcome {
		n.attempt = nil
	}
	n.foundGroup(state)
	n.install(state)
	if reborn {
		n.startGossip()
	}
	n.endReset(nil)
}

// advancePull gives a peer up that does not answer.
func (n *Node) advancePull() {
	if n.at.Now >= n.pullEnd {
		n.options.Marks.Hit(marks.PullTimedOut)
		n.endPull()
	}
}

func (n *Node) checkDissemination() error {
	switch {
	case n.stamp != n.state.Stamp():
		return fmt.Errorf("membership: stamp %v is told of configuration %v", n.stamp, n.state.Stamp())
	case n.pulling.IsZero() != (n.pullEnd == step.Never):
		return fmt.Errorf("membership: waits for %v until %v", n.pulling, n.pullEnd)
	case n.adopting != nil && !n.founding && sameGroup(n.adopting, n.state):
		return fmt.Errorf("membership: version %d waits for the log, and %d is in force", n.adopting.Version, n.state.Version)
	}
	return nil
}
