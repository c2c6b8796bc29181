package cluster

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
)

// Invariant: a node's reply to CLUSTER SLOTS matches the configuration by which it redirects.

// checkView checks that what a client has just learnt of the slots is what the node at source goes
// by. It does so for a node that has never had another configuration in this life, since the reply
// was on its way for a while.
func (c *Cluster) checkView(cache *slotCache, source transport.Address, kind resp.Kind) {
	index := slices.Index(c.addresses, source)
	if kind == resp.KindError || index < 0 || index >= len(c.nodes) || c.nodes[index] == nil || c.nodes[index].configurations != 1 {
		return
	}
	if c.hosts[index].Address() != source.Addr() {
		return // it has moved and is yet to start: another node may have answered there
	}
	node := c.nodes[index]
	if slot, differ := cache.difference(node.slots); differ {
		believed, _ := cache.owner(slot)
		owner, _ := node.slots.owner(slot)
		c.World.Fail(sim.Violation, "cluster slots", fmt.Sprintf("CLUSTER SLOTS on %v says that slot %d is served by %v, the node itself redirects to %v",
			source, slot, believed, owner))
	}
}

// slotsOf returns what a client knows that has understood a configuration.
func slotsOf(state *topology.State) *slotCache {
	c := &slotCache{}
	for _, shard := range state.Shards() {
		owned := state.SlotsOf(shard.ID)
		if owned.Len() == 0 {
			continue
		}
		primary, _ := state.Node(shard.Primary)
		number := c.number(addressOf(primary.Host, primary.ClientPort))
		for _, r := range owned.Ranges() {
			for slot := r.First; slot <= r.Last; slot++ {
				c.owners[slot] = number
			}
		}
	}
	return c
}

// addressOf returns the address that a host and port of the configuration stand for.
func addressOf(host string, port uint16) transport.Address {
	parsed, err := netip.ParseAddr(host)
	if err != nil {
		panic(fmt.Sprintf("cluster: the host %q of a node is no address", host))
	}
	return netip.AddrPortFrom(parsed, port)
}

// noteSlots counts how often it has changed who serves which slot, as far as the node knows.
func (d *driver) noteSlots() {
	before, now := d.noted, d.node.State()
	d.noted = now
	if before == now || before != nil && servedAlike(before, now) {
		return
	}
	fresh := slotsOf(now)
	if d.slots == nil {
		d.configurations++
	} else if _, differ := fresh.difference(d.slots); differ {
		d.configurations++
	}
	d.slots = fresh
}

// servedAlike reports whether two configurations agree on all that slotsOf goes by, so that it
// would find no difference.
func servedAlike(a, b *topology.State) bool {
	return a.SameOwners(b) &&
		slices.EqualFunc(a.Shards(), b.Shards(), func(a, b topology.Shard) bool { return a.Primary == b.Primary }) &&
		slices.EqualFunc(a.Nodes(), b.Nodes(), func(a, b topology.Node) bool {
			return a.ID == b.ID && a.Host == b.Host && a.ClientPort == b.ClientPort
		})
}
