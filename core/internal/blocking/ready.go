package blocking

import (
	"container/heap"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// This file finds the keys that may have become ready, and serves their waiters.

// OnMutation marks an awaited key as ready if the mutation may have filled or deleted it.
func (b *Table) OnMutation(mutation *keyspace.Mutation) {
	switch mutation.Kind {
	case keyspace.FlushAll, keyspace.FlushSlot:
		b.onFlush(mutation)
	case keyspace.SwapDatabases:
		b.onSwap(mutation)
	case keyspace.Insert, keyspace.Add, keyspace.Publish:
		b.makeReady(b.space.Name(mutation.Slot, mutation.Key), false)
	case keyspace.ChangeStream:
		if name := b.space.Name(mutation.Slot, mutation.Key); b.keys[string(name)] != nil && keyspace.StreamChange(mutation.Value).Wakes() {
			b.makeReady(name, false)
		}
	case keyspace.Copy:
		b.makeReady(b.space.Name(mutation.Destination(), mutation.Value), false)
	case keyspace.Rename:
		b.onDelete(mutation)
		b.makeReady(b.space.Name(mutation.Destination(), mutation.Value), false)
	case keyspace.Delete, keyspace.Set:
		b.onDelete(mutation)
	default: // it may remove the key's last element
		b.recheckIfMigrating(mutation)
	}
}

// recheckIfMigrating handles a mutation that may delete an awaited key. If its slot is migrating
// away, the key will be created on the target, so its waiters must be redirected.
func (b *Table) recheckIfMigrating(mutation *keyspace.Mutation) {
	if b.migrating.Contains(mutation.Slot) && b.keys[string(mutation.Key)] != nil {
		b.Recheck = true
	}
}

// onDelete handles an awaited key that was deleted or became a string.
func (b *Table) onDelete(mutation *keyspace.Mutation) {
	b.recheckIfMigrating(mutation)
	if b.gone > 0 {
		b.makeReady(b.space.Name(mutation.Slot, mutation.Key), true)
	}
}

// onFlush is onDelete for all keys of a slot, or of all slots, in the order in which clients
// blocked.
func (b *Table) onFlush(mutation *keyspace.Mutation) {
	b.Recheck = b.Recheck || !b.migrating.Empty()
	if b.gone == 0 {
		return
	}
	for _, w := range b.InOrder() {
		for _, p := range w.entries {
			if slot, _ := b.space.Locate(p.key.key); mutation.Kind == keyspace.FlushAll || slot == mutation.Slot {
				b.makeReady([]byte(p.key.key), true)
			}
		}
	}
}

// onSwap marks the awaited keys of two swapped databases as ready.
func (b *Table) onSwap(mutation *keyspace.Mutation) {
	one, other := mutation.Swapped()
	for _, w := range b.InOrder() {
		if database := w.Client.Session.Database; database == one || database == other {
			for _, p := range w.entries {
				b.makeReady([]byte(p.key.key), false)
			}
		}
	}
}

func (b *Table) makeReady(name []byte, gone bool) {
	key := b.keys[string(name)]
	if key == nil || key.ready || (gone && key.gone == 0) {
		return
	}
	key.ready = true
	b.ready = append(b.ready, key)
	b.dirty.PendingWork = true
}

// Serve answers the clients that CLIENT UNBLOCK has named, and retries those whose keys are ready.
// A nested call does nothing and returns false, because the outer one will do the work.
func (b *Table) Serve() bool {
	if b.serving {
		return false
	}
	b.serving = true
	for len(b.unblocked) > 0 {
		w := b.unblocked[0]
		b.unblocked = b.unblocked[1:]
		switch {
		case b.Of(w.Client) != w:
		case w.failed:
			b.host.Finish(w, command.ErrUnblocked)
		default:
			b.host.Finish(w, nil)
		}
	}
	for len(b.ready) > 0 {
		key := b.ready[0]
		b.ready = b.ready[1:]
		key.ready = false
		b.serveWaiters(key)
	}
	b.unblocked = nil
	b.ready = nil
	b.serving = false
	return true
}

// serveWaiters retries the commands blocked on a key for as long as the key can satisfy them. A
// command that blocks again is not retried twice.
func (b *Table) serveWaiters(key *awaitedKey) {
	b.stopwatch.EndGroup() // earlier time must not be charged to them
	slot, name := b.space.Locate(key.key)
	element := key.waiters.Front()
	for left := key.waiters.Len(); left > 0 && element != nil; left-- {
		w := element.Value.(*Waiter)
		element = element.Next()
		value, found := b.space.Lookup(slot, name, b.at.Wall)
		if !found && key.gone == 0 {
			return
		}
		if b.migration.Waits(slot, name, found, true) || b.migration.Frozen.Contains(slot) {
			b.delay(key)
			return
		}
		if b.awaitsOtherKey(w, slot) {
			b.delay(key)
			continue
		}
		hasWantedType := found && value.Type() == w.wanted
		switch {
		case hasWantedType && w.readsGroup && hasReadAll(value.Stream(), w.group):
			// A retry would deliver nothing, but would log and replicate the consumer's seen time.
			if b.readers[awaitedGroup{key, w.group}] == key.waiters.Len() {
				return
			}
		case hasWantedType || w.orGone:
			b.host.Retry(w)
		}
	}
}

// awaitsOtherKey reports whether a migration makes commands wait on any key of a waiter's command,
// such as the destination of BLMOVE.
func (b *Table) awaitsOtherKey(w *Waiter, slot slots.Slot) bool {
	if !b.migration.HeldKeys.Contains(slot) && !b.migration.Doubtful.Contains(slot) {
		return false
	}
	for key := range w.Client.KeysOf(&w.Request) {
		if _, found := b.space.Lookup(slot, key, b.at.Wall); b.migration.Waits(slot, key, found, true) {
			return true
		}
	}
	return false
}

func (b *Table) delay(key *awaitedKey) {
	if !key.delayed {
		key.delayed = true
		b.delayed = append(b.delayed, key)
	}
}

// HasDelayed reports whether a migration has delayed a waiter since the last Resume.
func (b *Table) HasDelayed() bool { return len(b.delayed) > 0 }

// Resume marks the keys as ready again whose waiters a migration has delayed.
func (b *Table) Resume() {
	for _, key := range b.delayed {
		key.delayed = false
		b.makeReady([]byte(key.key), false)
	}
	b.delayed = b.delayed[:0]
}

// hasReadAll reports whether a consumer group exists and has no entry left to deliver.
func hasReadAll(stream keyspace.StreamView, name string) bool {
	group, found := stream.Group([]byte(name))
	return found && (group.LastID == stream.LastID || group.LastID.Compare(stream.TopID()) >= 0)
}

// retryPause is the time in milliseconds after which a retry that could not run is due again.
const retryPause = 100

// TimeOut answers the blocked clients whose timeout has passed. For those that have asked to be
// retried by now, it marks the keys as ready if mayWrite is set.
func (b *Table) TimeOut(mayWrite bool) {
	for b.NextTimeout <= b.at.Now {
		w := b.timeouts[0]
		if w.timeout <= b.at.Now {
			b.host.Finish(w, nil)
			continue
		}
		w.deadline = min(w.timeout, b.after(retryPause))
		heap.Fix(&b.timeouts, w.index)
		b.NextTimeout = b.timeouts.first()
		if mayWrite {
			for _, p := range w.entries {
				b.makeReady([]byte(p.key.key), false)
			}
		}
	}
}
