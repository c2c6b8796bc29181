package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// Invariant: the incarnation that a node knows for a peer never decreases, and never exceeds the
// highest that the peer has had.

// gossipSnapshot is the input of checkIncarnations at one node. While it is unchanged, the check is
// skipped.
type gossipSnapshot struct {
	state        *topology.State
	incarnations []uint64
	// identified is a copy of Cluster.identified.
	identified int
	// fresh is scratch space.
	fresh []uint64
}

// gossipChanged reports whether the snapshot has changed since the last call. It is always true in
// a cluster so large that each check covers different peers.
func (d *driver) gossipChanged() bool {
	if len(d.cluster.ids) > incarnationsAtOnce {
		return true
	}
	h := &d.gossipSeen
	h.fresh = d.node.AppendIncarnations(h.fresh[:0])
	if h.state == d.node.State() && h.identified == d.cluster.identified && slices.Equal(h.fresh, h.incarnations) {
		return false
	}
	h.state, h.identified = d.node.State(), d.cluster.identified
	h.fresh, h.incarnations = h.incarnations, h.fresh
	return true
}

// incarnationsAtOnce is the number of peers checked after each message. In a larger cluster the
// peers take turns, because every message would otherwise cost time proportional to the cluster's
// size.
const incarnationsAtOnce = 32

// peerIncarnations is what a node last knew of its peers' incarnations.
type peerIncarnations struct {
	// known has the incarnations, by node index.
	known []uint64
	// learnedAt has when the node learned each, by its own clock. It is 0 for a peer's first
	// incarnation.
	learnedAt []time.Duration
	// config is the node's configuration at the last check.
	config *topology.State
	// next is the index of the next peer to check.
	next int
}

// checkIncarnations checks the incarnations that a node knows. Only a member raises its own
// incarnation, so no peer can know a higher one. A decrease would let an old suspicion override its
// refutation. A member that was forgotten and rejoins starts over.
func (c *Cluster) checkIncarnations(d *driver) error {
	if d.node == nil {
		return nil
	}
	if d.peers.known == nil {
		d.peers.known, d.peers.learnedAt = make([]uint64, len(c.ids)), make([]time.Duration, len(c.ids))
	}
	if state := d.node.State(); state != d.peers.config {
		d.peers.config = state
		for i, apart := range c.leaving {
			if apart { // it may have left and rejoined
				d.peers.known[i] = 0
			}
		}
	}
	c.recordIncarnation(d)
	for range min(len(c.ids), incarnationsAtOnce) {
		if err := c.checkIncarnation(d, d.peers.next); err != nil {
			return err
		}
		d.peers.next = (d.peers.next + 1) % len(c.ids)
	}
	return nil
}

// recordIncarnation records the node's own incarnation, which it may send before it receives
// anything.
func (c *Cluster) recordIncarnation(d *driver) {
	c.incarnations[d.index] = max(c.incarnations[d.index], d.node.Incarnation(c.ids[d.index]))
}

// checkIncarnation checks the incarnation that a node knows for one peer.
func (c *Cluster) checkIncarnation(d *driver, peer int) error {
	id := c.ids[peer]
	if _, member := d.node.State().Node(id); !member {
		d.peers.known[peer] = 0
		return nil
	}
	incarnation := d.node.Incarnation(id)
	if incarnation > c.incarnations[peer] {
		return fmt.Errorf("%s knows incarnation %d of %s, whose highest incarnation is %d",
			d.host.Name(), incarnation, c.hosts[peer].Name(), c.incarnations[peer])
	}
	if incarnation < d.peers.known[peer] {
		return fmt.Errorf("the incarnation of %s known to %s decreased from %d to %d",
			c.hosts[peer].Name(), d.host.Name(), d.peers.known[peer], incarnation)
	}
	if incarnation > d.peers.known[peer] {
		d.peers.learnedAt[peer] = 0
		if d.peers.known[peer] > 0 {
			d.peers.learnedAt[peer] = d.host.Now()
		}
	}
	d.peers.known[peer] = incarnation
	return nil
}
