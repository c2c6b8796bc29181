package member

import "github.com/ember-cluster/ember/member/internal/engine"

// Slots is the number of hash slots.
const Slots = engine.Slots

// SlotOf returns the slot of a key. As in Redis Cluster, keys with the same {tag} have the same slot.
func SlotOf(key string) int { return engine.SlotOf(key) }

// A View is what a member knows about its cluster at one instant. It never changes, so any
// goroutine may use it. Its fields and methods are:
//
//	Self    ID         // the member whose view this is
//	Cluster ClusterID  // empty if the member has left or been removed
//	Members []Info     // all members in the order of their IDs; do not modify it
//
//	Owner(key string) Owner  // its ID is empty if this member has left or been removed
//	OwnerOfSlot(slot int) Owner
//	SlotsOf(id ID) []Range   // in ascending order; a replica owns none
//	Shards() []Shard         // those that own slots, in the order of their lowest slots
//	LowestVersion() uint16   // the lowest Options.Version of all members
//
// LowestVersion includes the members that have failed, because they may return as they were. A
// member counts as 0 for a moment after it has joined.
type View = engine.View

// Info describes a member. Its fields are:
//
//	ID       ID
//	Address  netip.AddrPort  // where the members reach it
//	Metadata string
//	Health   Health
//	Zone     string
//
// Address has no IP address while a member that listens on all interfaces and advertises no host is alone.
type Info = engine.Info

// Owner describes the member that owns a slot. In package replicated, that is the primary of its
// shard. Its fields are:
//
//	Info
//	Slot  int
//	Epoch uint64
//
// Epoch is a fencing token. It is higher than that of every earlier owner of the slot, and can also
// rise while the owner stays the same. It is 0 only if there is no owner. Epochs of different clusters
// cannot be compared.
type Owner = engine.Owner

// A Shard is one member or, in package replicated, a primary and its replicas. Its fields are:
//
//	Primary  ID
//	Replicas []ID     // the other members, in the order of their IDs
//	InSync   []ID     // those that have every acknowledged write, normally with the primary
//	Slots    []Range  // in ascending order
//
// A member that has failed stays in sync until the shard goes on without it, or it restarts.
type Shard = engine.Shard

// A Range is the slots from its field First to its field Last, inclusive. Both are of type int.
type Range = engine.Range

// An ID is a string of 40 hexadecimal digits that identifies a member across its restarts.
type ID = engine.ID

// A ClusterID is a string of 32 hexadecimal digits, drawn when the cluster is formed.
type ClusterID = engine.ClusterID

// Health is a string with one member's opinion of another.
type Health = engine.Health

// The values of Health.
const (
	Alive     = engine.Alive
	Suspected = engine.Suspected // it has missed a probe and may still refute that, or cannot renew its lease
	Failed    = engine.Failed    // it has been silent for the failure timeout, or has closed
)
