package blocking

import (
	"cmp"
	"container/heap"
	"container/list"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/internal/stopwatch"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// Host executes and answers the commands of blocked clients.
type Host interface {
	// Retry removes a waiter and executes its command again, with Table.Retrying set.
	Retry(*Waiter)
	// Finish removes a waiter and answers it with err, or with a null array.
	Finish(w *Waiter, err error)
}

// Table owns the blocked clients.
type Table struct {
	// waiters is indexed by ClientID. The entries of clients that are not blocked are nil.
	waiters []*Waiter
	keys    map[string]*awaitedKey
	// readers counts the waiters of each consumer group.
	readers map[awaitedGroup]int
	// gone counts the keys with a waiter that also wakes when the key is deleted.
	gone int
	// ready are the keys that may have data now, in the order in which they got them.
	ready []*awaitedKey
	// delayed are the keys with a waiter that was not retried because of a migration.
	delayed []*awaitedKey
	// unblocked are the waiters that CLIENT UNBLOCK has named and that await their reply.
	unblocked []*Waiter
	// serving is set while Serve runs.
	serving bool
	// timeouts holds the waiters that have a deadline.
	timeouts timeouts
	// NextTimeout caches the earliest deadline, or Never.
	NextTimeout time.Duration
	// Count is the number of blocked clients.
	Count int
	// arrivals counts all clients that ever blocked, to order them.
	arrivals uint64
	// Recheck is set when blocked clients may have to be redirected.
	Recheck bool
	// Retrying is the waiter whose command is being retried, or nil.
	Retrying *Waiter

	host      Host
	clients   *clients.Table
	stopwatch *stopwatch.Stopwatch
	migration *migration.Machine
	migrating *slots.Set
	at        *step.Current
	space     *keyspace.Space
	dirty     *env.Dirty
}

// NewTable returns an empty table. migrating are the slots that leave the node key by key.
func NewTable(e *env.Env, host Host, table *clients.Table, sw *stopwatch.Stopwatch, m *migration.Machine, migrating *slots.Set) Table {
	return Table{
		NextTimeout: step.Never, host: host, clients: table, stopwatch: sw, migration: m, migrating: migrating,
		at: e.At, space: e.Space, dirty: e.Dirty, readers: map[awaitedGroup]int{},
	}
}

// awaitedKey is a key on which clients are blocked.
type awaitedKey struct {
	// key is the key's name among all databases; see keyspace.Space.Name.
	key string
	// waiters holds the *waiter of each client, in order of arrival.
	waiters list.List
	// gone counts the waiters that also wake when the key is deleted.
	gone int
	// ready and delayed are set while the key is in the table's list of that name.
	ready, delayed bool
}

// awaitedGroup is a consumer group of an awaited key.
type awaitedGroup struct {
	key  *awaitedKey
	name string
}

// Waiter is a blocked client.
type Waiter struct {
	Client *clients.Client
	// Request is the command to retry.
	Request clients.Request
	// Muted is set if the reply is suppressed (CLIENT REPLY). Asking and Caching are set if ASKING
	// or CLIENT CACHING preceded the command.
	Muted, Asking, Caching bool
	// Spent is the command's execution time so far.
	Spent time.Duration

	// wanted is the type that a key must get. orGone also wakes the client if a key is deleted.
	wanted keyspace.Type
	orGone bool
	// readsGroup is set if the client waits only for new entries of the consumer group named group.
	readsGroup bool
	group      string
	// size is the size of the arguments in bytes, counted like a queued command.
	size int
	// entries are the client's elements in the lists of its keys.
	entries []waiterEntry
	// room saves the allocation of entries for a single key.
	room [1]waiterEntry
	// timeout is when the command times out, or Never. deadline is earlier if the command has asked
	// to be retried before that. Ties are broken by arrival.
	timeout, deadline time.Duration
	arrival           uint64
	// index is the position in the timeout heap, or -1.
	index int
	// unblocked is set by CLIENT UNBLOCK, and failed if that asked for an error reply.
	unblocked, failed bool
}

// Command returns what another node needs to continue the wait.
func (w *Waiter) Command() clients.Blocked {
	return clients.Blocked{Args: w.Request.Args, Timeout: w.timeout}
}

type waiterEntry struct {
	key     *awaitedKey
	element *list.Element
}

// Of returns a client's waiter, or nil if it is not blocked.
func (b *Table) Of(c *clients.Client) *Waiter {
	if c.Held&clients.HeldByKeys == 0 {
		return nil
	}
	return b.waiters[c.ID]
}

// Block blocks the current client. A retried command that blocks again moves to the end of the line
// but keeps its timeout.
func (b *Table) Block(ctx *command.Context, wait command.Wait, muted bool) {
	w := b.Retrying // reused, because one new entry of a stream can retry many readers
	if w == nil {
		w = b.newWaiter(wait)
	}
	w.Request = clients.Request{Spec: ctx.Spec, Args: w.Request.Args, Slot: ctx.Slot, Keys: clients.OneSlot}
	w.Muted = muted
	w.Asking = ctx.Session.Asking
	w.Caching = ctx.Session.Tracking.Caching
	w.wanted = wait.Type
	w.orGone = wait.OrGone
	w.index = -1
	w.deadline = min(w.timeout, b.after(wait.RetryAfter))
	ctx.Statistics.Postponed(ctx.Spec)
	w.entries = w.entries[:0]
	for _, key := range wait.Keys {
		b.enqueue(w, b.space.Name(ctx.Slot, key))
	}
	if w.deadline != step.Never {
		heap.Push(&b.timeouts, w)
		b.NextTimeout = b.timeouts.first()
	}
	b.Count++
	for int(w.Client.ID) >= len(b.waiters) {
		b.waiters = append(b.waiters, nil)
	}
	b.waiters[w.Client.ID] = w
	b.clients.SetBlocked(w.Client, w.size)
	if b.migrating.Contains(ctx.Slot) {
		b.Recheck = true // eviction may have deleted the keys since the command was routed
	}
}

// newWaiter returns the waiter of a command that blocks for the first time.
func (b *Table) newWaiter(wait command.Wait) *Waiter {
	b.arrivals++
	w := &Waiter{Client: b.clients.Current, timeout: b.after(wait.Timeout), arrival: b.arrivals}
	w.entries = w.room[:0]
	w.readsGroup = wait.Group != nil
	w.group = string(wait.Group)
	w.Request.Args = clients.CloneArguments(wait.Args)
	w.size = clients.QueuedOverhead * (1 + len(wait.Args))
	for _, arg := range wait.Args {
		w.size += len(arg)
	}
	if c := w.Client; c.BlockedUntil > 0 && c.Ordinal == 1 {
		w.timeout = c.BlockedUntil
	}
	return w
}

// after returns the time some milliseconds from now, or Never for 0.
func (b *Table) after(milliseconds int64) time.Duration {
	if milliseconds <= 0 || milliseconds > int64((step.Never-b.at.Now)/time.Millisecond) {
		return step.Never
	}
	return b.at.Now + time.Duration(milliseconds)*time.Millisecond
}

// enqueue adds a waiter to the end of a key's list, unless it is already in it.
func (b *Table) enqueue(w *Waiter, name []byte) {
	key := b.keys[string(name)]
	if key != nil && key.waiters.Back().Value == w {
		return
	}
	if key == nil {
		if b.keys == nil {
			b.keys = map[string]*awaitedKey{}
		}
		key = &awaitedKey{key: string(name)}
		b.keys[key.key] = key
	}
	if w.orGone {
		key.gone++
		if key.gone == 1 {
			b.gone++
		}
	}
	if w.readsGroup {
		b.readers[awaitedGroup{key, w.group}]++
	}
	w.entries = append(w.entries, waiterEntry{key, key.waiters.PushBack(w)})
}

// Remove unblocks a client. Its next commands run at the end of the step.
func (b *Table) Remove(w *Waiter) {
	for _, p := range w.entries {
		p.key.waiters.Remove(p.element)
		if w.orGone {
			p.key.gone--
			if p.key.gone == 0 {
				b.gone--
			}
		}
		if w.readsGroup {
			b.removeReader(awaitedGroup{p.key, w.group})
		}
		if p.key.waiters.Len() == 0 {
			delete(b.keys, p.key.key)
		}
	}
	if w.index >= 0 {
		heap.Remove(&b.timeouts, w.index)
		b.NextTimeout = b.timeouts.first()
	}
	b.Count--
	b.waiters[w.Client.ID] = nil
	b.clients.SetBlocked(w.Client, 0)
}

func (b *Table) removeReader(group awaitedGroup) {
	if left := b.readers[group] - 1; left > 0 {
		b.readers[group] = left
	} else {
		delete(b.readers, group)
	}
}

// Unblock runs CLIENT UNBLOCK, and reports whether the client was blocked. Serve answers it, with
// an error if failed is set.
func (b *Table) Unblock(c *clients.Client, failed bool) bool {
	w := b.Of(c)
	if w == nil || w.unblocked {
		return false
	}
	w.unblocked = true
	w.failed = failed
	b.unblocked = append(b.unblocked, w)
	b.dirty.PendingWork = true
	return true
}

// InOrder returns the waiters in the order in which they blocked.
func (b *Table) InOrder() []*Waiter {
	waiters := slices.DeleteFunc(slices.Clone(b.waiters), func(w *Waiter) bool { return w == nil })
	slices.SortFunc(waiters, func(a, b *Waiter) int { return cmp.Compare(a.arrival, b.arrival) })
	return waiters
}

// Sizes returns, for INFO, how many waiters have a timeout, how many keys are awaited, and how many
// of those wake a waiter when they are deleted.
func (b *Table) Sizes() (timeouts, keys, orGone int) { return len(b.timeouts), len(b.keys), b.gone }

// Check verifies the invariants that hold between steps. Keys may be ready only while a script is
// suspended.
func (b *Table) Check(scriptSuspended bool) error {
	entries := 0
	for name, key := range b.keys { //unordered: any one of the errors will do
		if key.waiters.Len() == 0 || key.key != name {
			return fmt.Errorf("core: key %q is listed without waiters", name)
		}
		entries += key.waiters.Len()
	}
	blocked, readers := 0, map[awaitedGroup]int{}
	for _, c := range b.clients.ByID {
		if c == nil || b.Of(c) == nil {
			continue
		}
		w := b.Of(c)
		blocked++
		entries -= len(w.entries)
		for _, p := range w.entries {
			if w.readsGroup {
				readers[awaitedGroup{p.key, w.group}]++
			}
		}
	}
	if !maps.Equal(readers, b.readers) {
		return fmt.Errorf("core: the readers of groups are %v, counted as %v", readers, b.readers)
	}
	if blocked != b.Count || entries != 0 || (len(b.ready) > 0 && !scriptSuspended) {
		return fmt.Errorf("core: %d clients are blocked, counted as %d, with %d surplus list entries and %d ready keys",
			blocked, b.Count, entries, len(b.ready))
	}
	if first := b.timeouts.first(); b.NextTimeout != first {
		return fmt.Errorf("core: blocking.nextTimeout is cached as %v, but is %v", b.NextTimeout, first)
	}
	return nil
}
