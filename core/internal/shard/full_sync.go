package shard

import (
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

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
	if s.script.onReplica {
		panic("core: a replica loads a page while a script reads its data")
	}
	if s.asserts() {
		s.assertLoad(p)
	}
	if p.First {
		s.logKeys(step.FullSyncLoading, "keys_discarded")
		s.Discards.attempt = discardAttempt{}
		s.Rewriter.reserve.fullSyncBegun = true
		s.entries.recordAppliedEntries() // they belong to the old copy
		keepsOldCopy := s.oldCopy.keep()
		if !keepsOldCopy {
			s.Rewriter.machine.Abandon()
		}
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
		s.Copies.advanceRecord(&own) // the keys that follow are this cluster's
		// A rewrite of no keys ends at once. It closes an open gap, after which a restart would
		// ignore all records, and it releases what an earlier full sync or shard has left.
		size, _ := s.Rewriter.machine.Size()
		tooLarge := size > s.settings.RewriteMinSize || s.Rewriter.reserve.reached
		if s.integrity.rewritesGap() || (!keepsOldCopy && s.log.IsOpen() && tooLarge) {
			s.Rewriter.begin(s.held)
		}
	}
	s.entries.applyPage(p)
	if p.Last {
		s.logKeys(step.FullSyncLoaded, "keys")
		s.Copies.compared = comparison{} // the keys of orphans have arrived
	}
}
