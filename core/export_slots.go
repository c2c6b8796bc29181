package core

import (
	"fmt"

	"github.com/ember-cluster/ember/core/internal/slotlock"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/session"
)

// This file decides which slots a snapshot for a backup contains. It has a slot only if the node
// would answer a read of any of its keys at that instant, so a client that collects each slot once,
// from whichever node offers it, has neither a stale copy nor a partial one. Other shards may be
// down, as under cluster-allow-reads-when-down. A line before the file says what it contains:
//
//	+SLOTS cluster whole 0-100 200        all keys of these slots
//	+SLOTS cluster migrating@version 7    the keys that the source of an open slot still has
//	+SLOTS cluster importing@version 7    the keys that its target has
//
// Keys of an open slot move only to the target. The source's part, with the other keys from a later
// target's part of the same version, therefore misses none.

const (
	errExportDown       command.Error = "TRYAGAIN The cluster is down"
	errExportNoLease    command.Error = "TRYAGAIN This node is not a primary with a lease"
	errExportNoSlots    command.Error = "TRYAGAIN The slots are migrating, or belong to another node"
	errExportLocked     command.Error = "ERR This node is in the middle of a restore-cluster, which has locked slots"
	errExportStandalone command.Error = "ERR In standalone mode a snapshot has all slots"
)

// slotExport is a view of Node for such a snapshot.
type slotExport struct{ *Node }

// announce writes the line before the file and returns its slots, or returns an error and writes
// nothing.
func (e slotExport) announce(ctx *command.Context) (slots.Set, error) {
	status := &e.store.Status
	switch {
	case e.Joining() || e.view.Outdated:
		return slots.Set{}, errExportDown
	case status.Replica() || status.LeaseLost || status.LacksKeys():
		return slots.Set{}, errExportNoLease
	case status.LogFailed && e.store.Commits.Newest() > 0:
		return slots.Set{}, command.LogFailed(e.store.Log().Failure())
	}
	requested, _ := slots.ParseSet(ctx.Session.Sync.Slots) // REPLCONF has checked it
	offered, part := e.offer(requested, &ctx.Session.Sync)
	switch {
	case requested.Intersect(e.slots.Owned).Overlaps(slotlock.Locked(e.space)):
		return slots.Set{}, errExportLocked
	case offered.Empty():
		return offered, errExportNoSlots
	case e.space.Standalone() && offered.Len() < slots.Count:
		return offered, errExportStandalone
	}
	if status.QuorumReads {
		e.clients.Current.Out.Read = e.store.Commits.Reading()
	}
	ctx.Reply.Simple(fmt.Sprintf("SLOTS %v %s %v", e.State().Cluster.Public(), part, offered))
	return offered, nil
}

// offer returns the requested slots that the node can export, and which of their keys it has.
func (e slotExport) offer(requested slots.Set, request *session.SyncOptions) (offered slots.Set, part string) {
	offered = requested.Subtract(e.migration.Frozen).Subtract(e.migration.Doubtful).Subtract(*e.store.Copies.Unusable())
	slot, found := offered.Next(0)
	if !request.OpenSlot || !found {
		return offered.Intersect(e.slots.Stable), "whole"
	}
	switch open, _ := e.State().OpenSlotOf(slot); {
	case e.slots.Migrating.Contains(slot):
		return offered, fmt.Sprintf("migrating@%d", open.Version)
	case e.Imports(slot):
		return offered, fmt.Sprintf("importing@%d", open.Version)
	}
	return slots.Set{}, ""
}
