package consensus

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/ember-cluster/ember/core/wire"
)

// ProposalID identifies a proposal. The proposer draws it at random and reuses it for retries.
type ProposalID [16]byte

// Member is a node and its raft ID. A node that leaves the group and rejoins gets a new ID. An ID
// thus stands for one log on one disk, and the votes and acknowledgements made under it are never
// forgotten.
type Member struct {
	ID   uint64 // Invariant: 0 < ID < MaxIndex
	Node wire.NodeID
}

// group is the part of the replicated state that belongs to this package rather than to the state
// machine. It depends only on the applied entries, so it is equal on all members with the same
// applied index.
type group struct {
	// members are the voters and learners of conf.
	//
	// Invariant: sorted by ID, with unique IDs and nodes; exactly the IDs of conf; at most
	// MaxMembers.
	members []Member
	// nextID is the next member's raft ID. Invariant: above every ID ever used.
	nextID uint64
	// conf is the raft configuration, never nil.
	conf *pb.ConfState
	// recent holds the proposals applied within the last Window indexes, in index order.
	recent []appliedProposal
	// positions maps the ID of each proposal in recent to its offset plus dropped.
	positions map[ProposalID]uint64
	dropped   uint64 // number of proposals dropped from the front of recent
}

// appliedProposal is the outcome of a proposal, kept to deduplicate retries.
type appliedProposal struct {
	id     ProposalID
	index  uint64
	result []byte // Invariant: at most MaxResult bytes
}

func newGroup() *group {
	return &group{conf: &pb.ConfState{AutoLeave: new(false)}, positions: map[ProposalID]uint64{}}
}

// find returns the outcome of a recently applied proposal.
func (g *group) find(id ProposalID) (appliedProposal, bool) {
	position, ok := g.positions[id]
	if !ok {
		return appliedProposal{}, false
	}
	return g.recent[position-g.dropped], true
}

// remember records an applied proposal and drops those that have left the window.
func (g *group) remember(d appliedProposal) {
	g.positions[d.id] = g.dropped + uint64(len(g.recent))
	g.recent = append(g.recent, d)
	g.forget(d.index)
}

func (g *group) forget(index uint64) {
	stale := 0
	for stale < len(g.recent) && g.recent[stale].index+Window < index {
		delete(g.positions, g.recent[stale].id)
		stale++
	}
	if stale > 0 {
		clear(g.recent[:stale])
		g.recent = g.recent[stale:]
		g.dropped += uint64(stale)
	}
}

// node returns the node of a member. It runs for every message, so it searches in place without
// copying members.
func (g *group) node(id uint64) (wire.NodeID, bool) {
	low, high := 0, len(g.members)
	for low < high {
		middle := (low + high) / 2
		switch m := &g.members[middle]; {
		case m.ID == id:
			return m.Node, true
		case m.ID > id:
			high = middle
		default:
			low = middle + 1
		}
	}
	return wire.NodeID{}, false
}

// memberOf returns a node's raft ID, or 0 if it is not a member.
func (g *group) memberOf(node wire.NodeID) uint64 {
	for _, m := range g.members {
		if m.Node == node {
			return m.ID
		}
	}
	return 0
}

func compareIDs(a, b uint64) int {
	switch {
	case a < b:
		return -1
	case a > b:
		return 1
	}
	return 0
}

// quorum reports whether holds is true for a majority of each voter set. If not, it returns the
// count and the size of the first set without a majority.
func (g *group) quorum(holds func(id uint64) bool) (count, of int, ok bool) {
	for _, voters := range [][]uint64{g.conf.GetVoters(), g.conf.GetVotersOutgoing()} {
		count = 0
		for _, id := range voters {
			if holds(id) {
				count++
			}
		}
		if len(voters) > 0 && 2*count <= len(voters) {
			return count, len(voters), false
		}
	}
	return 0, 0, true
}

// joint reports whether the configuration is a joint one.
func (g *group) joint() bool { return len(g.conf.GetVotersOutgoing()) > 0 }

// votes reports whether a raft ID is a voter in either voter set.
func (g *group) votes(id uint64) bool {
	return slices.Contains(g.conf.GetVoters(), id) || slices.Contains(g.conf.GetVotersOutgoing(), id)
}

// isMember reports whether a raft id is a voter or a learner.
func (g *group) isMember(id uint64) bool {
	_, ok := g.node(id)
	return ok
}

