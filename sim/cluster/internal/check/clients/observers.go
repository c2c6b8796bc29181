package clients

import (
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/history"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// Invariant: whatever changes a key, each client that observes the key learns of it. Its
// transaction does not run, it gets an invalidation and, from a primary, a keyspace notification.

// checkObservation checks one such client against its node's ledger.
func checkObservation(o *facts.Observation, journal *history.Journal) {
	began, ended := o.Log.Snapshot(o.Began), o.Log.Snapshot(o.Ended)
	if began == nil || ended == nil {
		return
	}
	n, name := began.By, string(model.Name(began.Database, []byte(o.Key)))
	// SWAPDB changes no key, so a slot may have belonged to another database for a while.
	// Redis then names that database in a notification, and only a key that stays has been created.
	maySwap := o.Database > 0 && o.Database <= workload.Databases
	change, published, listens := "", false, o.Subscribes && began.Notifies && !maySwap
	for offset, mutation := range n.Ledger.Mutations(began.After, ended.Before) {
		switch {
		case !model.Changes(mutation, name):
		case !o.Existed && removes(mutation, name) && (change == "" || maySwap):
			change = ""
		default:
			change = "a mutation has changed it"
			published = published || (listens && hasEvent(mutation) && journal.IsOwn(n, offset))
		}
	}
	if began.Database != ended.Database { // the ledger has another key under the name
		change = ""
		if o.Existed {
			change = "SWAPDB has replaced it"
		}
	}
	switch {
	case change == "":
	case o.Ran:
		n.Failf("watch", "ran the transaction of %s, which watches %q, although %s", o.Log.Name, name, change)
	case !o.Invalidated:
		n.Failf("tracking", "sent %s no invalidation for %q, although %s", o.Log.Name, name, change)
	case published && !o.Notified:
		n.Failf("notification", "sent %s no notification for %q, although %s", o.Log.Name, name, change)
	}
}

// removes reports whether a mutation of a key only removes it, which changes nothing if the key has
// expired.
func removes(m *keyspace.Mutation, name string) bool {
	renamed := m.Kind == keyspace.Rename && string(m.Key) == name
	return renamed || m.Kind == keyspace.Delete || m.Kind == keyspace.FlushAll || m.Kind == keyspace.FlushSlot
}

// hasEvent reports whether Redis surely publishes an event for a mutation. It has none for a flush,
// for most changes of consumer groups, or for the cardinality that PFCOUNT caches.
func hasEvent(m *keyspace.Mutation) bool {
	const cardinalityAt = 8
	switch m.Kind {
	case keyspace.FlushAll, keyspace.FlushSlot:
		return false
	case keyspace.ChangeStream:
		_, adds := model.AddedID(m)
		return adds
	case keyspace.Overwrite:
		return m.Offset != cardinalityAt
	}
	return true
}
