package core

import (
	"cmp"
	"container/heap"
	"container/list"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/session"
	"github.com/ember-cluster/ember/core/slots"
)

// blocking owns the clients that are blocked by commands such as BLPOP. When one of its keys gets
// data, a blocked command is retried after the command that added them, and before any other:
//
//	BLPOP a b 0 ─► no data ─► blocked on a and b ◄─ still no data ─┐
//	                               │                               │
//	RPUSH b x ─► b is ready ───────┴─► retry, oldest first ────────┴─► reply
//
// A client is also unblocked by its timeout, by CLIENT UNBLOCK, and when this node stops serving
// the slot.
type blocking struct {
	keys map[string]*awaitedKey
	// gone counts the keys with a waiter that also wakes when the key is deleted.
	gone int
	// ready are the keys that may have data now, in the order in which they got them.
	ready []*awaitedKey
	// unblocked are the waiters that CLIENT UNBLOCK has named and that await their reply.
	unblocked []*waiter
	// serving is set while runPendingWork runs.
	serving bool
	// timeouts holds the waiters that have a deadline.
	timeouts timeouts
	// nextTimeout caches the earliest deadline, or Never.
	nextTimeout time.Duration
	// count is the number of blocked clients.
	count int
	// arrivals counts all clients that ever blocked, to order them.
	arrivals uint64
	// recheck is set when blocked clients may have to be redirected.
	recheck bool
	// retrying is the waiter whose command is being retried, or nil.
	retrying *waiter

	clients *clientTable
	dirty   *env.Dirty
	slots   *slotRoles
}

// awaitedKey is a key on which clients are blocked.
type awaitedKey struct {
	key  string
	slot slots.Slot
	// waiters holds the *waiter of each client, in order of arrival.
	waiters list.List
	// gone counts the waiters that also wake when the key is deleted.
	gone  int
	ready bool
}

// waiter is a blocked client.
type waiter struct {
	client *client
	spec   *command.Spec
	wait   command.Wait
	slot   slots.Slot
	// size is the size of the arguments in bytes, counted like a queued command.
	size int
	// muted is set if the reply is suppressed (CLIENT REPLY), and asking if ASKING preceded the
	// command.
	muted, asking bool
	// entries are the client's elements in the lists of its keys.
	entries []waiterEntry
	// deadline is when the command times out, or Never. Ties are broken by arrival.
	deadline time.Duration
	arrival  uint64
	// spent is the command's execution time so far.
	spent time.Duration
	// index is the position in the timeout heap, or -1.
	index int
	// unblocked is set by CLIENT UNBLOCK, and failed if that asked for an error reply.
	unblocked, failed bool
}

type waiterEntry struct {
	key     *awaitedKey
	element *list.Element
}

// timeouts is a heap of waiters, ordered by deadline.
type timeouts []*waiter

func (t timeouts) Len() int { return len(t) }
func (t timeouts) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(t[i].deadline, t[j].deadline), cmp.Compare(t[i].arrival, t[j].arrival)) < 0
}
func (t timeouts) Swap(i, j int) {
	t[i], t[j] = t[j], t[i]
	t[i].index, t[j].index = i, j
}
func (t *timeouts) Push(x any) {
	w := x.(*waiter)
	w.index = len(*t)
	*t = append(*t, w)
}
func (t *timeouts) Pop() any {
	last := len(*t) - 1
	w := (*t)[last]
	(*t)[last] = nil
	*t = (*t)[:last]
	w.index = -1
	return w
}

// first returns the earliest deadline, or Never.
func (t timeouts) first() time.Duration {
	if len(t) == 0 {
		return Never
	}
	return t[0].deadline
}

