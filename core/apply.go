package core

import (
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
)

// Apply implements command.Server. It is the only door by which data change while the node runs: what is changed here is in the log of the
// data, and whoever watches or tracks the keys is told.
func (n *Node) Apply(effect *keyspace.Effect) {
	if n.follows() && !n.obeying {
		return // only the primary changes data, and says how
	}
	if n.journal.Takes() && !n.logged {
		if n.journal.Write(effect) { // first, since its bytes may be lent by the space
			n.noteWrite()
		}
	}
	if n.observed {
		n.observe(effect)
	}
	if len(effect.Value) >= largeArgument && n.mayKeepValue(effect) {
		n.space.ApplyOwned(effect)
	} else {
		n.space.ApplyLent(effect)
	}
	n.counters.Changes++
	if n.blocked > 0 || n.sessions.Followed() {
		n.noticeChange(effect)
	}
	if effect.ExpireAt != 0 { // this key may be the next
		if n.expiryBehind > 0 {
			n.mortals++
		}
		n.nextExpiry = min(n.nextExpiry, n.expiryRound(effect.ExpireAt))
	}
}

// interruptCommand has the changes from now on be the node's own, also to those who track keys. It returns the client whose command is under way, or nil.
func (n *Node) interruptCommand() *client {
	c := n.current
	if c != nil {
		n.current = nil
		n.sessions.Begin(nil)
	}
	return c
}

// resumeCommand ends that.
func (n *Node) resumeCommand(c *client) {
	if c != nil {
		n.current = c
		n.sessions.Begin(&c.session)
	}
}

// applyAs applies a change that is no command's, and tells those who listen to keyspace events what it is called.
func (n *Node) applyAs(event command.Event, effect *keyspace.Effect) {
	events := n.context.Events
	if events == nil {
		n.Apply(effect)
		return
	}
	n.context.Wall = n.at.Wall
	n.context.Calls(event)
	events.Note(effect)
	n.Apply(effect)
	events.Tell()
}

// observe tells those who follow the data of an effect that is about to be applied: the new owner of its slot, files that are being written, and the observer, who learns whose
// command it was.
func (n *Node) observe(effect *keyspace.Effect) {
	if effect.Kind == keyspace.SetLibraries {
		return // nobody who follows keys
	}
	for _, e := range n.exports {
		e.snapshot.Before(effect)
	}
	if n.migration.Wrote(effect) {
		n.stirred = true // it is sent at the end of the Step
	}
	if !n.halting && n.gatesKeys() { // a key has gone from a slot on its way
		n.halting, n.stirred = true, true
	}
	if n.current != nil && n.context.Events != nil {
		n.context.Events.Note(effect)
	}
	switch {
	case n.options.Observer == nil:
	case n.current == nil:
		n.options.Observer.Applied(0, 0, effect)
	default:
		n.options.Observer.Applied(n.current.id, n.current.ordinal, effect)
	}
}

// noticeChange tells those who wait for, watch or track keys what an effect has changed.
func (n *Node) noticeChange(effect *keyspace.Effect) {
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
