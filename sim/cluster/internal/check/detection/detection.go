// Package detection checks that no node goes back to an older incarnation or address of a peer.
// Package gossip tests when a node probes or suspects one.
package detection

import (
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Watch subscribes the package's checks to a run.
func Watch(run *facts.Run) {
	watchIncarnations(run)
	run.Booted.Subscribe(func(n *facts.Node) {
		if run.HostsMove { // a lifetime sets it during the run
			watchAddresses(n)
		}
	})
}

// watchAddresses checks that a node which has observed a peer at a new address does not return to
// the address of one of the peer's earlier boots.
func watchAddresses(n *facts.Node) {
	heard := make([]uint64, len(n.Run.IDs)) // each peer's boot when it was observed elsewhere, or 0
	n.Run.Retired.Subscribe(func(index int) { heard[index] = 0 })
	n.StepReturns.Subscribe(func(step *facts.Step) {
		if _, isDatagram := step.Event.(*core.Datagram); !isDatagram {
			return
		}
		for i, id := range n.Run.IDs {
			at, boot, elsewhere := n.ObservedAddr(id)
			if elsewhere && boot < heard[i] {
				n.Failf("whereabouts", "has heard from %s in boot %d, but now uses %v, the address of boot %d",
					n.Run.Hosts[i].Name(), heard[i], at, boot)
			}
			heard[i] = boot
		}
	})
}

// incarnations checks what one node knows of its peers' incarnations. Only a member raises its own
// incarnation, so no peer can know a higher one. A decrease would let an old suspicion override its
// refutation.
type incarnations struct {
	node *facts.Node
	// highest has the highest incarnation that each node has had. All checks of a run share it.
	highest []uint64
	// known has what the node knew at the last check.
	known []uint64
	// config and gossiped are the node's configuration and incarnations at the last check, and
	// stale is set if an ID may have changed since. scratch has the spare buffer.
	config            *topology.State
	gossiped, scratch []uint64
	stale             bool
	// next is the index of the next peer to check.
	next int
}

// peersAtOnce is the number of peers checked after each message. In a larger cluster the peers take
// turns, because every message would otherwise cost time proportional to the cluster's size.
const peersAtOnce = 32

func watchIncarnations(run *facts.Run) {
	highest, checks := make([]uint64, len(run.IDs)), make([]*incarnations, len(run.IDs))
	run.Booted.Subscribe(func(n *facts.Node) {
		c := &incarnations{node: n, highest: highest, known: make([]uint64, len(highest))}
		checks[n.Index] = c
		n.StepReturns.Subscribe(c.checkStep)
		for _, other := range checks {
			if other != nil {
				other.stale = true
			}
		}
	})
	run.Retired.Subscribe(func(index int) {
		highest[index] = 0
		for _, c := range checks {
			if c != nil {
				c.known[index] = 0
			}
		}
	})
}

func (c *incarnations) checkStep(step *facts.Step) {
	n := c.node
	c.highest[n.Index] = max(c.highest[n.Index], n.Incarnation(n.Run.IDs[n.Index]))
	switch step.Event.(type) {
	// A sync or a deadline can start gossip, so they can change incarnations as messages do.
	case *core.Datagram, *core.StreamData, *core.Persisted, *core.DeadlineReached:
		if len(c.known) > peersAtOnce || c.changed() {
			c.checkPeers()
		}
	}
}

// changed reports whether checkPeers may find anything new.
func (c *incarnations) changed() bool {
	c.scratch = c.node.AppendIncarnations(c.scratch[:0])
	if !c.stale && c.config == c.node.State() && slices.Equal(c.scratch, c.gossiped) {
		return false
	}
	c.stale = false
	c.scratch, c.gossiped = c.gossiped, c.scratch
	return true
}

func (c *incarnations) checkPeers() {
	if state := c.node.State(); state != c.config {
		c.config = state
		for i, leaving := range c.node.Run.Leaving {
			if leaving { // it starts over if it has left and rejoined
				c.known[i] = 0
			}
		}
	}
	for range min(len(c.known), peersAtOnce) {
		c.checkPeer(c.next)
		c.next = (c.next + 1) % len(c.known)
	}
}

func (c *incarnations) checkPeer(peer int) {
	n, id, before := c.node, c.node.Run.IDs[peer], c.known[peer]
	if _, member := c.config.Node(id); !member {
		c.known[peer] = 0
		return
	}
	c.known[peer] = n.Incarnation(id)
	switch now := c.known[peer]; {
	case now > c.highest[peer]:
		n.Failf("incarnations", "knows incarnation %d of %s, whose highest incarnation is %d", now, n.Run.NameOf(id), c.highest[peer])
	case now < before:
		n.Failf("incarnations", "knew incarnation %d of %s, and has gone back to %d", before, n.Run.NameOf(id), now)
	}
}
