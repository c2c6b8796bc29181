package notices

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// This file finds the slots that a primary has lost, and encodes the notice of that.

// notice says where the slots of one former owner are now.
type notice struct {
	id      int64
	source  topology.Node
	targets []target
}

// target is a primary with the slots that it has got from the source.
type target struct {
	node  topology.Node
	slots slots.Set
}

// lostSlots returns the slots that a shard's primary had in before and does not have in now, and
// whether another member has replaced it.
func lostSlots(before, now *topology.State, old *topology.Shard, self topology.NodeID) (lost slots.Set, replaced bool) {
	current, exists := now.Shard(old.ID)
	replaced = exists && current.Primary != old.Primary
	if !replaced && old.Primary != self {
		return lost, false // only the source reports a migration
	}
	lost = before.SlotsOf(old.ID)
	if own, _ := now.ShardOf(old.Primary); own.Primary == old.Primary {
		lost = lost.Subtract(now.SlotsOf(own.ID))
	}
	return lost, replaced
}

// failoverID and migrationID never collide. An epoch is unique in the cluster, and unlike the
// version it is the same at all nodes whenever they look.
func failoverID(shard *topology.Shard) int64  { return int64(shard.Epoch) * 2 }
func migrationID(state *topology.State) int64 { return int64(state.Version)*2 + 1 }

// targetsOf groups slots by their primary. They must all be assigned.
func targetsOf(state *topology.State, lost *slots.Set) (targets []target) {
	index := map[topology.NodeID]int{}
	for slot, ok := lost.Next(0); ok; slot, ok = lost.Next(slot + 1) {
		owner, _ := state.Owner(slot)
		i, known := index[owner.Primary]
		if !known {
			i = len(targets)
			index[owner.Primary] = i
			node, _ := state.Node(owner.Primary)
			targets = append(targets, target{node: node})
		}
		targets[i].slots.Add(slot)
	}
	return targets
}

// reloadNotice returns the shortest true notice whose source is this node: where one of its former or
// present slots is. It has no target if there is no such slot.
func reloadNotice(view *topology.View, of *notice) notice {
	short := notice{id: of.id, source: of.source}
	owner := of.targets[0]
	if of.source.ID != view.Self {
		own, _ := view.State.ShardOf(view.Self)
		short.source, _ = view.State.Node(view.Self)
		owner.node, _ = view.State.Node(own.Primary)
		owner.slots = view.State.SlotsOf(own.ID)
	}
	if first, ok := owner.slots.Next(0); ok {
		short.targets = []target{{node: owner.node}}
		short.targets[0].slots.Add(first)
	}
	return short
}

// encode returns the push with the addresses that a client would get in a redirect, or nil if the
// client could use none of them.
func (n *notice) encode(view *topology.View, c *clients.Client) []byte {
	source := addressOf(view, c, &n.source)
	targets := slices.DeleteFunc(slices.Clone(n.targets), func(t target) bool {
		address := addressOf(view, c, &t.node)
		// node-redis cannot parse an IPv6 address. It ignores such a source, but would connect to a target.
		isUnparsable := strings.HasPrefix(address, "[") && !strings.HasPrefix(source, "[")
		hasSourcesAddress := address == source && t.node.ID != n.source.ID
		return address == "" || isUnparsable || hasSourcesAddress
	})
	if source == "" || len(targets) == 0 {
		return nil
	}
	w := beginPush(n.id, len(targets))
	for i := range targets {
		w.Array(3)
		w.BulkString(source)
		w.BulkString(addressOf(view, c, &targets[i].node))
		w.BulkString(strings.ReplaceAll(targets[i].slots.String(), " ", ","))
	}
	return w.Buf
}

// beginPush writes a notice up to its entries.
func beginPush(id int64, entries int) *resp.Writer {
	w := &resp.Writer{Protocol: 3}
	w.Push(3)
	w.BulkString("SMIGRATED")
	w.Int(id)
	w.Array(entries)
	return w
}

// addressOf returns a node's host and port for a client, or "" if either is unknown.
func addressOf(view *topology.View, c *clients.Client, node *topology.Node) string {
	endpoint, port := c.AddressOf(view, node)
	if endpoint == "" || endpoint == "?" || port == 0 {
		return ""
	}
	if strings.Contains(endpoint, ":") {
		endpoint = "[" + endpoint + "]"
	}
	return endpoint + ":" + strconv.Itoa(int(port))
}
