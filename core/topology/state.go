package topology

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/internal/slotmap"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// State is one version of a cluster's configuration. It is immutable, so callers must not modify
// what its methods return.
type State struct {
	// Cluster identifies the cluster. Nodes ignore messages from other clusters.
	Cluster wire.ClusterID
	// Generation increases when an operator rebuilds the configuration after a permanent loss of
	// quorum. Messages from an older generation are rejected.
	Generation uint64
	// Version counts the commands that have changed the configuration of this generation.
	Version uint64

	// epoch is the highest epoch that any shard has had, including removed shards. Invariant: never
	// decreases; no shard's epoch is higher.
	epoch uint64
	// nodes are the members of the cluster.
	// Invariant: sorted by ID, unique, at most MaxNodes, each in exactly one shard.
	nodes []Node
	// shards are the cluster's shards. Invariant: sorted by ID, unique, at most MaxShards, each
	// with at least one member.
	shards []Shard
	// owners holds each slot's shard index plus one, or 0 if the slot is unassigned. Versions with
	// the same table share it.
	owners *[slots.Count]uint16

	// openSlots are the slots in key-by-key migration. Invariant: sorted by slot, unique; the
	// source owns the slot.
	openSlots []OpenSlot
	// migrations are the atomic migrations. Invariant: sorted by name, unique, at most
	// MaxMigrations; a slot is in at most one, and then is not open.
	migrations []Migration
	// format is the format level. Invariant: from Format2 to NewestFormat; never decreases.
	format Format
	// placements is zero below Format3.
	placements slotmap.Map[Placement]
	// voters are the nodes that should be raft voters. It is empty until the first SetVoters.
	// Invariant: sorted, unique, all in nodes, at most MaxVoters.
	voters []NodeID
	// votersEpoch counts the changes to voters. It never decreases.
	votersEpoch uint64
	// excluded are the nodes that have asked not to vote. Invariant: sorted, unique, all in nodes;
	// empty without labels.
	excluded []NodeID
	// settings are the cluster-wide settings. Invariant: sorted by name, unique, at most
	// MaxSettings, no empty value.
	settings []Setting
	// joins are the outcomes of join attempts. Invariant: sorted by token, unique, at most
	// MaxJoins.
	joins []JoinRecord
	// tombstones are the forgotten nodes. Invariant: sorted by node, unique, at most MaxTombstones,
	// none in nodes.
	tombstones []Tombstone

	// The remaining fields are derived (see index), so that the hot path is an array access.

	// primaries holds the index in nodes of each shard's primary.
	primaries []uint16
	// runs is the run-length form of the table runsOf, which equals owners. Versions with the same
	// table share it.
	runs   []run
	runsOf *[slots.Count]uint16
	// owned holds the number of slots of each shard.
	owned []uint16
	// sections is nil until Hash has encoded the state. It then holds the encoding after the header,
	// which a node also needs for its log and for its peers, and hash holds the result.
	sections []byte
	hash     uint64
}

// Nodes returns the members of the cluster, sorted by ID.
func (s *State) Nodes() []Node { return s.nodes }

// Shards returns the shards, sorted by ID.
func (s *State) Shards() []Shard { return s.shards }

// Epoch returns the highest epoch that any shard has had. It never decreases.
func (s *State) Epoch() uint64 { return s.epoch }

// OpenSlots returns the slots in key-by-key migration, sorted by slot.
func (s *State) OpenSlots() []OpenSlot { return s.openSlots }

// OpenSlotOf returns a slot's key-by-key migration, or false if it has none.
func (s *State) OpenSlotOf(slot slots.Slot) (OpenSlot, bool) {
	i, ok := slices.BinarySearchFunc(s.openSlots, slot, func(m OpenSlot, slot slots.Slot) int {
		return int(m.Slot) - int(slot)
	})
	if !ok {
		return OpenSlot{}, false
	}
	return s.openSlots[i], true
}

// Voters returns the nodes that should be raft voters, sorted by ID.
func (s *State) Voters() []NodeID { return s.voters }

