package ownership

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/topology"
)

// Format level 2 has no labels. A node instead logged a datalog.Ownership record with the slots
// for which it had keys. A primary reads it once, after the cluster has left that level, and
// then replaces it with a record that only names the log and its cluster.

// NextRecord returns the record for a configuration, and whether it must be logged.
func NextRecord(record *datalog.Ownership, state *topology.State, own topology.ShardID) (next datalog.Ownership, changed bool) {
	next = datalog.Ownership{Log: record.Log, Cluster: state.Cluster, Generation: state.Generation, Version: state.Version}
	hasSlots := !record.Slots().Empty()
	return next, next.Cluster != record.Cluster || hasSlots || !openedSince(record, state, own).Empty()
}

// StaleByRecord returns the slots whose keys Reconcile would keep although the record proves them
// stale, because without labels all copies have the same epoch. They are left over from an earlier
// import of a slot that is open again, or from an atomic migration that ended when its source was unassigned.
//
// The record proves nothing in a shard that has had replicas, because a replica's keys may be newer
// than its record. Nor does it after `recover`.
func StaleByRecord(record *datalog.Ownership, state *topology.State, own *topology.Shard) slots.Set {
	if own.Revision > 0 || record.Cluster != state.Cluster || record.Generation != state.Generation {
		return slots.Set{}
	}
	var vacant slots.Set
	for r, p := range state.Placements() {
		if p.Home.Shard.IsZero() && p.ReleasedAt == 0 {
			vacant.AddRange(r)
		}
	}
	return vacant.Intersect(record.Staged).Union(openedSince(record, state, own.ID))
}

// openedSince returns the slots that were opened toward a shard after the record's configuration.
func openedSince(record *datalog.Ownership, state *topology.State, own topology.ShardID) (opened slots.Set) {
	for _, open := range state.OpenSlots() {
		if p := state.Placement(open.Slot); open.Target == own && open.Version > record.Version && p.IsInherited() {
			opened.Add(open.Slot)
		}
	}
	return opened
}
