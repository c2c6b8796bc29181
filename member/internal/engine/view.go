package engine

import (
	"fmt"
	"math"
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// Slots is the number of hash slots.
const Slots = slots.Count

// A Range is the slots from First to Last, inclusive.
type Range struct{ First, Last int }

// An ID identifies a member across its restarts. It has 40 hexadecimal digits.
type ID string

// Health is one member's opinion of another.
type Health string

// The values of Health.
const (
	Alive     Health = "alive"
	Suspected Health = "suspected" // it has missed a probe and may still refute that, or cannot renew its lease
	Failed    Health = "failed"    // it has been silent for the failure timeout, or has closed
)

var healths = [...]Health{topology.Alive: Alive, topology.Suspected: Suspected, topology.Failed: Failed}

// Info describes a member.
type Info struct {
	ID ID
	// Address is where the members reach it. It has no IP address while a member that listens on
	// all interfaces and advertises no host is alone.
	Address  netip.AddrPort
	Metadata string
	Health   Health
	// Zone is the member's [Options.Zone].
	Zone string
}

// A Shard is a primary and its replicas. Without [Options.Replicas], it is one member.
type Shard struct {
	Primary ID
	// Replicas are the other members, and InSync those members that have every acknowledged write,
	// which normally include the primary. One that has failed stays in sync until the shard goes on
	// without it, or it restarts. Both are in the order of the IDs.
	Replicas, InSync []ID
	// Slots are in ascending order.
	Slots []Range
}

// Owner describes the member that owns a slot. With [Options.Replicas], that is the primary of its shard.
type Owner struct {
	Info
	Slot int
	// Epoch is a fencing token. It is higher than that of every earlier owner of the slot. It can
	// also rise while the owner stays the same. It is 0 only if there is no owner. Epochs of
	// different clusters cannot be compared.
	Epoch uint64
}

// A View is what a member knows about its cluster at one instant. It never changes, so any
// goroutine may use it.
type View struct {
	// Self is the member whose view this is.
	Self ID
	// Cluster is the cluster that the member is in. It is empty if it has left or been removed.
	Cluster ClusterID
	// Members lists all members in the order of their IDs. The caller must not modify it.
	Members []Info

	state *topology.State
}

func (p *Process) newView() *View {
	node := p.node
	v := &View{Self: ID(node.ID().String()), state: node.State()}
	if isFormed(v.state) {
		v.Cluster = ClusterID(v.state.Cluster.String())
	}
	for _, n := range v.state.Nodes() {
		v.Members = append(v.Members, Info{
			ID: ID(n.ID.String()), Address: addressOf(&n), Metadata: metadataOf(&n), Health: healths[p.health(n.ID)],
			Zone: n.Zone,
		})
	}
	return v
}

func addressOf(n *topology.Node) netip.AddrPort {
	address, _ := netip.ParseAddr(n.Host) // members announce IP addresses
	return netip.AddrPortFrom(address, n.BusPort)
}

// Owner returns the owner of a key's slot. Keys map to slots as in Redis Cluster, so keys with the
// same {tag} have the same owner. The owner's ID is empty if this member has left or been removed.
func (v *View) Owner(key string) Owner { return v.ownerOf(slotOf(key)) }

// OwnerOfSlot is Owner for a slot. It panics unless the slot is between 0 and Slots-1.
func (v *View) OwnerOfSlot(slot int) Owner {
	if slot < 0 || slot >= Slots {
		panic(fmt.Sprintf("member: %d is not a slot from 0 to %d", slot, Slots-1))
	}
	return v.ownerOf(slots.Slot(slot))
}

func (v *View) ownerOf(slot slots.Slot) Owner {
	shard, owned := v.state.Owner(slot)
	if !owned {
		return Owner{Slot: int(slot)}
	}
	return Owner{Info: v.Members[v.index(ID(shard.Primary.String()))], Slot: int(slot), Epoch: shard.Epoch}
}

// SlotsOf returns the slots that a member owns, in ascending order. A replica owns none.
func (v *View) SlotsOf(id ID) (ranges []Range) {
	shard, known := v.shardOf(id)
	if !known || shard.Primary != v.nodeOf(id) {
		return nil
	}
	for _, r := range v.state.SlotsOf(shard.ID).Ranges() {
		ranges = append(ranges, Range{int(r.First), int(r.Last)})
	}
	return ranges
}

// Shards returns the shards that own slots, in the order of their lowest slots. A member that is in
// none is a spare or a gateway, or its shard has yet to get slots.
func (v *View) Shards() (shards []Shard) {
	for _, s := range v.state.Shards() {
		shard := Shard{Primary: ID(s.Primary.String())}
		if shard.Slots = v.SlotsOf(shard.Primary); shard.Slots == nil {
			continue
		}
		for _, id := range s.Members {
			if id != s.Primary {
				shard.Replicas = append(shard.Replicas, ID(id.String()))
			}
			if hasCopy(v.state, &s, id) {
				shard.InSync = append(shard.InSync, ID(id.String()))
			}
		}
		shards = append(shards, shard)
	}
	slices.SortFunc(shards, func(a, b Shard) int { return a.Slots[0].First - b.Slots[0].First })
	return shards
}

// LowestVersion returns the lowest [Options.Version] of all members. That includes those that have
// failed, because they may return as they were. A member counts as 0 for a moment after it has joined.
func (v *View) LowestVersion() uint16 {
	if len(v.Members) == 0 {
		return 0
	}
	lowest := uint16(math.MaxUint16)
	for _, n := range v.state.Nodes() {
		lowest = min(lowest, entryOf(&n).version)
	}
	return lowest
}

func (v *View) index(id ID) int {
	return slices.IndexFunc(v.Members, func(m Info) bool { return m.ID == id })
}

// nodeOf returns the node of a member that is in the view.
func (v *View) nodeOf(id ID) topology.NodeID { return v.state.Nodes()[v.index(id)].ID }

// shardOf returns a member's shard. Without Replicas, it is the only node there.
func (v *View) shardOf(id ID) (topology.Shard, bool) {
	i := v.index(id)
	if i < 0 {
		return topology.Shard{}, false
	}
	return v.state.ShardOf(v.state.Nodes()[i].ID)
}

// Replicas returns the number of replicas that each shard should have besides its primary. It is 0 in a
// cluster of package member.
func (v *View) Replicas() int { return replicasOf(v.state) }

// Durable reports whether every acknowledged write, also an earlier one, survives a power loss of all
// members. Once it is true, it stays true. It is false in a cluster of package member.
func (v *View) Durable() bool { return isDurable(v.state) }
