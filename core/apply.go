package core

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// Apply implements command.Server. Every change to the data of a running node goes through Apply,
// which logs it and notifies the clients that block on, watch or track the key.
func (n *Node) Apply(mutation *keyspace.Mutation) {
	if !n.store.MayChangeData() {
		panic("core: a replica was about to change its data without an entry of its primary")
	}
	mutation.Standalone = n.space.Standalone()
	if len(mutation.Value) >= n.clients.LargeArgument || n.dropsString(mutation) {
		n.applyLarge(mutation)
	} else {
		// Log first, because the mutation may borrow memory that applying it frees.
		if n.store.Logs() && n.store.Write(mutation) {
			n.waitForWrite()
		}
		if n.observed {
			n.observe(mutation)
		}
		n.space.ApplyBorrowed(mutation)
	}
	n.counters.Changes++
	if n.blocking.Count > 0 || n.sessions.KeysObserved() {
		n.notifyChange(mutation)
	}
	if mutation.ExpireAt != 0 { // this key may be the next to expire
		if n.expiry.cycleSize > 0 {
			n.expiry.countTTLs(mutation)
		}
		n.expiry.next = min(n.expiry.next, n.expiry.cycleAfter(mutation.ExpireAt))
	}
}

// applyAs applies a change that no command made, and publishes it as the given keyspace event.
func (n *Node) applyAs(event command.Event, mutation *keyspace.Mutation) {
	events := n.context.Events
	if events == nil {
		n.Apply(mutation)
		return
	}
	// A script's command may be the cause, and the script's clock must not advance.
	wall := n.context.Wall
	n.context.Wall = n.at.Wall
	n.context.SetEvent(event)
	events.Record(mutation)
	n.Apply(mutation)
	n.publishIfOwn(events, mutation)
	n.context.Wall = wall
}

// publishIfOwn publishes the events of a change that no command made. If the source of an open slot
// may still have the key, they wait for its answer, as a command would.
func (n *Node) publishIfOwn(events *command.Events, mutation *keyspace.Mutation) {
	if !n.migration.Elsewhere(mutation.Slot, mutation.Key) {
		events.Publish()
		return
	}
	publish := events.Defer()
	n.migration.Withhold(mutation.Slot, mutation.Key, func() {
		n.waitForWrite() // the change may still be uncommitted
		publish()
	})
	n.dirty.Cluster = true
}

// observe is called before a mutation is applied. It passes the mutation to running exports, slot
// migrations, keyspace notifications and the Observer.
func (n *Node) observe(mutation *keyspace.Mutation) {
	if mutation.Kind.IsMetadata() {
		if observer, ok := n.options.Observer.(interface{ AppliedMetadata(*keyspace.Mutation) }); ok {
			observer.AppliedMetadata(mutation)
		}
		return // the others are interested only in keys
	}
	n.exports.Before(mutation)
	if n.migration.Wrote(mutation) {
		n.dirty.Cluster = true // the migration forwards it at the end of the step
	}
	if !n.gates.mayBlock && n.blockedSlots.anyKeys() { // a key was deleted from a migrating slot
		n.gates.mayBlock = true
		n.dirty.Cluster = true
	}
	if n.clients.Current != nil && n.context.Events != nil {
		n.context.Events.Record(mutation)
	}
	switch {
	case n.options.Observer == nil:
	case n.clients.Current == nil:
		n.options.Observer.Applied(0, 0, mutation)
	default:
		n.options.Observer.Applied(n.clients.Current.ID, n.clients.Current.Ordinal, mutation)
	}
}

// notifyChange reports a mutation to the clients that block on, watch or track its keys.
func (n *Node) notifyChange(mutation *keyspace.Mutation) {
	if n.blocking.Count > 0 {
		n.blocking.OnMutation(mutation)
	}
	changed := func(slot slots.Slot, key []byte, deleted bool) {
		n.sessions.ChangedAs(n.space.Name(slot, key), key, deleted)
	}
	switch mutation.Kind {
	case keyspace.SetLibraries, keyspace.PutLibrary, keyspace.DeleteLibrary, keyspace.SetLabels, keyspace.SetFloor, keyspace.Stage:
	case keyspace.FlushAll:
		n.sessions.Flushed(func(string) bool { return true })
	case keyspace.FlushSlot:
		slot := mutation.Slot
		if n.space.Standalone() { // the slot is a database
			n.sessions.Flushed(func(name string) bool { own, _ := n.space.Locate(name); return own == slot })
		} else {
			n.sessions.SlotFlushed(slot)
		}
	case keyspace.SwapDatabases:
		onDatabasesSwapped(n, mutation)
	case keyspace.Copy:
		changed(mutation.Destination(), mutation.Value, false)
	case keyspace.Rename:
		changed(mutation.Slot, mutation.Key, true)
		changed(mutation.Destination(), mutation.Value, false)
	default:
		changed(mutation.Slot, mutation.Key, mutation.Kind == keyspace.Delete)
	}
}
