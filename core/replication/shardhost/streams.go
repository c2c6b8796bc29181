package shardhost

import (
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// A stream that the network has cut takes long to recover, and neither end notices. A primary that
// gets no answer for a lease therefore opens another, and both ends then close the old ones.

// peer is what a Host knows about another member of its shard.
type peer struct {
	id wire.NodeID
	// heardAt is when the member was last heard or dialed again.
	heardAt time.Duration
}

// peer returns the record of a member, valid until the next call.
func (h *Host) peer(id wire.NodeID) *peer {
	for i := range h.peers {
		if h.peers[i].id == id {
			return &h.peers[i]
		}
	}
	h.peers = append(h.peers, peer{id: id, heardAt: h.node.At.Now})
	return &h.peers[len(h.peers)-1]
}

// isSilent reports whether a member has been neither heard nor dialed again for a lease.
func (h *Host) isSilent(p *peer) bool { return h.node.At.Now >= p.heardAt+h.node.Timing.Lease }

// Send sends a message of the replication machine, as its owner has framed it.
func (h *Host) Send(to wire.NodeID, frame []byte, isPrimary bool) {
	cluster, now := h.node.Cluster, h.node.At.Now
	if !isPrimary {
		h.followed = to
		cluster.SendBack(to, wire.KindReplication, frame)
		return
	}
	if !h.followed.IsZero() {
		h.onPromoted()
	}
	if p := h.peer(to); h.isSilent(p) {
		p.heardAt = now
		cluster.Redial(to)
	}
	cluster.Send(to, wire.KindReplication, frame)
}

// onPromoted runs before a new primary's first message. Waiting a lease for a cut stream would add to the outage,
// so after a failure the primary leaves the doubted ones at once. After a planned failover it keeps them, because a
// PUBLISH that is still under way would be overtaken and lost.
func (h *Host) onPromoted() {
	wasSilent := h.isSilent(h.peer(h.followed))
	h.followed = wire.NodeID{}
	if !wasSilent {
		return
	}
	cluster := h.node.Cluster
	shard, _ := cluster.State().ShardOf(cluster.ID())
	for _, member := range shard.Members {
		// Send redials a silent member, which would close an abandoned stream while it may still deliver.
		if !h.isSilent(h.peer(member)) {
			cluster.AbandonDoubted(member)
		}
	}
}

// OnReceived is called for each such frame of another member.
func (h *Host) OnReceived(from wire.NodeID) {
	p := h.peer(from)
	if h.isSilent(p) {
		h.node.Cluster.CloseOtherStreams(from)
	}
	p.heardAt = h.node.At.Now
}