// VotersEpoch returns the number of changes to the voters.
func (s *State) VotersEpoch() uint64 { return s.votersEpoch }

// Settings returns the cluster-wide settings, sorted by name.
func (s *State) Settings() []Setting { return s.settings }

// Setting returns a cluster-wide setting, or false if it is not set.
func (s *State) Setting(name string) (string, bool) {
	i, ok := slices.BinarySearchFunc(s.settings, name, func(set Setting, name string) int {
		return strings.Compare(set.Name, name)
	})
	if !ok {
		return "", false
	}
	return s.settings[i].Value, true
}

// JoinOf returns the outcome of a join attempt, or false if it has none yet or its record was
// evicted.
func (s *State) JoinOf(token JoinToken) (JoinRecord, bool) {
	i, ok := s.joinIndex(token)
	if !ok {
		return JoinRecord{}, false
	}
	return s.joins[i], true
}

// JoinedSince reports whether a retained join record shows that a node joined after version.
func (s *State) JoinedSince(id NodeID, version uint64) bool {
	return slices.ContainsFunc(s.joins, func(j JoinRecord) bool {
		return j.Node == id && !j.Aborted && j.Version > version
	})
}

func (s *State) joinIndex(token JoinToken) (int, bool) {
	return slices.BinarySearchFunc(s.joins, token, func(j JoinRecord, token JoinToken) int {
		return bytes.Compare(j.Token[:], token[:])
	})
}

// Forgotten reports whether a node has a tombstone.
func (s *State) Forgotten(id NodeID) bool {
	_, ok := s.tombstoneIndex(id)
	return ok
}

func (s *State) tombstoneIndex(id NodeID) (int, bool) {
	return slices.BinarySearchFunc(s.tombstones, id, func(t Tombstone, id NodeID) int { return t.Node.Compare(id) })
}

// Node returns the node with an ID.
func (s *State) Node(id NodeID) (Node, bool) {
	i, ok := s.findNode(&id)
	if !ok {
		return Node{}, false
	}
	return s.nodes[i], true
}

// Shard returns the shard with an ID.
func (s *State) Shard(id ShardID) (Shard, bool) {
	i, ok := s.findShard(&id)
	if !ok {
		return Shard{}, false
	}
	return s.shards[i], true
}

// ShardOf returns the shard that a node is a member of.
func (s *State) ShardOf(id NodeID) (Shard, bool) {
	i, ok := s.findNode(&id)
	if ok {
		i, ok = s.findShard(&s.nodes[i].Shard)
	}
	if !ok {
		return Shard{}, false
	}
	return s.shards[i], true
}

// Owner returns the shard that owns a slot, or false if the slot is unassigned. It panics if the
// slot is out of range.
func (s *State) Owner(slot slots.Slot) (Shard, bool) {
	owner := s.owners[slot]
	if owner == 0 {
		return Shard{}, false
	}
	return s.shards[owner-1], true
}

// PrimaryOf returns the primary of the shard that owns a slot, or false if the slot is unassigned.
// It is on the path of every command with a key, so it neither searches nor allocates. It panics if
// the slot is out of range.
func (s *State) PrimaryOf(slot slots.Slot) (Node, bool) {
	owner := s.owners[slot]
	if owner == 0 {
		return Node{}, false
	}
	return s.nodes[s.primaries[owner-1]], true
}

// IsPrimaryOf reports whether id is the node that PrimaryOf returns, without copying the Node.
func (s *State) IsPrimaryOf(slot slots.Slot, id NodeID) bool {
	owner := s.owners[slot]
	return owner != 0 && s.shards[owner-1].Primary == id
}

// SlotsOf returns the slots that a shard owns. The set is empty if there is no such shard.
func (s *State) SlotsOf(id ShardID) slots.Set {
	var set slots.Set
	i, ok := s.shardIndex(id)
	if !ok || s.owned[i] == 0 {
		return set
	}
	for _, run := range s.runs {
		if run.shard == i {
			set.AddRange(run.Range)
		}
	}
	return set
}