// Block implements command.Blocker. A retried command that blocks again moves to the end of the
// line but keeps its deadline.
func (n *Node) Block(wait command.Wait) {
	ctx := &n.context
	w := &waiter{client: n.current, spec: ctx.Row, wait: wait, slot: ctx.Slot, muted: ctx.Reply == &n.muted, asking: ctx.Session.Asking, deadline: Never, index: -1}
	if n.blocking.retrying != nil {
		w.wait.Args, w.size, w.deadline, w.arrival = n.blocking.retrying.wait.Args, n.blocking.retrying.size, n.blocking.retrying.deadline, n.blocking.retrying.arrival
	} else {
		w.wait.Args = cloneArguments(wait.Args)
		w.size = queuedOverhead * (1 + len(wait.Args))
		for _, arg := range wait.Args {
			w.size += len(arg)
		}
		if limit := time.Duration(wait.Timeout) * time.Millisecond; wait.Timeout > 0 && wait.Timeout <= int64((Never-n.at.Now)/time.Millisecond) {
			w.deadline = n.at.Now + limit
		}
		n.blocking.arrivals++
		w.arrival = n.blocking.arrivals
	}
	ctx.Statistics.Postponed(ctx.Row)
	for _, key := range wait.Keys {
		n.blocking.enqueue(w, string(key))
	}
	w.wait.Keys = nil // the keys are borrowed
	if w.deadline != Never {
		heap.Push(&n.blocking.timeouts, w)
		n.blocking.nextTimeout = n.blocking.timeouts.first()
	}
	n.blocking.count++
	w.client.held |= heldByKeys
	w.client.waiter, w.client.session.Waiting = w, w.size
	n.clients.queued += w.size
}

func cloneArguments(args [][]byte) [][]byte {
	cloned := make([][]byte, len(args))
	for i, arg := range args {
		cloned[i] = append([]byte{}, arg...)
	}
	return cloned
}

// enqueue adds a waiter to the end of a key's list, unless it is already in it.
func (b *blocking) enqueue(w *waiter, name string) {
	for _, p := range w.entries {
		if p.key.key == name {
			return
		}
	}
	key := b.keys[name]
	if key == nil {
		if b.keys == nil {
			b.keys = map[string]*awaitedKey{}
		}
		key = &awaitedKey{key: name, slot: w.slot}
		b.keys[name] = key
	}
	if w.wait.OrGone {
		if key.gone++; key.gone == 1 {
			b.gone++
		}
	}
	w.entries = append(w.entries, waiterEntry{key, key.waiters.PushBack(w)})
}

// remove unblocks a client. Its next commands run at the end of the step.
func (b *blocking) remove(w *waiter) {
	for _, p := range w.entries {
		p.key.waiters.Remove(p.element)
		if w.wait.OrGone {
			if p.key.gone--; p.key.gone == 0 {
				b.gone--
			}
		}
		if p.key.waiters.Len() == 0 {
			delete(b.keys, p.key.key)
		}
	}
	if w.index >= 0 {
		heap.Remove(&b.timeouts, w.index)
		b.nextTimeout = b.timeouts.first()
	}
	b.count--
	w.client.held &^= heldByKeys
	w.client.waiter, w.client.session.Waiting = nil, 0
	b.clients.queued -= w.size
}

// onMutation marks an awaited key as ready if the mutation may have filled or deleted it.
func (b *blocking) onMutation(mutation *keyspace.Mutation) {
	switch mutation.Kind {
	case keyspace.FlushAll, keyspace.FlushSlot:
		b.onFlush(mutation)
	case keyspace.Insert, keyspace.Add:
		b.makeReady(mutation.Key, false)
	case keyspace.ChangeStream:
		if b.keys[string(mutation.Key)] != nil && keyspace.StreamChange(mutation.Value).Wakes() {
			b.makeReady(mutation.Key, false)
		}
	case keyspace.Copy:
		b.makeReady(mutation.Value, false)
	case keyspace.Rename:
		b.onDelete(mutation)
		b.makeReady(mutation.Value, false)
	case keyspace.Delete, keyspace.Set:
		b.onDelete(mutation)
	}
}

// onDelete handles an awaited key that was deleted or became a string. If its slot is migrating
// away, the key will be created on the target, so its waiters must be redirected.
func (b *blocking) onDelete(mutation *keyspace.Mutation) {
	if b.slots.migrating.Contains(mutation.Slot) && b.keys[string(mutation.Key)] != nil {
		b.recheck = true
	}
	if b.gone > 0 {
		b.makeReady(mutation.Key, true)
	}
}

