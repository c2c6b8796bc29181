package core

import (
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
)

// fullSync is the state of the full sync that this node receives as a replica.
type fullSync struct {
	// unsynced is set from the first page until the disk has the last one. The replica does not
	// acknowledge the last page before then, and so cannot join the in-sync set.
	unsynced bool
	// end is the data log position at which the full sync is complete, or 0 while it is not.
	end uint64
	// discard is the saving of data that the full sync would erase.
	discard discardGuard
}

// discardGuard keeps a full sync from erasing committed data that the primary may lack:
//
//	first page ──► Options.SaveDiscarded ──► driver: SYNC, file ──► DiscardedSaved ──► page taken
type discardGuard struct {
	// saving is set while the driver writes the file.
	saving bool
	// saved is set once the file is durable.
	saved bool
	// changes is the node's change count when the save began. The file is current while it holds.
	changes uint64
	// retryAt is when a failed save may be tried again.
	retryAt time.Duration
}

// discardRetry is the time between two attempts to save.
const discardRetry = 5 * time.Second

// DiscardedSaved reports the outcome of Options.SaveDiscarded.
type DiscardedSaved struct {
	// Failed is set if there is no durable file. The node then keeps its data and tries again.
	Failed bool
}

func (*DiscardedSaved) event() {}

// allows reports whether the data may be erased after so many changes. If not, it starts a save.
func (g *discardGuard) allows(now time.Duration, changes uint64, save func()) bool {
	switch {
	case g.saved && g.changes == changes:
		return true
	case !g.saving && now >= g.retryAt:
		*g = discardGuard{saving: true, changes: changes}
		save()
	}
	return false
}

func (g *discardGuard) onSaved(now time.Duration, e *DiscardedSaved) {
	g.saving, g.saved = false, g.saving && !e.Failed
	if e.Failed {
		g.retryAt = now + discardRetry
	}
}

// mayDiscard implements replication.Start.MayDiscard.
func (h copiesHost) mayDiscard() bool {
	n := h.node
	if n.options.SaveDiscarded == nil || n.space.Len()+len(n.space.Libraries()) == 0 {
		return true
	}
	return n.fullSync.discard.allows(n.at.Now, n.counters.Changes, n.options.SaveDiscarded)
}

// awaitsDisk reports whether a full sync has arrived whole and is not durable yet. It is called at
// the end of each step, and asks for the fsync.
func (h copiesHost) awaitsDisk() bool {
	n, s := h.node, &h.node.fullSync
	switch {
	case !s.unsynced || n.copies.Void():
		return false
	case !n.journal.IsOpen():
		s.unsynced = false
	case n.life.Void || n.round.Gap(): // the record that completes it is still to be written
	case s.end == 0:
		s.end = n.journal.Last()
		n.at.Emit(Effect{Kind: Sync, Log: DataLog})
	case n.synced >= s.end:
		s.unsynced = false
	}
	return s.unsynced
}

// dropData deletes the data of a replica that has left its shard, as Redis does on CLUSTER RESET.
// They would otherwise be served again in its next cluster.
func (h copiesHost) dropData() {
	n := h.node
	n.follow(&keyspace.Mutation{Kind: keyspace.FlushAll})
	n.follow(&keyspace.Mutation{Kind: keyspace.SetLibraries})
	migrationHost{n}.Secure()
}
