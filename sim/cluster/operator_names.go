package cluster

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// isNodeName reports whether name has one of the forms that indexOf accepts.
func isNodeName(name string) bool {
	kind, number := cutNumber(name)
	switch kind {
	case "owner", "other":
		return number < slots.Count
	case "node", "primary", "replica", "successor", "partner":
		return true
	}
	return name == "leader" || name == "observer" || name == "observer-replica"
}

// indexOf returns the index of the node that a name stands for now, or -1 if there is none:
//
//	node-3      that node
//	owner-866   the primary that owns slot 866
//	other-866   the primary to which slot 866 is migrating key by key, or else of the next shard
//	primary-3   the primary of node-3's shard
//	replica-3   node-3 if it is a replica, or else its first replica
//	successor-3 replica-3, unless its TAKEOVER would leave the primary serving beside it
//	partner-3   the primary of a shard with which node-3's shard is migrating slots
//	leader      the raft leader
//	observer    the first member that takes no part in raft
//
// observer-replica is a replica in the observer's shard, as with replica-3.
func (c *Cluster) indexOf(name string) int {
	kind, number := cutNumber(name)
	switch {
	case kind == "node":
		return slices.IndexFunc(c.hosts, func(h *sim.Host) bool { return h.Name() == name })
	case name == "observer-replica":
		if i := c.indexOf("observer"); i >= 0 {
			return c.indexOf(fmt.Sprintf("replica-%d", c.Config.Nodes[i].Number))
		}
		return -1
	case name == "leader" || name == "observer":
		role := consensus.Leader
		if name == "observer" {
			role = consensus.Observer
		}
		return slices.IndexFunc(c.nodes, func(d *driver) bool {
			return d.isUp() && !c.leaving[d.index] && d.node.Consensus().Role() == role
		})
	case !isNodeName(name) || c.reference() == nil:
		return -1
	case kind == "owner":
		shard, _ := c.reference().Owner(slots.Slot(number))
		return slices.Index(c.ids, shard.Primary)
	case kind == "other":
		return c.otherThanOwner(slots.Slot(number))
	}
	shard, node := c.shardOf(number)
	switch {
	case node < 0:
		return -1
	case kind == "primary":
		return slices.Index(c.ids, shard.Primary)
	case kind == "partner":
		return c.partnerOf(shard.ID)
	case shard.Primary == c.ids[node]:
		node = slices.IndexFunc(c.ids, func(id topology.NodeID) bool {
			return id != shard.Primary && slices.Contains(shard.Members, id)
		})
	}
	if kind == "successor" && node >= 0 && c.servesWithout(&shard, c.ids[node]) {
		return -1
	}
	return node
}

// servesWithout reports whether a shard's primary is running, and needs no lease from a replica.
func (c *Cluster) servesWithout(shard *topology.Shard, replica topology.NodeID) bool {
	d := c.driverOf(shard.Primary)
	return d != nil && !slices.Contains(shard.InSync, replica) &&
		(shard.Revision == 0 || facts.ListedBoot(shard, shard.Primary) == d.node.Boot())
}

// stopReplacedPrimary is called after each step of a node. An operator may have chosen that node
// for TAKEOVER by its role, and the command may have waited until the primary serves without it.
// The operator then stops the primary, as the guarantees require.
func (c *Cluster) stopReplacedPrimary(d *driver) {
	if repl := d.node.Replication(); repl == nil || !repl.TakesOver() {
		return
	}
	byRole := slices.ContainsFunc(c.operators, func(o *operator) bool {
		if o == nil || o.idle() || o.queue[0].node != d.index || !slices.Contains(o.queue[0].args, "TAKEOVER") {
			return false
		}
		kind, _ := cutNumber(o.queue[0].host)
		return kind == "successor" || kind == "primary"
	})
	shard, _ := d.node.State().ShardOf(d.node.ID())
	if byRole && c.servesWithout(&shard, d.node.ID()) {
		primary := c.driverOf(shard.Primary)
		c.recordStop(primary)
		primary.host.Crash("stopped")
	}
}

// shardOf returns the shard and the index of the node with the given number. The index is -1 if
// the node is not in the cluster.
func (c *Cluster) shardOf(number int) (shard topology.Shard, node int) {
	node = c.indexOf(nodeName(number))
	if node >= 0 && c.reference() != nil {
		if shard, ok := c.reference().ShardOf(c.ids[node]); ok {
			return shard, node
		}
	}
	return shard, -1
}

// otherThanOwner returns the index of a primary to which a slot can migrate, or -1.
func (c *Cluster) otherThanOwner(slot slots.Slot) int {
	state := c.reference()
	if open, isOpen := state.OpenSlotOf(slot); isOpen {
		target, _ := state.Shard(open.Target)
		return slices.Index(c.ids, target.Primary)
	}
	owner, _ := state.Owner(slot)
	shards := state.Shards()
	at := slices.IndexFunc(shards, func(shard topology.Shard) bool { return shard.ID == owner.ID })
	if at < 0 || len(shards) < 2 {
		return -1
	}
	return slices.Index(c.ids, shards[(at+1)%len(shards)].Primary)
}

// partnerOf returns the index of the primary at the other end of a shard's migration, or -1.
func (c *Cluster) partnerOf(shard topology.ShardID) int {
	state := c.reference()
	var ends [][2]topology.ShardID
	for _, migration := range state.Migrations() {
		ends = append(ends, [2]topology.ShardID{migration.Source, migration.Target})
	}
	for _, open := range state.OpenSlots() {
		ends = append(ends, [2]topology.ShardID{open.Source, open.Target})
	}
	for _, pair := range ends {
		if at := slices.Index(pair[:], shard); at >= 0 {
			other, _ := state.Shard(pair[1-at])
			return slices.Index(c.ids, other.Primary)
		}
	}
	return -1
}

// resolve replaces an argument such as "@node-1" or "#node-1" with the address or ID.
func (c *Cluster) resolve(arg string) string {
	if len(arg) < 2 || (arg[0] != '@' && arg[0] != '#') {
		return arg
	}
	i := c.indexOf(arg[1:])
	switch {
	case i < 0:
		return arg
	case arg[0] == '@':
		return c.hosts[i].Address().String()
	}
	return c.ids[i].String()
}