// onFlush is onDelete for all keys of a slot, or of all slots, in the order in which clients
// blocked.
func (b *blocking) onFlush(mutation *keyspace.Mutation) {
	b.recheck = b.recheck || !b.slots.migrating.Empty()
	if b.gone == 0 {
		return
	}
	for _, w := range b.clients.waitersInOrder() {
		for _, p := range w.entries {
			if mutation.Kind == keyspace.FlushAll || p.key.slot == mutation.Slot {
				b.makeReady([]byte(p.key.key), true)
			}
		}
	}
}

func (b *blocking) makeReady(name []byte, gone bool) {
	key := b.keys[string(name)]
	if key == nil || key.ready || gone && key.gone == 0 {
		return
	}
	key.ready = true
	b.ready = append(b.ready, key)
	b.dirty.PendingWork = true
}

// runPendingWork does what a command left for afterwards: it serves the clients whose keys are
// ready, and closes the clients passed to closeLater.
func (n *Node) runPendingWork() {
	if n.blocking.serving || n.scripts.suspended() {
		return // the outer call, or the end of the script, will do it
	}
	n.blocking.serving = true
	for len(n.blocking.unblocked) > 0 {
		w := n.blocking.unblocked[0]
		n.blocking.unblocked = n.blocking.unblocked[1:]
		if w.client.waiter != w {
			continue
		}
		if w.failed {
			n.finishWaiter(w, command.ErrUnblocked)
		} else {
			n.finishWaiter(w, nil)
		}
	}
	for len(n.blocking.ready) > 0 {
		key := n.blocking.ready[0]
		n.blocking.ready = n.blocking.ready[1:]
		key.ready = false
		n.serveWaiters(key)
	}
	n.blocking.unblocked, n.blocking.ready, n.blocking.serving, n.dirty.PendingWork = nil, nil, false, false
	n.closePending()
}

// serveWaiters retries the commands blocked on a key for as long as the key can satisfy them. A
// command that blocks again is not retried twice.
func (n *Node) serveWaiters(key *awaitedKey) {
	n.stopwatch.endGroup() // earlier time must not be charged to them
	element := key.waiters.Front()
	for left := key.waiters.Len(); left > 0 && element != nil; left-- {
		w := element.Value.(*waiter)
		element = element.Next()
		value, found := n.space.Lookup(key.slot, []byte(key.key), n.at.Wall)
		if !found && key.gone == 0 || n.migration.Waits(key.slot, []byte(key.key), found, true) {
			return
		}
		if found && value.Type() == w.wait.Type || w.wait.OrGone {
			n.retryWaiter(w)
		}
	}
}

// retryWaiter executes a blocked command again. It may block again.
func (n *Node) retryWaiter(w *waiter) {
	c, p := w.client, parsed{args: w.wait.Args, spec: w.spec, slot: w.slot, keys: oneSlot}
	n.blocking.remove(w)
	n.answerWaiter(w, func() {
		n.blocking.retrying = w
		c.session.Asking = w.asking
		err := n.admit(c, &p)
		if err != nil {
			n.refuse(c, &p, err)
		} else {
			if n.options.Observer != nil {
				n.options.Observer.Executed(c.id, c.ordinal)
			}
			ctx := &n.context
			ctx.Args, ctx.Row, ctx.Slot = p.args, p.spec, p.slot
			start := len(ctx.Reply.Buf)
			n.runTimed(p.spec, p.args)
			if ctx.Events != nil {
				ctx.Events.Publish()
			}
			n.countCall(p.spec, start)
			if ctx.Session.Tracking.On && p.spec.Flags.Has(command.ReadOnly) {
				n.trackKeys(p.spec, p.args)
			}
		}
		n.blocking.retrying, c.session.Asking = nil, false
	})
}

