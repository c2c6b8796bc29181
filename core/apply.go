package core

import (
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
)

// Apply implements command.Server. Every change to the data of a running node goes through Apply,
// which logs it and notifies the clients that block on, watch or track the key.
func (n *Node) Apply(effect *keyspace.Mutation) {
	if n.follows() && !n.obeying {
		return // a replica changes data only by its primary's entries
	}
	if n.journal.Takes() && !n.logged {
		// Log first, because the mutation may borrow memory that applying it frees.
		if n.journal.Write(effect) {
			n.noteWrite()
		}
	}
	if n.observed {
		n.observe(effect)
	}
	if len(effect.Value) >= largeArgument && n.mayKeepValue(effect) {
		n.space.ApplyOwned(effect)
	} else {
		n.space.ApplyBorrowed(effect)
	}
	n.counters.Changes++
	if n.blocked > 0 || n.sessions.KeysObserved() {
		n.noticeChange(effect)
	}
	if effect.ExpireAt != 0 { // this key may be the next to expire
		if n.expiryBehind > 0 {
			n.mortals++
		}
		n.nextExpiry = min(n.nextExpiry, n.expiryRound(effect.ExpireAt))
	}
}

// interruptCommand attributes the following changes to the node instead of the current client,
// which matters for tracking. It returns that client, or nil.
func (n *Node) interruptCommand() *client {
	c := n.current
	if c != nil {
		n.current = nil
		n.sessions.Begin(nil)
	}
	return c
}

// resumeCommand undoes interruptCommand.
func (n *Node) resumeCommand(c *client) {
	if c != nil {
		n.current = c
		n.sessions.Begin(&c.session)
	}
}

// applyAs applies a change that no command made, and publishes it as the given keyspace event.
func (n *Node) applyAs(event command.Event, effect *keyspace.Mutation) {
	events := n.context.Events
	if events == nil {
		n.Apply(effect)
		return
	}
	n.context.Wall = n.at.Wall
	n.context.SetEvent(event)
	events.Record(effect)
	n.Apply(effect)
	events.Publish()
}

// observe is called before a mutation is applied. It passes the mutation to running exports, slot
// migrations, keyspace notifications and the Observer.
func (n *Node) observe(effect *keyspace.Mutation) {
	if effect.Kind == keyspace.SetLibraries {
		return // all of them are interested only in keys
	}
	for _, e := range n.exports {
		e.snapshot.Before(effect)
	}
	if n.migration.Wrote(effect) {
		n.stirred = true // the migration forwards it at the end of the step
	}
	if !n.halting && n.gatesKeys() { // a key was deleted from a migrating slot
		n.halting, n.stirred = true, true
	}
	if n.current != nil && n.context.Events != nil {
		n.context.Events.Record(effect)
	}
	switch {
	case n.options.Observer == nil:
	case n.current == nil:
		n.options.Observer.Applied(0, 0, effect)
	default:
		n.options.Observer.Applied(n.current.id, n.current.ordinal, effect)
	}
}

// notifyChange reports a mutation to the clients that block on, watch or track its keys.
func (n *Node) noticeChange(effect *keyspace.Mutation) {
	if n.blocked > 0 {
		n.noticeArrival(effect)
	}
	switch effect.Kind {
	case keyspace.SetLibraries:
	case keyspace.FlushAll:
		n.sessions.Flushed(func(string) bool { return true })
	case keyspace.FlushSlot:
		slot := effect.Slot
		n.sessions.Flushed(func(key string) bool { return slots.Of([]byte(key)) == slot })
	case keyspace.Copy:
		n.sessions.Changed(effect.Value, false)
	case keyspace.Rename:
		n.sessions.Changed(effect.Key, true)
		n.sessions.Changed(effect.Value, false)
	default:
		n.sessions.Changed(effect.Key, effect.Kind == keyspace.Delete)
	}
}
