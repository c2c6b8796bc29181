package shard

import (
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/core/topology"
)

// Dumps says where the keys of a dump are from, and remembers that of the dump that the node has
// loaded. The members of a shard that have restarted from dumps can so find the newest one.
type Dumps struct {
	// loaded is the position of the loaded dump, or zero.
	loaded datalog.AppliedPosition
	// changes is the node's change count at that time. The position is valid while it holds.
	changes uint64

	store *Store
}

// onLoaded records the position of the dump whose keys the node has just loaded.
func (d *Dumps) onLoaded(position datalog.AppliedPosition) {
	d.loaded = position
	d.changes = d.store.counters.Changes
}

// loadedIn returns the position of the keys in a shard's history if they are those of the dump.
func (d *Dumps) loadedIn(id topology.ShardID) replication.Position {
	if d.loaded.Shard != id || d.changes != d.store.counters.Changes {
		return replication.Position{}
	}
	return replication.Position{Epoch: d.loaded.Epoch, Number: d.loaded.Number}
}

// Possible reports whether the keys are worth a dump. Those of an unfinished full sync are not, and
// must not replace an earlier dump.
func (d *Dumps) Possible() bool {
	s := d.store
	if s.machine != nil {
		return !s.machine.Incomplete()
	}
	return !s.Status.Loading && (!s.Status.Replicated || s.integrity.contents != contentsIncomplete)
}

// Describe returns the slots that a dump of the present keys leaves out because a migration has
// only staged them, and its origin. That is nil if the keys do not belong to this cluster yet, or
// if the cluster has yet to leave the level without labels.
//
// A node that restarts from its dump leaves out nothing. The migration may commit meanwhile, and
// the dump's position wins over shorter logs that have those keys.
func (d *Dumps) Describe() (staged slots.Set, origin *rdb.Origin) {
	s := d.store
	state, labels := s.cluster.State(), s.space.Labels()
	kept := keyspace.LabelChange{Cluster: state.Cluster, Reset: true}
	keepsStaged := !s.settings.AppendOnly
	for r, label := range labels.In(slots.Range{Last: slots.Count - 1}) {
		switch {
		case label.State == keyspace.Staged && !keepsStaged:
			staged.AddRange(r)
		case label != keyspace.Label{}:
			kept.Set(r, label)
		}
	}
	cluster := labels.Cluster()
	if labels.IsZero() {
		cluster = s.Copies.record.Cluster
	}
	if cluster != state.Cluster || !state.Labeled() {
		return staged, nil
	}
	own, _ := state.ShardOf(s.cluster.ID())
	at := d.position(&own)
	return staged, &rdb.Origin{
		Cluster: cluster, Shard: own.ID, Node: s.cluster.ID(), Epoch: at.Epoch, Number: at.Number,
		Labels: kept.Mutation(), Staged: migration.Lists(s.space),
	}
}

// position returns the position of the present keys in the history of the node's shard, or zero.
func (d *Dumps) position(own *topology.Shard) replication.Position {
	s := d.store
	s.replicate() // so that the step's earlier writes have a position
	switch recovered := s.entries.recovered.Place; {
	case own.Revision == 0: // the node may still have a position in the shard that it has left
		return replication.Position{}
	case s.machine != nil && s.machine.Applied().Epoch > 0:
		return s.machine.Applied()
	case recovered.Epoch > 0 && recovered.Shard == own.ID:
		return replication.Position{Epoch: recovered.Epoch, Number: recovered.Number}
	}
	return d.loadedIn(own.ID)
}

// SetSnapshotBehind sets whether a snapshot has no memory for further changes. The node's primary
// and the sources of migrations then wait for it, as they do for a slow disk.
func (s *Store) SetSnapshotBehind(behind bool) {
	if behind != s.snapshotBehind {
		s.snapshotBehind = behind
		s.dirty.Cluster = true
	}
}

// SnapshotBehind returns the argument of SetSnapshotBehind.
func (s *Store) SnapshotBehind() bool { return s.snapshotBehind }
