package topology

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/ember-cluster/ember/core/slots"
)

// AppendNodes appends the reply to CLUSTER NODES: one line per node, in ID order.
func (v *View) AppendNodes(dst []byte) []byte {
	ranges := v.State.rangesByShard()
	for i := range v.State.nodes {
		node := &v.State.nodes[i]
		shard, _ := v.State.shardIndex(node.Shard)
		dst = v.appendNodeLine(dst, node, &v.State.shards[shard], ranges[shard])
	}
	return dst
}

// AppendNodeLine appends one node's line, as used by CLUSTER NODES and CLUSTER REPLICAS. It panics
// if there is no such node.
func (v *View) AppendNodeLine(dst []byte, id NodeID) []byte {
	i := v.State.nodePosition(id)
	node := &v.State.nodes[i]
	shard, _ := v.State.Shard(node.Shard)
	var ranges []slots.Range
	if shard.Primary == id {
		ranges = v.State.SlotsOf(shard.ID).Ranges()
	}
	return v.appendNodeLine(dst, node, &shard, ranges)
}

// appendNodeLine appends
//
//	id host:port@busport[,hostname] flags primary|- ping-sent pong-received epoch link-state
//	[ slots...][ open slots...]\n
//
// on one line, without a trailing space. Only primaries show slots, and only this node shows open
// slots.
func (v *View) appendNodeLine(dst []byte, node *Node, shard *Shard, ranges []slots.Range) []byte {
	node = v.forClient(node)
	dst = node.ID.AppendHex(dst)
	dst = append(dst, ' ')
	dst = append(dst, node.Host...)
	dst = append(dst, ':')
	dst = strconv.AppendUint(dst, uint64(v.PortOf(node)), 10)
	dst = append(dst, '@')
	dst = strconv.AppendUint(dst, uint64(node.BusPort), 10)
	if node.Hostname != "" {
		dst = append(dst, ',')
		dst = append(dst, node.Hostname...)
	}
	dst = append(dst, ' ')
	dst = v.appendFlags(dst, node.ID, shard)
	dst = append(dst, ' ')
	if node.ID == shard.Primary {
		dst = append(dst, '-')
	} else {
		dst = shard.Primary.AppendHex(dst)
	}
	dst = fmt.Appendf(dst, " %d %d %d", valueOf(v.PingSent, node.ID), valueOf(v.PongReceived, node.ID), shard.Epoch)
	if v.connected(node.ID) {
		dst = append(dst, " connected"...)
	} else {
		dst = append(dst, " disconnected"...)
	}
	if node.ID == shard.Primary {
		for _, r := range ranges {
			dst = r.Append(append(dst, ' '))
		}
		if node.ID == v.Self {
			dst = v.appendOpenSlots(dst, shard.ID)
		}
	}
	return append(dst, '\n')
}

// appendOpenSlots appends a shard's migrating slots as [slot->-node] and its importing slots as
// [slot-<-node], in slot order. The node is the other shard's primary.
func (v *View) appendOpenSlots(dst []byte, id ShardID) []byte {
	openSlots := slices.Concat(v.State.openSlots, v.Intents)
	slices.SortStableFunc(openSlots, func(a, b OpenSlot) int { return int(a.Slot) - int(b.Slot) })
	for _, m := range openSlots {
		other, arrow := m.Target, "->-"
		if m.Target == id {
			other = m.Source
			arrow = "-<-"
		}
		shard, ok := v.State.Shard(other)
		if !ok || (m.Source != id && m.Target != id) {
			continue
		}
		dst = fmt.Appendf(dst, " [%d%s", m.Slot, arrow)
		dst = append(shard.Primary.AppendHex(dst), ']')
	}
	return dst
}

// appendFlags appends the flags in Redis's order. "handshake", "noaddr" and "noflags" never occur,
// because a node joins with a role and an address.
func (v *View) appendFlags(dst []byte, id NodeID, shard *Shard) []byte {
	if id == v.Self {
		dst = append(dst, "myself,"...)
	}
	if id == shard.Primary {
		dst = append(dst, "master"...)
	} else {
		dst = append(dst, "slave"...)
	}
	switch v.health(id) {
	case Suspected:
		dst = append(dst, ",fail?"...)
	case Failed:
		dst = append(dst, ",fail"...)
	}
	return dst
}
