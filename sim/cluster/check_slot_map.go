package cluster

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
)

// Invariant: a node's reply to CLUSTER SLOTS matches the configuration by which it redirects.

// checkSlotMap compares a client's newly loaded slot map with that of the node at conn. It does
// so only if the node has had a single slot map in this boot, because the reply may be outdated
// otherwise.
func (c *Cluster) checkSlotMap(cache *slotCache, conn *connection, kind resp.Kind) {
	source := conn.address
	index := slices.Index(c.addresses, source)
	if kind == resp.KindError || index < 0 || index >= len(c.nodes) || c.nodes[index] == nil || c.nodes[index].configurations != 1 {
		return
	}
	if c.hosts[index].Address() != source.Addr() {
		return // the node has moved and not started yet, so another node may have answered
	}
	node := c.nodes[index]
	if conn.log.by != node {
		return // an earlier boot has answered
	}
	if slot, differ := cache.difference(node.slots); differ {
		believed, _ := cache.owner(slot)
		owner, _ := node.slots.owner(slot)
		c.World.Fail(sim.Violation, "cluster slots", fmt.Sprintf("CLUSTER SLOTS on %v maps slot %d to %v, but the node's configuration maps it to %v",
			source, slot, believed, owner))
	}
}

// slotsOf returns the slot map of a configuration. self is the address of the node that has it,
// which the configuration lacks if that node is alone and does not know its address.
func slotsOf(state *topology.State, self netip.Addr) *slotCache {
	c := &slotCache{}
	for _, shard := range state.Shards() {
		primary, _ := state.Node(shard.Primary)
		for _, r := range state.SlotsOf(shard.ID).Ranges() {
			c.setRange(r, addressOf(cmp.Or(primary.Host, self.String()), primary.ClientPort))
		}
	}
	return c
}

// addressOf converts a host and port from the configuration to an address.
func addressOf(host string, port uint16) transport.Address {
	parsed, err := netip.ParseAddr(host)
	if err != nil {
		panic(fmt.Sprintf("cluster: a node's host %q is not an IP address", host))
	}
	return netip.AddrPortFrom(parsed, port)
}

// recordSlotMap updates the node's slot map and counts its changes.
func (d *driver) recordSlotMap() {
	before, now := d.slotsConfig, d.node.State()
	d.slotsConfig = now
	if before == now || before != nil && servedAlike(before, now) {
		return
	}
	fresh := slotsOf(now, d.host.Address())
	if d.slots == nil {
		d.configurations++
	} else if _, differ := fresh.difference(d.slots); differ {
		d.configurations++
	}
	d.slots = fresh
}

// servedAlike reports whether slotsOf would return the same map for both configurations.
func servedAlike(a, b *topology.State) bool {
	return a.SameOwners(b) &&
		slices.EqualFunc(a.Shards(), b.Shards(), func(a, b topology.Shard) bool { return a.Primary == b.Primary }) &&
		slices.EqualFunc(a.Nodes(), b.Nodes(), func(a, b topology.Node) bool {
			return a.ID == b.ID && a.Host == b.Host && a.ClientPort == b.ClientPort
		})
}