// AssignedSlots returns how many slots have an owner.
func (s *State) AssignedSlots() int {
	total := 0
	for _, n := range s.owned {
		total += int(n)
	}
	return total
}

// nodeIndex returns the position of a node, or where it would be inserted.
func (s *State) nodeIndex(id NodeID) (int, bool) { return s.findNode(&id) }

func (s *State) shardIndex(id ShardID) (int, bool) { return s.findShard(&id) }

// findNode is like nodeIndex. It runs several times in each step, so it compares IDs in place
// instead of copying them or the large Node values.
func (s *State) findNode(id *NodeID) (int, bool) {
	low, high := 0, len(s.nodes)
	for low < high {
		middle := (low + high) / 2
		switch other, wanted := firstDifference((*[20]byte)(&s.nodes[middle].ID), (*[20]byte)(id)); {
		case other == wanted:
			return middle, true
		case other < wanted:
			low = middle + 1
		default:
			high = middle
		}
	}
	return low, false
}

func (s *State) findShard(id *ShardID) (int, bool) {
	low, high := 0, len(s.shards)
	for low < high {
		middle := (low + high) / 2
		switch other, wanted := firstDifference((*[20]byte)(&s.shards[middle].ID), (*[20]byte)(id)); {
		case other == wanted:
			return middle, true
		case other < wanted:
			low = middle + 1
		default:
			high = middle
		}
	}
	return low, false
}

// firstDifference returns two words that compare as two IDs do.
func firstDifference(a, b *[20]byte) (x, y uint64) {
	for at := 0; at < 18 && x == y; at += 6 { // the words overlap
		x = binary.BigEndian.Uint64(a[at:])
		y = binary.BigEndian.Uint64(b[at:])
	}
	return x, y
}

// run is a maximal range of slots with the same owner.
type run struct {
	slots.Range
	// shard is the index of the owner, or -1 if the slots are unassigned.
	shard int
}

// ownerRuns returns the runs of the slot table. It scans the table only if they are not known.
func (s *State) ownerRuns() []run {
	if s.runsOf == s.owners {
		return s.runs
	}
	return findRuns(s.owners)
}

// findRuns splits a slot table into runs, in ascending order.
func findRuns(owners *[slots.Count]uint16) []run {
	var all []run
	for first := 0; first < slots.Count; {
		length := runLength(owners[first:])
		all = append(all, run{
			Range: slots.Range{First: slots.Slot(first), Last: slots.Slot(first + length - 1)},
			shard: int(owners[first]) - 1,
		})
		first += length
	}
	return all
}

// runLength returns the length of the run at the start of owners. Runs are usually long, so it
// compares blocks: a block that equals itself shifted by one slot is uniform.
func runLength(owners []uint16) int {
	const many = 64
	length := 1
	for len(owners)-length >= many && *(*[many]uint16)(owners[length-1:]) == *(*[many]uint16)(owners[length:]) {
		length += many
	}
	for length < len(owners) && owners[length] == owners[0] {
		length++
	}
	return length
}

// rangesByShard returns each shard's ranges in ascending order, indexed like s.shards.
func (s *State) rangesByShard() [][]slots.Range {
	ranges := make([][]slots.Range, len(s.shards))
	for _, run := range s.runs {
		if run.shard >= 0 {
			ranges[run.shard] = append(ranges[run.shard], run.Range)
		}
	}
	return ranges
}

// index computes the derived fields. The state must satisfy checkRecords.
func (s *State) index() {
	s.primaries = make([]uint16, len(s.shards))
	s.owned = make([]uint16, len(s.shards))
	for i, shard := range s.shards {
		primary, _ := s.nodeIndex(shard.Primary)
		s.primaries[i] = uint16(primary)
	}
	s.runs = s.ownerRuns()
	s.runsOf = s.owners
	for _, run := range s.runs {
		if run.shard >= 0 {
			s.owned[run.shard] += uint16(run.Len())
		}
	}
}