// answerWaiter calls write to produce a blocked client's reply, and lets the client continue unless
// it has blocked again.
func (n *Node) answerWaiter(w *waiter, write func()) {
	c := w.client
	n.out.To(&c.out)
	n.current = c
	n.sessions.Begin(&c.session)
	ctx := &n.context
	ctx.Session, ctx.Wall, ctx.Reply, ctx.Replica = &c.session, n.at.Wall, &n.out.Writer, n.hidesExpired()
	if w.muted {
		n.muted.Buf, n.muted.Protocol = n.muted.Buf[:0], c.session.Protocol
		ctx.Reply = &n.muted
	}
	write()
	n.current = nil
	if len(n.pushes.deferred) > 0 {
		n.pushes.sendDeferred(c)
	}
	n.sessions.End()
	if c.waiter == nil {
		n.yield(c)
	}
	n.afterCommand(c)
}

// finishWaiter unblocks a client without data. It replies with err, or with a null array.
func (n *Node) finishWaiter(w *waiter, err error) {
	n.blocking.remove(w)
	if n.store.Log().Waits() {
		n.waitForKeys(w.client, &parsed{args: w.wait.Args, spec: w.spec})
	}
	n.answerWaiter(w, func() {
		start := len(n.context.Reply.Buf)
		if err != nil {
			n.context.Reply.Error(err.Error())
		} else {
			if n.options.Observer != nil { // a timeout counts as a last read of the keys
				n.options.Observer.Executed(w.client.id, w.client.ordinal)
			}
			n.context.Reply.NullArray()
		}
		n.context.Statistics.Took(&command.Execution{Row: w.spec, Args: w.wait.Args, Session: &w.client.session, Wall: n.at.Wall, Duration: w.spent}, &n.settings)
		n.countCall(w.spec, start)
	})
}

// timeOutWaiters answers the blocked clients whose deadline has passed.
func (n *Node) timeOutWaiters() {
	for n.blocking.nextTimeout <= n.at.Now {
		n.finishWaiter(n.blocking.timeouts[0], nil)
	}
}

// Unblock implements command.Blocker. The client is answered after the current command.
func (n *Node) Unblock(s *session.Session, failed bool) bool {
	w := n.clients.byID[s.Connection].waiter
	if w == nil || w.unblocked {
		return false
	}
	w.unblocked, w.failed = true, failed
	n.blocking.unblocked = append(n.blocking.unblocked, w)
	n.dirty.PendingWork = true
	return true
}

// waitersInOrder returns the blocked clients in the order in which they blocked.
func (ct *clientTable) waitersInOrder() []*waiter {
	var waiters []*waiter
	for _, c := range ct.byID {
		if c != nil && c.waiter != nil {
			waiters = append(waiters, c.waiter)
		}
	}
	slices.SortFunc(waiters, func(a, b *waiter) int { return cmp.Compare(a.arrival, b.arrival) })
	return waiters
}

// redirectWaiters answers the blocked clients whose keys this node no longer serves, or will be
// created on another node.
func (n *Node) redirectWaiters() {
	n.blocking.recheck = false
	for _, w := range n.clients.waitersInOrder() {
		if w.client.waiter != w || n.serving && (n.slots.stable.Contains(w.slot) || n.Imports(w.slot)) {
			continue // already answered while handling an earlier waiter, or still served here
		}
		p := parsed{args: w.wait.Args, spec: w.spec, slot: w.slot, keys: oneSlot}
		if err := n.redirect(w.client, &p); err != nil {
			n.finishWaiter(w, err)
		}
	}
}

func (n *Node) checkBlocking() error {
	entries := 0
	for name, key := range n.blocking.keys { //unordered: any one of the errors will do
		if key.waiters.Len() == 0 || key.key != name {
			return fmt.Errorf("core: key %q is listed without waiters", name)
		}
		entries += key.waiters.Len()
	}
	blocked := 0
	for _, c := range n.clients.byID {
		if c == nil || c.waiter == nil {
			continue
		}
		blocked++
		entries -= len(c.waiter.entries)
	}
	if blocked != n.blocking.count || entries != 0 || len(n.blocking.ready) > 0 && !n.scripts.suspended() {
		return fmt.Errorf("core: %d clients are blocked, counted as %d, with %d surplus list entries and %d ready keys", blocked, n.blocking.count, entries, len(n.blocking.ready))
	}
	return nil
}
