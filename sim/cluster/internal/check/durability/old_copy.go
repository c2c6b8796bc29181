package durability

import "github.com/ember-cluster/ember/core/marks"

// Invariant: a full sync leaves a replica's complete data in its log until the new ones are
// complete, unless the disk cannot hold both.

// oldCopy is the state of that check at the end of the last step.
type oldCopy struct {
	// logged is set if the node had keys, and its log a complete copy of them.
	logged bool
	// owed is set if a full sync has erased those keys from memory since.
	owed bool
}

func (b *dataLog) checkOldCopy() {
	a, now, c := &b.Disk, &b.Now, &b.oldCopy
	if !b.LogWorks() || b.Outdated() || now.Repl == nil || now.Shard.ID != b.Before.Shard.ID {
		*c = oldCopy{}
		return
	}
	erased := c.logged && b.Hit(marks.FullSyncErased)
	noRoom := b.Hit(marks.OldCopyDropped)
	c.owed = (c.owed || erased) && now.Incomplete && !noRoom
	c.logged = !now.Incomplete && !a.Log.Written.Gap && b.Space().Len() > 0
	if c.owed && !a.Log.InFullSync() {
		b.Failf("recoverable", "has only a part of a full sync, and a restart would not recover its earlier keys")
	}
}
