package store

import (
	"time"

	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step"
)

// DiscardGuard keeps a full sync from erasing committed data that the primary may lack:
//
//	first page ──► Options.SaveDiscarded ──► driver: SYNC, file ──► Saved ──► page taken
type DiscardGuard struct {
	attempt discardAttempt

	// save is Options.SaveDiscarded.
	save     func()
	at       *step.Current
	space    *keyspace.Space
	counters *env.Counters
}

// discardAttempt is the last attempt to save the data.
type discardAttempt struct {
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

// allows implements replication.Start.MayDiscard. If the data may not be erased, it starts a save.
func (g *DiscardGuard) allows() bool {
	switch last := &g.attempt; {
	case g.save == nil, g.space.Len()+len(g.space.Libraries()) == 0:
		return true
	case last.saved && last.changes == g.counters.Changes:
		return true
	case !last.saving && g.at.Now >= last.retryAt:
		*last = discardAttempt{saving: true, changes: g.counters.Changes}
		g.save()
	}
	return false
}

// Saved takes the outcome of Options.SaveDiscarded.
func (g *DiscardGuard) Saved(failed bool) {
	last := &g.attempt
	last.saved = last.saving && !failed
	last.saving = false
	if failed {
		last.retryAt = g.at.Now + discardRetry
	}
}

// dropData deletes the data of a replica that has left its shard, as Redis does on CLUSTER RESET.
// They would otherwise be served again in its next cluster.
func (s *Store) dropData() {
	s.entries.apply(&keyspace.Mutation{Kind: keyspace.FlushAll})
	s.entries.apply(&keyspace.Mutation{Kind: keyspace.SetLibraries})
	s.SyncNow()
}

// Copy implements replication.Node.
func (h replicationHost) Copy() replication.Cursor {
	return &fullSyncCursor{h.store.space.CopyAll(), h.store.space, false}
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
	s := h.store
	if p.First {
		s.logKeys(step.FullSyncLoading, "keys_discarded")
		s.Discards.attempt = discardAttempt{}
		s.Rewriter.machine.Abandon()
		s.entries.discard()
		// The machine has forgotten what is durable, and the new data may have the old position.
		s.entries.forgetUnsynced()
		s.recordBoot()
		s.entries.apply(&keyspace.Mutation{Kind: keyspace.FlushAll})
		if !s.space.Labels().IsZero() {
			none := keyspace.Labels{}.Restore()
			s.entries.apply(&none)
		}
		own := s.ownShard()
		s.Copies.advanceRecord(&own)   // the keys that follow are this cluster's
		if s.integrity.rewritesGap() { // a restart ignores all after an open gap
			s.Rewriter.begin(s.held)
		}
	}
	s.entries.applyPage(p)
	if p.Last {
		s.logKeys(step.FullSyncLoaded, "keys")
		s.Copies.compared = comparison{} // the keys of orphans have arrived
	}
}
