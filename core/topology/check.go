package topology

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

// CheckError names an invariant that a configuration breaks.
type CheckError struct{ Reason string }

// Error returns the reason.
func (e *CheckError) Error() string { return "topology: " + e.Reason }

func broken(format string, args ...any) error {
	return &CheckError{Reason: fmt.Sprintf(format, args...)}
}

// Check verifies every invariant. Its error is a *CheckError.
func (s *State) Check() error {
	fresh := s.copy()
	fresh.runs = findRuns(s.owners)
	fresh.runsOf = s.owners
	if err := fresh.checkRecords(); err != nil {
		return err
	}
	fresh.index()
	return s.checkIndex(fresh)
}

// checkRecords verifies the replicated fields. Of the derived ones it uses only ownerRuns.
func (s *State) checkRecords() error {
	if len(s.nodes) == 0 || len(s.nodes) > MaxNodes {
		return broken("%d nodes, want 1 to %d", len(s.nodes), MaxNodes)
	}
	if len(s.shards) > MaxShards {
		return broken("%d shards, want at most %d", len(s.shards), MaxShards)
	}
	if !sortedUnique(s.nodes, func(a, b Node) int { return a.ID.Compare(b.ID) }) {
		return broken("nodes are not sorted or not unique")
	}
	if !sortedUnique(s.shards, func(a, b Shard) int { return a.ID.Compare(b.ID) }) {
		return broken("shards are not sorted or not unique")
	}
	for i := range s.nodes {
		if err := s.checkNode(&s.nodes[i]); err != nil {
			return err
		}
	}
	members := 0
	for i := range s.shards {
		if err := s.checkShard(&s.shards[i]); err != nil {
			return err
		}
		members += len(s.shards[i].Members)
	}
	// Every member refers back to its shard, so equal counts mean that every node is in a shard.
	if members != len(s.nodes) {
		return broken("%d nodes, but %d members of shards", len(s.nodes), members)
	}
	if err := s.checkOwners(); err != nil {
		return err
	}
	return s.checkCluster()
}

// checkCluster verifies the cluster-wide parts of a state.
func (s *State) checkCluster() error {
	for i, m := range s.openSlots {
		source, isShard := s.shardIndex(m.Source)
		_, isTarget := s.shardIndex(m.Target)
		switch {
		case i > 0 && m.Slot <= s.openSlots[i-1].Slot:
			return broken("open slots are not sorted or not unique")
		case !isShard || !isTarget || m.Source == m.Target:
			return broken("slot %d is open with invalid source %v or target %v", m.Slot, m.Source, m.Target)
		case m.Version > s.Version:
			return broken("slot %d was opened in version %d, after version %d", m.Slot, m.Version, s.Version)
		case int(s.owners[m.Slot]) != source+1:
			return broken("slot %d is migrating from %v, which does not own it", m.Slot, m.Source)
		}
	}
	if len(s.voters) > MaxVoters || !sortedUnique(s.voters, NodeID.Compare) {
		return broken("voters are not sorted, not unique or too many: %v", s.voters)
	}
	for _, id := range s.voters {
		if _, ok := s.nodeIndex(id); !ok {
			return broken("voter %v is not a node", id)
		}
	}
	unknown := func(id NodeID) bool { _, ok := s.nodeIndex(id); return !ok }
	if !sortedUnique(s.excluded, NodeID.Compare) || slices.ContainsFunc(s.excluded, unknown) {
		return broken("excluded nodes are not sorted, not unique or not members: %v", s.excluded)
	}
	if len(s.settings) > MaxSettings ||
		!sortedUnique(s.settings, func(a, b Setting) int { return strings.Compare(a.Name, b.Name) }) {
		return broken("settings are not sorted, not unique or too many")
	}
	for _, set := range s.settings {
		if detail := invalidSetting(set); !set.isShared() && (detail != "" || set.Value == "") {
			return broken("setting %q is invalid: %s", set.Name, detail)
		}
	}
	if detail := s.invalidShared(); detail != "" {
		return broken("%s", detail)
	}
	if err := s.checkMigrations(); err != nil {
		return err
	}
	if err := s.checkPlacements(); err != nil {
		return err
	}
	return s.checkHistory()
}

