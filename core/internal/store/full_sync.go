package store

import (
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
)

// fullSync owns the progress of the full sync that this node receives as a replica.
type fullSync struct {
	// unsynced is set from the first page until the disk has the last one. The replica does not
	// acknowledge the last page before then, and so cannot join the in-sync set.
	unsynced bool
	// end is the data log position at which the full sync is complete, or 0 while it is not.
	end uint64
	// discard saves the data that the full sync would erase.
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

// DiscardedSaved takes the outcome of Options.SaveDiscarded.
func (s *Store) DiscardedSaved(failed bool) {
	g := &s.fullSync.discard
	g.saving, g.saved = false, g.saving && !failed
	if failed {
		g.retryAt = s.at.Now + discardRetry
	}
}

// mayDiscard implements replication.Start.MayDiscard.
func (s *Store) mayDiscard() bool {
	if s.options.SaveDiscarded == nil || s.space.Len()+len(s.space.Libraries()) == 0 {
		return true
	}
	return s.fullSync.discard.allows(s.at.Now, s.counters.Changes, s.options.SaveDiscarded)
}

// fullSyncAwaitsDisk reports whether a full sync has arrived whole and is not durable yet. It is
// called at the end of each step, and asks for the fsync.
func (s *Store) fullSyncAwaitsDisk() bool {
	switch {
	case !s.fullSync.unsynced || s.machine.Incomplete():
		return false
	case !s.log.IsOpen():
		s.fullSync.unsynced = false
	// the record that completes it is still to be written
	case s.boot.logged.Void || s.rewrite.machine.Gap():
	case s.fullSync.end == 0:
		s.fullSync.end = s.log.Last()
		s.at.Emit(step.Effect{Kind: step.Sync, Log: step.DataLog})
	case s.synced >= s.fullSync.end:
		s.fullSync.unsynced = false
	}
	return s.fullSync.unsynced
}

// dropData deletes the data of a replica that has left its shard, as Redis does on CLUSTER RESET.
// They would otherwise be served again in its next cluster.
func (s *Store) dropData() {
	s.applyReplicated(&keyspace.Mutation{Kind: keyspace.FlushAll})
	s.applyReplicated(&keyspace.Mutation{Kind: keyspace.SetLibraries})
	s.SyncNow()
}

// Copy implements replication.Node.
func (h replicationHost) Copy() replication.Cursor {
	return &fullSyncCursor{h.store.space.Copy(slots.All()), h.store.space, false}
}

// fullSyncCursor reads the data for a full sync: the function libraries, the expiry floor, the
// slots of the databases, the labels, and then the keys.
type fullSyncCursor struct {
	*keyspace.CopyCursor
	space *keyspace.Space
	begun bool
}

// Page implements replication.Cursor.
func (c *fullSyncCursor) Page(dst []byte, bytes int) []byte {
	if !c.begun {
		c.begun = true
		libraries := keyspace.Mutation{Kind: keyspace.SetLibraries, Value: c.space.Libraries()}
		dst = c.space.AppendFloor(libraries.Append(dst))
		dst = c.space.AppendDatabases(dst)
		if labels := c.space.Labels(); !labels.IsZero() {
			restore := labels.Restore()
			dst = restore.Append(dst)
		}
	}
	return c.CopyCursor.Page(dst, bytes)
}

// Load implements replication.Node.
func (h replicationHost) Load(p replication.Page) {
	if p.First {
		h.store.logKeys(step.FullSyncLoading, "keys_discarded")
		gap := h.store.rewrite.machine.Gap()
		h.store.fullSync = fullSync{unsynced: true}
		h.store.rewrite.machine.Abandon()
		h.store.discardEntries()
		// The machine has forgotten what is durable, and the new data may have the old position.
		h.store.entries.unsynced, h.store.entries.tracked = nil, replication.Position{}
		h.store.recordBoot()
		h.store.applyReplicated(&keyspace.Mutation{Kind: keyspace.FlushAll})
		h.store.dropLabels()
		if gap { // a restart ignores everything after a gap that no rewrite has closed
			h.store.beginRewrite(true)
		}
	}
	h.store.applyPage(p.Data)
	if p.Last {
		h.store.logKeys(step.FullSyncLoaded, "keys")
		h.store.copies.compared = comparison{} // the keys of orphans have arrived
	}
}

// applyPage applies a page of a full sync. It decodes all mutations first, so that the keyspace can
// size its tables.
func (s *Store) applyPage(page []byte) {
	s.page = s.page[:0]
	for rest := page; len(rest) > 0; {
		mutation, size, err := keyspace.DecodeMutation(rest)
		if err != nil {
			panic("core: the primary sent invalid mutations: " + err.Error())
		}
		s.page, rest = append(s.page, mutation), rest[size:]
	}
	for i := range s.page {
		s.space.ExpectRun(s.page, i)
		s.applyReplicated(&s.page[i])
	}
	clear(s.page)
	s.page = s.page[:0]
}
