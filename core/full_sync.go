package core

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

	at       *step.Current
	counters *Counters
	options  *Options
	space    *keyspace.Space
	boot     *bootRecords
	data     *dataLog
	repl     *replicationState
	rewrite  *logRewrite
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
func (f *fullSync) mayDiscard() bool {
	if f.options.SaveDiscarded == nil || f.space.Len()+len(f.space.Libraries()) == 0 {
		return true
	}
	return f.discard.allows(f.at.Now, f.counters.Changes, f.options.SaveDiscarded)
}

// awaitsDisk reports whether a full sync has arrived whole and is not durable yet. It is called at
// the end of each step, and asks for the fsync.
func (f *fullSync) awaitsDisk() bool {
	switch {
	case !f.unsynced || f.repl.machine.Incomplete():
		return false
	case !f.data.log.IsOpen():
		f.unsynced = false
	// the record that completes it is still to be written
	case f.boot.logged.Void || f.rewrite.machine.Gap():
	case f.end == 0:
		f.end = f.data.log.Last()
		f.at.Emit(Effect{Kind: Sync, Log: DataLog})
	case f.data.synced >= f.end:
		f.unsynced = false
	}
	return f.unsynced
}

// dropData deletes the data of a replica that has left its shard, as Redis does on CLUSTER RESET.
// They would otherwise be served again in its next cluster.
func (n *Node) dropData() {
	n.applyReplicated(&keyspace.Mutation{Kind: keyspace.FlushAll})
	n.applyReplicated(&keyspace.Mutation{Kind: keyspace.SetLibraries})
	n.data.syncNow()
}

// begin resets the state when the first page arrives.
func (f *fullSync) begin() { f.unsynced, f.end, f.discard = true, 0, discardGuard{} }

// Copy implements replication.Node.
func (h replicationHost) Copy() replication.Cursor {
	return &fullSyncCursor{h.node.space.Copy(slots.All()), h.node.space, false}
}

// fullSyncCursor reads the data for a full sync: first the function libraries, then the keys.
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
		dst = libraries.Append(dst)
	}
	return c.CopyCursor.Page(dst, bytes)
}

// Load implements replication.Node.
func (h replicationHost) Load(p replication.Page) {
	if p.First {
		gap := h.node.rewrite.machine.Gap()
		h.node.fullSync.begin()
		h.node.rewrite.machine.Abandon()
		h.node.entries.recordApplied()
		h.node.recordBoot()
		h.node.applyReplicated(&keyspace.Mutation{Kind: keyspace.FlushAll})
		if gap { // a restart ignores everything after a gap that no rewrite has closed
			h.node.beginRewrite(true)
		}
	}
	h.node.applyPage(p.Data)
	h.node.ownership.adoptUnassigned()
}

// applyPage applies a page of a full sync. It decodes all mutations first, so that the keyspace can
// size its tables.
func (n *Node) applyPage(page []byte) {
	n.repl.page = n.repl.page[:0]
	for rest := page; len(rest) > 0; {
		mutation, size, err := keyspace.DecodeMutation(rest)
		if err != nil {
			panic("core: the primary sent invalid mutations: " + err.Error())
		}
		n.repl.page, rest = append(n.repl.page, mutation), rest[size:]
	}
	for i := range n.repl.page {
		n.space.ExpectRun(n.repl.page, i)
		n.applyReplicated(&n.repl.page[i])
	}
	clear(n.repl.page)
	n.repl.page = n.repl.page[:0]
}
