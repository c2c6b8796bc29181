package shard

import (
	"time"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Replica migration, as in Redis Cluster: when all replicas of a shard have failed, one more
// failure would take its slots offline, so a spare replica of another shard moves there. Every
// replica evaluates the same rule to see whether it should move:
//
//	orphan   a shard with slots and a live primary that has had a replica and has no live one;
//	         of several, the one with the smallest ID
//	spare    the replica with the smallest ID in the shards with the most live in-sync replicas,
//	         provided that enough remain
//
// Replicas that disagree about a node's health may both move, which gives the orphan an extra
// replica. But no shard gives up too many: the mover with the largest ID has seen that enough
// replicas remain, and their IDs are larger than those of all movers.

// orphanAge is how long a shard must be an orphan before a replica moves there, because its own
// replicas may only be restarting.
const orphanAge = 5 * time.Second

// orphanCheckInterval is the time between two searches for an orphan.
const orphanCheckInterval = time.Second

// replicaMigration is a replica's state in replica migration.
type replicaMigration struct {
	// orphan is the shard that needs a replica, or zero.
	orphan topology.ShardID
	// since is when this node first saw it orphaned.
	since  time.Duration
	nextAt time.Duration
	// proposing is set while this node's proposal to move is pending.
	proposing bool
}

// maybeMigrateReplica proposes moving this replica to an orphaned shard, if it is the spare and
// enough replicas stay with its primary. It examines the configuration once a second.
func (s *Store) maybeMigrateReplica() {
	r, now := &s.replicaMigration, s.at.Now
	if !s.settings.ReplicaMigration || !s.Status.Replica() || now < r.nextAt || r.proposing {
		return
	}
	r.nextAt = now + orphanCheckInterval
	state := s.cluster.State()
	orphan := orphanOf(state, s.cluster)
	if orphan.ID != r.orphan {
		r.orphan = orphan.ID
		r.since = now
	}
	if orphan.ID.IsZero() || now < r.since+orphanAge {
		return
	}
	keep := max(s.settings.ReplicasToKeep(), s.options.Replication.Minimum-1, 1)
	healthy := s.machine.Hears() && !s.machine.TakesOver() && s.machine.InSync()
	if !healthy || spareReplica(state, s.cluster, keep) != s.cluster.ID() {
		return
	}
	move := topology.AddMember{Shard: orphan.ID, Epoch: orphan.Epoch, Node: s.cluster.ID(), NodeEpoch: s.ownShard().Epoch}
	s.dirty.WakeNow = true
	err := s.cluster.ProposeOwn(move, func(topology.Result, error) { r.proposing = false })
	r.proposing = err == nil
	s.marks.HitIf(r.proposing, marks.OrphanRelieved)
}

// AwaitsProposal reports whether the node waits for the outcome of a proposal about its shard.
func (s *Store) AwaitsProposal() bool {
	return s.replicaMigration.proposing || (s.machine != nil && s.machine.Status().AwaitsProposal)
}

// orphanOf returns the shard that needs a replica. Its ID is zero if there is none.
func orphanOf(state *topology.State, healths replication.Healths) topology.Shard {
	for _, shard := range state.Shards() {
		if (shard.Revision == 0 && len(shard.Members) == 1) || healths.Health(shard.Primary) == topology.Failed {
			continue // it never had a replica, or has no primary to sync from
		}
		alone := true
		for _, id := range shard.Members {
			alone = alone && (id == shard.Primary || healths.Health(id) == topology.Failed)
		}
		if alone && !state.SlotsOf(shard.ID).Empty() {
			return shard
		}
	}
	return topology.Shard{}
}

// spareReplica returns the replica that should move to an orphan, or zero if no shard has more than
// keep.
func spareReplica(state *topology.State, healths replication.Healths, keep int) (spare wire.NodeID) {
	most := keep
	for _, shard := range state.Shards() {
		if healths.Health(shard.Primary) == topology.Failed {
			continue // its replicas are needed for the failover
		}
		count, first := 0, wire.NodeID{}
		for _, id := range shard.InSync { // sorted by ID
			if id != shard.Primary && healths.Health(id) == topology.Alive {
				count++
				if count == 1 {
					first = id
				}
			}
		}
		if count > most || (count == most && !spare.IsZero() && first.Compare(spare) < 0) {
			most = count
			spare = first
		}
	}
	return spare
}