// checkHistory verifies the join records and tombstones.
func (s *State) checkHistory() error {
	if len(s.joins) > MaxJoins ||
		!sortedUnique(s.joins, func(a, b JoinRecord) int { return bytes.Compare(a.Token[:], b.Token[:]) }) {
		return broken("joins are not sorted, not unique or too many")
	}
	if len(s.tombstones) > MaxTombstones ||
		!sortedUnique(s.tombstones, func(a, b Tombstone) int { return a.Node.Compare(b.Node) }) {
		return broken("tombstones are not sorted, not unique or too many")
	}
	for i := range s.joins {
		if s.joins[i].Version > s.Version {
			return broken("a join record has version %d, after version %d", s.joins[i].Version, s.Version)
		}
	}
	for _, t := range s.tombstones {
		if _, ok := s.nodeIndex(t.Node); ok || t.Version > s.Version {
			return broken("invalid tombstone for node %v: version %d of %d, still a member: %t",
				t.Node, t.Version, s.Version, ok)
		}
	}
	return nil
}

// CheckSuccessor verifies that s can follow an earlier configuration of the same cluster: no
// version, epoch, revision or boot number has decreased, and equal versions have equal contents. It
// returns a *CheckError.
func (s *State) CheckSuccessor(before *State) error {
	switch {
	case s.Cluster != before.Cluster:
		return broken("cluster %v comes after cluster %v", s.Cluster, before.Cluster)
	case s.Generation < before.Generation || (s.Generation == before.Generation && s.Version < before.Version):
		return broken("version %d.%d comes after %d.%d", s.Generation, s.Version, before.Generation, before.Version)
	case s.epoch < before.epoch || s.votersEpoch < before.votersEpoch:
		return broken("epochs fell from %d and %d to %d and %d",
			before.epoch, before.votersEpoch, s.epoch, s.votersEpoch)
	case s.Generation == before.Generation && s.Version == before.Version && s.Hash() != before.Hash():
		return broken("version %d.%d has two contents", s.Generation, s.Version)
	}
	for old, shard := range pairShards(before, s) {
		if old == nil || shard == nil {
			continue
		}
		changedInEpoch := shard.Epoch == old.Epoch && (shard.Primary != old.Primary || shard.Revision < old.Revision)
		if shard.Epoch < old.Epoch || changedInEpoch {
			return broken("shard %v went from %v at epoch %d to %v at epoch %d",
				old.ID, old.Primary, old.Epoch, shard.Primary, shard.Epoch)
		}
	}
	for old, node := range pairNodes(before, s) {
		if old != nil && node != nil && node.Boot < old.Boot {
			return broken("the boot of node %v fell from %d to %d", old.ID, old.Boot, node.Boot)
		}
	}
	return nil
}

func (s *State) checkNode(n *Node) error {
	if n.ID.IsZero() {
		return broken("a node has a zero id")
	}
	if reason := s.invalidAddress(n, len(s.nodes) == 1); reason != "" {
		return broken("node %v has an invalid address: %s", n.ID, reason)
	}
	return nil
}

func (s *State) checkShard(shard *Shard) error {
	switch {
	case shard.ID.IsZero():
		return broken("a shard has a zero id")
	case shard.Epoch > s.epoch:
		return broken("shard %v is at epoch %d, above the highest, %d", shard.ID, shard.Epoch, s.epoch)
	case !sortedUnique(shard.Members, NodeID.Compare):
		return broken("members of shard %v are not sorted or not unique", shard.ID)
	case !sortedUnique(shard.InSync, NodeID.Compare):
		return broken("in-sync members of shard %v are not sorted or not unique", shard.ID)
	case !contains(shard.InSync, shard.Primary):
		return broken("primary %v of shard %v is not in sync", shard.Primary, shard.ID)
	}
	for _, id := range shard.InSync {
		if !contains(shard.Members, id) {
			return broken("in-sync node %v is not a member of shard %v", id, shard.ID)
		}
	}
	for _, id := range shard.Members {
		node, ok := s.Node(id)
		if !ok {
			return broken("member %v of shard %v is not a node", id, shard.ID)
		}
		if node.Shard != shard.ID {
			return broken("member %v of shard %v is in shard %v", id, shard.ID, node.Shard)
		}
	}
	return shard.checkRevision()
}

func (s *State) checkOwners() error {
	for _, run := range s.ownerRuns() {
		if run.shard >= len(s.shards) {
			return broken("slot %d belongs to shard number %d of %d", run.First, run.shard+1, len(s.shards))
		}
	}
	return nil
}

// checkIndex compares the derived fields with those of a copy that has computed them again.
func (s *State) checkIndex(fresh *State) error {
	if !slices.Equal(fresh.primaries, s.primaries) || !slices.Equal(fresh.owned, s.owned) ||
		!slices.Equal(fresh.runs, s.runs) {
		return broken("index is stale: primaries %v, owned %v, runs %v, want %v, %v, %v",
			s.primaries, s.owned, s.runs, fresh.primaries, fresh.owned, fresh.runs)
	}
	return nil
}