// change installs a new raft configuration and the members that it adds.
func (g *group) change(conf *pb.ConfState, added []Member) {
	g.conf = conf
	for _, m := range added {
		g.members = append(g.members, m)
		g.nextID = max(g.nextID, m.ID+1)
	}
	slices.SortFunc(g.members, func(a, b Member) int { return compareIDs(a.ID, b.ID) })
	g.members = slices.DeleteFunc(slices.Clone(g.members), func(m Member) bool { return !inConf(conf, m.ID) })
}

// inConf reports whether a raft configuration contains id.
func inConf(conf *pb.ConfState, id uint64) bool {
	for _, ids := range confLists(conf) {
		if slices.Contains(ids, id) {
			return true
		}
	}
	return false
}

// confLists returns the four ID lists of a raft configuration in their encoding order.
func confLists(conf *pb.ConfState) [4][]uint64 {
	return [4][]uint64{conf.GetVoters(), conf.GetLearners(), conf.GetVotersOutgoing(), conf.GetLearnersNext()}
}

// append appends the group's encoding:
//
//	next ID, members (count; ID, node (20)), recent proposals (count; ID (16), index, result)
//
// Numbers are uvarints. The raft configuration is stored separately, in the snapshot's metadata.
func (g *group) append(dst []byte) []byte {
	dst = wire.AppendUvarint(dst, g.nextID)
	dst = appendMembers(dst, g.members)
	dst = wire.AppendUvarint(dst, uint64(len(g.recent)))
	for i := range g.recent {
		d := &g.recent[i]
		dst = append(dst, d.id[:]...)
		dst = wire.AppendUvarint(dst, d.index)
		dst = wire.AppendPrefixed(dst, d.result)
	}
	return dst
}

func appendMembers(dst []byte, members []Member) []byte {
	dst = wire.AppendUvarint(dst, uint64(len(members)))
	for _, m := range members {
		dst = wire.AppendUvarint(dst, m.ID)
		dst = append(dst, m.Node[:]...)
	}
	return dst
}

func appendConf(dst []byte, conf *pb.ConfState) []byte {
	for _, ids := range confLists(conf) {
		dst = wire.AppendUvarint(dst, uint64(len(ids)))
		for _, id := range ids {
			dst = wire.AppendUvarint(dst, id)
		}
	}
	return wire.AppendBool(dst, conf.GetAutoLeave())
}

// readGroup decodes what append wrote. A group that contradicts itself or its snapshot is malformed.
func readGroup(r *wire.Reader, snapshot *pb.SnapshotMetadata) *group {
	g := newGroup()
	g.conf = snapshot.GetConfState()
	g.nextID = readBounded(r)
	g.members = readMembers(r)
	before := uint64(0)
	for range r.Count(Window+1, 18) {
		var d appliedProposal
		copy(d.id[:], r.Bytes(len(d.id)))
		d.index = readBounded(r)
		d.result = slices.Clone(r.Prefixed(MaxResult))
		_, twice := g.positions[d.id]
		inOrder := before < d.index && d.index <= snapshot.GetIndex()
		inWindow := len(g.recent) == 0 || d.index <= g.recent[0].index+Window
		if twice || !inOrder || !inWindow {
			r.Fail(wire.Malformed)
		}
		if r.Err() != nil {
			return g
		}
		before = d.index
		g.positions[d.id] = uint64(len(g.recent))
		g.recent = append(g.recent, d)
	}
	if r.Err() == nil && g.check() != nil {
		r.Fail(wire.Malformed)
	}
	return g
}

func readMembers(r *wire.Reader) []Member {
	members := make([]Member, r.Count(MaxMembers, 21))
	for i := range members {
		members[i].ID = readBounded(r)
		members[i].Node = r.NodeID()
	}
	return members
}

func readConf(r *wire.Reader) *pb.ConfState {
	var lists [4][]uint64
	for i := range lists {
		for range r.Count(MaxMembers, 1) {
			lists[i] = append(lists[i], readBounded(r))
		}
	}
	return &pb.ConfState{
		Voters: lists[0], Learners: lists[1], VotersOutgoing: lists[2], LearnersNext: lists[3], AutoLeave: new(r.Bool()),
	}
}

// readBounded reads a term, an index or a raft id.
func readBounded(r *wire.Reader) uint64 {
	n := r.Uvarint()
	if n > MaxIndex {
		r.Fail(wire.TooLarge)
		return 0
	}
	return n
}
