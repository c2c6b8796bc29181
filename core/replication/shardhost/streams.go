package shardhost

import (
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// A stream that the network has cut takes long to recover, and neither end notices. A primary that
// gets no answer for a lease therefore opens another, and both ends then close the old ones. A new
// primary would add that lease to its shard's outage, so it does not begin on a doubted stream.

// peer is what a Host knows about another member of its shard.
type peer struct {
	id wire.NodeID
	// heardAt is when the member was last heard or dialed again.
	heardAt time.Duration
	// sentAt is when this node last sent to the member.
	sentAt time.Duration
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

// Send sends a message of the replication machine, as its owner has framed it.
func (h *Host) Send(to wire.NodeID, frame []byte, isPrimary bool) {
	cluster, now := h.node.Cluster, h.node.At.Now
	p := h.peer(to)
	wasIdle := now >= p.sentAt+h.node.Timing.Lease
	p.sentAt = now
	if !isPrimary {
		cluster.SendBack(to, wire.KindReplication, frame)
		return
	}
	if now >= p.heardAt+h.node.Timing.Lease {
		p.heardAt = now
		cluster.Redial(to)
	} else if wasIdle {
		cluster.AbandonDoubted(to)
	}
	cluster.Send(to, wire.KindReplication, frame)
}

// OnReceived is called for each such frame of another member.
func (h *Host) OnReceived(from wire.NodeID) {
	p, now := h.peer(from), h.node.At.Now
	if now >= p.heardAt+h.node.Timing.Lease {
		h.node.Cluster.CloseOtherStreams(from)
	}
	p.heardAt = now
}
