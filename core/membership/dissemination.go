package membership

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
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

// pull is the transfer of an update from a peer.
type pull struct {
	// peer is the node that sends the update. It is zero if no pull is in progress.
	peer wire.NodeID
	// deadline is when the node stops waiting for the next part, or step.Never.
	deadline time.Duration
	// assembly holds the parts received so far.
	assembly topology.Assembly
}

// updateSource produces the updates that peers need.
type updateSource struct {
	// archive holds recent configurations as bases for deltas.
	archive *topology.Archive
	// cached is the update that was requested last. It leads from cachedFrom to cachedTo.
	cached               []byte
	cachedFrom, cachedTo topology.Stamp
}

// pullFrom starts to pull from a peer, unless a pull is in progress or a configuration of at least
// that version is already waiting for the log.
func (n *Node) pullFrom(peer wire.NodeID, version uint64) {
	newest := n.adoption.newest(n.state)
	arrived := newest != n.state && newest.Version >= version
	if peer.IsZero() || peer == n.self || !n.pull.peer.IsZero() || arrived {
		return
	}
	n.options.Marks.Hit(marks.ConfigurationPulled)
	n.pull.peer = peer
	n.pull.assembly = topology.Assembly{}
	n.requestPart()
}

// pullFromNewMember handles a message from a node of this cluster that the configuration lacks, and
// reports whether its stream may stay open. The known members normally send the update that has
// that node. They may all have left while this node was away, so it pulls from the sender once one
// of them has failed. The sender may also be a forgotten node that has joined again.
func pullFromNewMember(n *Node, envelope *wire.Envelope, from netip.AddrPort, reliable bool) bool {
	idle := n.pull.peer.IsZero() && n.adoption.state == nil
	switch pulling := envelope.Sender == n.pull.peer; {
	case pulling && reliable && envelope.Kind == wire.KindConfiguration:
		return n.counters.countUnreadable(n.receiveConfiguration(envelope.Sender, envelope.Payload))
	case pulling:
		return isRetried(envelope.Kind) // the update may arrive on this stream
	case !reliable && idle && envelope.Stamp.Newer(n.stamp) && n.hasFailedMember():
		n.streams.dial(envelope.Sender, from) // Send knows no address for it
		n.pullFrom(envelope.Sender, envelope.Stamp.Version)
	}
	return false
}

// mayHaveRejoined reports whether a forgotten node with this stamp may be a member again. A later
// generation does not count: a recovery of that node must not override the cluster that has forgotten it.
func (n *Node) mayHaveRejoined(stamp topology.Stamp) bool {
	return stamp.Generation == n.stamp.Generation && stamp.Newer(n.stamp)
}

// pullFromHost pulls the full configuration of the cluster that the node has just joined.
func (n *Node) pullFromHost() {
	if n.pull.peer.IsZero() {
		n.pull.peer = n.join.attempt.host
		n.pull.assembly = topology.Assembly{}
		n.requestPart()
	}
}

// updateBase returns the configuration that a delta can start from. A joining node has none.
func (n *Node) updateBase() (*topology.State, topology.Stamp) {
	if n.join.attempt != nil {
		return nil, topology.Stamp{}
	}
	newest := n.adoption.newest(n.state)
	return newest, newest.Stamp()
}

// requestPart requests the next part of the update.
func (n *Node) requestPart() {
	n.pull.deadline = n.at.Now + pullTimeout
	if n.options.Points.Take(marks.ImpatientPull) {
		n.pull.deadline = n.at.Now + pullTimeout/200
	}
	want, offset, _ := n.pull.assembly.Want()
	_, has := n.updateBase()
	request := has.Append([]byte{configurationRequest})
	request = wire.AppendUvarint(want.Append(request), uint64(offset))
	n.Send(n.pull.peer, wire.KindConfiguration, request)
	if offset == 0 && has != (topology.Stamp{}) {
		n.repeatIfDoubted(n.pull.peer, wire.KindConfiguration, request)
	}
}

// end stops the pull and discards its parts.
func (p *pull) end() {
	p.peer = wire.NodeID{}
	p.deadline = step.Never
	p.assembly = topology.Assembly{}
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
	update := n.updates.from(n.state, n.stamp, has)
	if want != n.stamp || offset >= uint64(len(update)) {
		offset = 0
	}
	if i, known := n.peerVersions.find(to); known {
		n.peerVersions.members[i].sent = n.stamp
	}
	chunk := topology.CutChunk(n.stamp, update, int(offset), n.at.Scale.Of(partBytes))
	part := chunk.Append([]byte{configurationPart})
	if s := n.streams.lastHeard(to); s != nil && has == (topology.Stamp{}) {
		// A joining node gets the part on the stream of its request. It may have left the address
		// in its join, and it can report another one only when it has the configuration.
		n.streams.write(s, n.Seal(wire.KindConfiguration, part))
		return
	}
	n.Send(to, wire.KindConfiguration, part)
	if len(chunk.Data) == chunk.Total {
		n.repeatIfDoubted(to, wire.KindConfiguration, part)
	}
}

// from returns the update from has to state, whose stamp is current.
func (u *updateSource) from(state *topology.State, current, has topology.Stamp) []byte {
	if u.cached == nil || u.cachedTo != current || u.cachedFrom != has {
		u.cached = u.archive.AppendUpdate(nil, has, state)
		u.cachedTo = current
		u.cachedFrom = has
	}
	return u.cached
}

// receivePart adds a part to the pull in progress. An unrequested part is ignored because it may be
// late, unless it is a complete update.
func (n *Node) receivePart(from wire.NodeID, chunk topology.Chunk) error {
	if from != n.pull.peer {
		if n.join.attempt != nil || len(chunk.Data) < chunk.Total {
			return nil
		}
		return n.receiveUpdate(slices.Clone(chunk.Data))
	}
	update, whole := n.pull.assembly.Add(chunk)
	if !whole {
		// The requested part does not fit if the peer now sends another update to the same version,
		// as it does once this node has got an earlier version elsewhere.
		if _, next, _ := n.pull.assembly.Want(); next == chunk.Offset {
			n.pull.assembly = topology.Assembly{}
		}
		n.requestPart()
		return nil
	}
	n.pull.end()
	return n.receiveUpdate(update)
}

// receiveUpdate adopts the configuration that an update produces, if it is newer.
func (n *Node) receiveUpdate(update []byte) error {
	base, _ := n.updateBase()
	state, err := n.options.Pool.ReadUpdate(base, update)
	if errors.Is(err, topology.ErrWrongBase) {
		return nil // the node's configuration has changed since the request
	}
	if err != nil {
		return err
	}
	switch {
	case base != nil && (state.Cluster != base.Cluster || !newer(state, base)):
	case base == nil && state.Cluster != n.join.attempt.cluster:
	default:
		n.adoptFromPeer(state)
	}
	return nil
}

// advance abandons a pull that has timed out.
func (p *pull) advance(now time.Duration, hits *marks.Set) {
	if now >= p.deadline {
		hits.Hit(marks.PullTimedOut)
		p.end()
	}
}

func (p *pull) check() error {
	if p.peer.IsZero() != (p.deadline == step.Never) {
		return fmt.Errorf("membership: the pull from %v has the deadline %v", p.peer, p.deadline)
	}
	return nil
}
