package replication

import (
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// A shard whose replicas have all failed is an orphan: the next failure takes its slots away. So a replica of a shard that can spare one joins it. Every replica looks for
// itself whether it is the one to go, by the same rule:
//
//	orphan   has slots and a primary that lives, has had a replica, and none that lives: the one with the smallest id, if there are several
//	goes     of the shards with most replicas that are in sync and live, the replica with the smallest id, if enough stay behind
//
// Those who believe different things of somebody's health may both go. That leaves the orphan with one replica more than it needs. But no shard gives too many: whoever has the
// largest id of those who go has seen that enough stay, who have larger ids than all that go.

// orphanAge is for how long a shard must have been an orphan before a replica goes there: its own may only be starting again.
const orphanAge = 5 * time.Second

// reliefPause is the time between two looks.
const reliefPause = time.Second

// relief is what a replica knows of the shard that needs another one.
type relief struct {
	// orphan is that shard, zero if there is none, and since is when this node first saw it so.
	orphan topology.ShardID
	since  time.Duration
	nextAt time.Duration
	// asking says that this node has proposed to go there, and the outcome is open.
	asking bool
}

// Healths tells what the node believes of the members of the cluster.
type Healths interface {
	Health(id wire.NodeID) topology.Health
}

// Relieve has the node propose to become a replica of a shard that has lost all its own, if it is the one to go and so many replicas stay with its primary. It reports whether
// it has. The node calls it again and again while it may leave its shard; it looks at the configuration once a second.
func (m *Machine) Relieve(now time.Duration, state *topology.State, healths Healths, keep int) bool {
	r := &m.relief
	if now < r.nextAt || r.asking {
		return false
	}
	r.nextAt = now + reliefPause
	orphan := orphanOf(state, healths)
	if orphan.ID != r.orphan {
		r.orphan, r.since = orphan.ID, now
	}
	if orphan.ID.IsZero() || now < r.since+orphanAge || !m.Hears() || m.TakesOver() || !m.complete() || spareReplica(state, healths, max(keep, 1)) != m.start.Self {
		return false
	}
	own, _ := state.ShardOf(m.start.Self)
	r.asking = m.node.Propose(
		topology.AddMember{Shard: orphan.ID, Epoch: orphan.Epoch, Node: m.start.Self, NodeEpoch: own.Epoch},
		func(topology.Result, error) { r.asking = false },
	) == nil
	return r.asking
}

// orphanOf returns the shard that needs a replica of another one. Its ID is zero if there is none.
func orphanOf(state *topology.State, healths Healths) topology.Shard {
	for _, shard := range state.Shards() {
		if shard.Revision == 0 && len(shard.Members) == 1 || healths.Health(shard.Primary) == topology.Failed {
			continue // it never had one, or there is nobody to copy from
		}
		alone := true
		for _, id := range shard.Members {
			alone = alone && (id == shard.Primary || healths.Health(id) == topology.Failed)
		}
		if owned := state.SlotsOf(shard.ID); alone && !owned.Empty() {
			return shard
		}
	}
	return topology.Shard{}
}

// spareReplica returns the replica that goes to an orphan, zero if too few would stay where most are.
func spareReplica(state *topology.State, healths Healths, keep int) (spare wire.NodeID) {
	most := keep
	for _, shard := range state.Shards() {
		if healths.Health(shard.Primary) == topology.Failed {
			continue // they are needed to take its place
		}
		count, first := 0, wire.NodeID{}
		for _, id := range shard.InSync { // which are sorted
			if id != shard.Primary && healths.Health(id) == topology.Alive {
				if count++; count == 1 {
					first = id
				}
			}
		}
		if count > most || count == most && !spare.IsZero() && first.Compare(spare) < 0 {
			most, spare = count, first
		}
	}
	return spare
}
