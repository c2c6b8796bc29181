package shard

import (
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// DiscardGuard keeps the node from deleting all its keys while no other node is known to have them.
// Every such deletion but a client's FLUSHALL first passes allows, which has the keys saved:
//
//	allows: no ──► Options.SaveDiscarded ──► driver: SYNC, file ──► Saved ──► allows: yes
//
//	the deletion                                while the keys are not saved
//	a full sync (allowsFullSync)                the replica stays out of sync
//	a primary has lost all slots (Reconcile)    it hides the keys, and takes no slots
//	a replica leaves its shard (BeforeLeaving)  the command waits, and fails if the save does
type DiscardGuard struct {
	attempt discardAttempt
	// leavers are the commands that wait in BeforeLeaving.
	leavers []func(error)

	store *Store
}

// discardAttempt is the last attempt to save the data.
type discardAttempt struct {
	// saving is set while the driver writes the file.
	saving bool
	// saved is set once the file is durable.
	saved bool
	// changes is the argument of allows that began the save.
	changes uint64
	// retryAt is when a failed save may be tried again.
	retryAt time.Duration
}

// discardRetry is the time between two attempts to save.
const discardRetry = 5 * time.Second

const (
	errKeysUnsaved command.Error = "ERR This replica may have the last copy of its shard's keys, and cannot save them: see its log"
	errPromoted    command.Error = "ERR This node has become a primary meanwhile: nothing was changed"

	errOldCopyUnsaved command.Error = "ERR This replica may have the last copy of its shard's keys, and must load them first: try again"
)

// allows reports whether the keys may be deleted, and otherwise starts a save. changes is the
// node's change count as of which the file must have them.
func (g *DiscardGuard) allows(reason string, changes uint64) bool {
	switch s, last := g.store, &g.attempt; {
	case s.options.SaveDiscarded == nil, s.space.Len()+len(s.space.Libraries()) == 0:
		return true
	case last.saved && last.changes == changes:
		return true
	case !last.saving && s.at.Now >= last.retryAt:
		*last = discardAttempt{saving: true, changes: changes}
		g.log(step.KeysSaving, reason)
		s.options.SaveDiscarded()
	}
	return false
}

// allowsFullSync implements replication.Start.MayDiscard.
func (g *DiscardGuard) allowsFullSync() bool {
	return g.allows("a full sync will replace them, and the primary may lack some", g.store.counters.Changes)
}

// BeforeLeaving calls done once the node may leave its shard, or with the reason why it may not. A
// replica that leaves loses its keys, so it first saves them unless its primary has them all.
func (g *DiscardGuard) BeforeLeaving(done func(error)) {
	s := g.store
	primaryHasKeys := s.machine != nil && s.machine.Status().Redundant
	hasDataset := s.space.Len() > 0 && s.Dumps.Possible()
	switch {
	case s.oldCopy.loadable() && !s.machine.Hears():
		done(errOldCopyUnsaved) // it can be saved only once the node has loaded it
	case !s.Status.Replica() || primaryHasKeys || !hasDataset:
		done(nil)
	case g.allows("this replica leaves its shard, and does not hear its primary", s.counters.Changes):
		done(nil)
	case g.attempt.saving:
		g.leavers = append(g.leavers, done)
	default:
		done(errKeysUnsaved)
	}
}

// Saved takes the outcome of Options.SaveDiscarded.
func (g *DiscardGuard) Saved(failed bool) {
	s, last := g.store, &g.attempt
	last.saved = last.saving && !failed
	last.saving = false
	var refusal error
	if failed {
		last.retryAt = s.at.Now + discardRetry
		refusal = errKeysUnsaved
	} else if !s.Status.Replica() {
		refusal = errPromoted
	}
	leavers := g.leavers
	g.leavers = nil
	for _, done := range leavers {
		done(refusal)
	}
	s.dirty.Cluster = true // for Reconcile, and for what the leavers have proposed
}

// dropData deletes the data of a replica that has left its shard, as Redis does on CLUSTER RESET.
// They would otherwise be served again in its next cluster.
func (g *DiscardGuard) dropData() {
	s := g.store
	if s.space.Len() > 0 {
		g.log(step.KeysDropped, "this replica was reset, or forgotten while it followed its primary")
	}
	s.entries.apply(&keyspace.Mutation{Kind: keyspace.FlushAll})
	s.entries.apply(&keyspace.Mutation{Kind: keyspace.SetLibraries})
	s.SyncNow()
}

func (g *DiscardGuard) log(kind step.LogEventKind, reason string) {
	keys := strconv.Itoa(g.store.space.Len())
	g.store.at.Log(step.LogEvent{
		Event: kind, Details: []step.LogField{{Name: "keys", Value: keys}, {Name: "reason", Value: reason}},
	})
}
