package core

import (
	"cmp"
	"container/heap"
	"container/list"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/session"
	"github.com/ember-cluster/ember/core/slots"
)

// A command such as BLPOP that finds nothing leaves its client waiting. It is executed again when one of its keys has got something, behind the
// command that has put it there, and before any other:
//
//	BLPOP a b 0 ──► nothing there ──► waits at a and at b ◄── still nothing: somebody else was faster ──┐
//	                                    │                                                               │
//	RPUSH b x ──► b is ready ───────────┴──► executed again, those who have waited longest first ───────┴──► reply
//
// It can also end by a timeout, by CLIENT UNBLOCK, and when the slot of the keys is not served here any more.
type blocking struct {
	// waitedFor are the keys that clients wait for.
	waitedFor map[string]*awaitedKey
	// gone counts the keys of which somebody wants to know when they are gone.
	gone int
	// ready are the awaited keys that may have got something, in the order in which they did.
	ready []*awaitedKey
	// ended are those who wait no longer since another client has said so (CLIENT UNBLOCK).
	ended []*waiter
	// following says that followUp is at work.
	following bool
	// timeouts are those who do not wait for ever, the next to end first; nextTimeout is when that is, or Never.
	timeouts    timeouts
	nextTimeout time.Duration
	// blocked counts those who wait, arrivals all who ever did.
	blocked  int
	arrivals uint64
	// redirecting says that the slots that are served may have changed since they began to wait.
	redirecting bool
	// again is the client whose command is being executed again.
	again *waiter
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
	row    *command.Spec
	wait   command.Wait
	slot   slots.Slot
	// size is the size of the arguments in bytes, counted like a queued command.
	size int
	// muted is set if the reply is suppressed (CLIENT REPLY), and asking if ASKING preceded the
	// command.
	muted, asking bool
	// entries are the client's elements in the lists of its keys.
	places []placeInLine
	// deadline is when the command times out, or Never. Ties are broken by arrival.
	deadline time.Duration
	arrival  uint64
	// spent is the command's execution time so far.
	spent time.Duration
	// index is the position in the timeout heap, or -1.
	index int
	// unblocked is set by CLIENT UNBLOCK, and failed if that asked for an error reply.
	ended, failed bool
}

type placeInLine struct {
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

// Block implements command.Blocker. A retried command that blocks again moves to the end of the
// line but keeps its deadline.
func (n *Node) Block(wait command.Wait) {
	ctx := &n.context
	w := &waiter{client: n.current, row: ctx.Row, wait: wait, slot: ctx.Slot, muted: ctx.Reply == &n.muted, asking: ctx.Session.Asking, deadline: Never, index: -1}
	if n.again != nil {
		w.wait.Args, w.size, w.deadline, w.arrival = n.again.wait.Args, n.again.size, n.again.deadline, n.again.arrival
	} else {
		w.wait.Args = cloneArguments(wait.Args)
		w.size = queuedOverhead * (1 + len(wait.Args))
		for _, arg := range wait.Args {
			w.size += len(arg)
		}
		if limit := time.Duration(wait.Timeout) * time.Millisecond; wait.Timeout > 0 && wait.Timeout <= int64((Never-n.at.Now)/time.Millisecond) {
			w.deadline = n.at.Now + limit
		}
		n.arrivals++
		w.arrival = n.arrivals
	}
	ctx.Statistics.Postponed(ctx.Row)
	for _, key := range wait.Keys {
		n.await(w, string(key))
	}
	w.wait.Keys = nil // the keys are borrowed
	if w.deadline != Never {
		heap.Push(&n.timeouts, w)
		n.scheduleTimeout()
	}
	n.blocked++
	w.client.held |= heldByKeys
	w.client.waiter, w.client.session.Waiting = w, w.size
	n.queued += w.size
}

func cloneArguments(args [][]byte) [][]byte {
	cloned := make([][]byte, len(args))
	for i, arg := range args {
		cloned[i] = append([]byte{}, arg...)
	}
	return cloned
}

// enqueue adds a waiter to the end of a key's list, unless it is already in it.
func (n *Node) await(w *waiter, name string) {
	for _, p := range w.places {
		if p.key.key == name {
			return
		}
	}
	key := n.waitedFor[name]
	if key == nil {
		if n.waitedFor == nil {
			n.waitedFor = map[string]*awaitedKey{}
		}
		key = &awaitedKey{key: name, slot: w.slot}
		n.waitedFor[name] = key
	}
	if w.wait.OrGone {
		if key.gone++; key.gone == 1 {
			n.gone++
		}
	}
	w.places = append(w.places, placeInLine{key, key.waiters.PushBack(w)})
}

// remove unblocks a client. Its next commands run at the end of the step.
func (n *Node) unblock(w *waiter) {
	for _, p := range w.places {
		p.key.waiters.Remove(p.element)
		if w.wait.OrGone {
			if p.key.gone--; p.key.gone == 0 {
				n.gone--
			}
		}
		if p.key.waiters.Len() == 0 {
			delete(n.waitedFor, p.key.key)
		}
	}
	if w.index >= 0 {
		heap.Remove(&n.timeouts, w.index)
		n.scheduleTimeout()
	}
	n.blocked--
	w.client.held &^= heldByKeys
	w.client.waiter, w.client.session.Waiting = nil, 0
	n.queued -= w.size
}

func (n *Node) scheduleTimeout() {
	n.nextTimeout = Never
	if len(n.timeouts) > 0 {
		n.nextTimeout = n.timeouts[0].deadline
	}
}

// onMutation marks an awaited key as ready if the mutation may have filled or deleted it.
func (n *Node) noticeArrival(effect *keyspace.Mutation) {
	switch effect.Kind {
	case keyspace.FlushAll, keyspace.FlushSlot:
		n.noticeFlush(effect)
	case keyspace.Insert, keyspace.Add:
		n.makeReady(effect.Key, false)
	case keyspace.ChangeStream:
		if n.waitedFor[string(effect.Key)] != nil && keyspace.StreamChange(effect.Value).Wakes() {
			n.makeReady(effect.Key, false)
		}
	case keyspace.Copy:
		n.makeReady(effect.Value, false)
	case keyspace.Rename:
		n.noticeLoss(effect)
		n.makeReady(effect.Value, false)
	case keyspace.Delete, keyspace.Set:
		n.noticeLoss(effect)
	}
}

// onDelete handles an awaited key that was deleted or became a string. If its slot is migrating
// away, the key will be created on the target, so its waiters must be redirected.
func (n *Node) noticeLoss(effect *keyspace.Mutation) {
	if n.migrating.Contains(effect.Slot) && n.waitedFor[string(effect.Key)] != nil {
		n.redirecting = true
	}
	if n.gone > 0 {
		n.makeReady(effect.Key, true)
	}
}

// onFlush is onDelete for all keys of a slot, or of all slots, in the order in which clients
// blocked.
func (n *Node) noticeFlush(effect *keyspace.Mutation) {
	n.redirecting = n.redirecting || !n.migrating.Empty()
	if n.gone == 0 {
		return
	}
	for _, w := range n.waitersInOrder() {
		for _, p := range w.places {
			if effect.Kind == keyspace.FlushAll || p.key.slot == effect.Slot {
				n.makeReady([]byte(p.key.key), true)
			}
		}
	}
}

func (n *Node) makeReady(name []byte, gone bool) {
	key := n.waitedFor[string(name)]
	if key == nil || key.ready || gone && key.gone == 0 {
		return
	}
	key.ready = true
	n.ready = append(n.ready, key)
	n.aftermath = true
}

// runPendingWork does what a command left for afterwards: it serves the clients whose keys are
// ready, and closes the clients passed to closeLater.
func (n *Node) followUp() {
	if n.following || n.standsStill() {
		return // the outer call, or the end of the script, will do it
	}
	n.following = true
	for len(n.ended) > 0 {
		w := n.ended[0]
		n.ended = n.ended[1:]
		if w.client.waiter != w {
			continue
		}
		if w.failed {
			n.endWaiting(w, command.ErrUnblocked)
		} else {
			n.endWaiting(w, nil)
		}
	}
	for len(n.ready) > 0 {
		key := n.ready[0]
		n.ready = n.ready[1:]
		key.ready = false
		n.serveWaiters(key)
	}
	n.ended, n.ready, n.following, n.aftermath = nil, nil, false, false
	n.closeDoomed()
}

// serveWaiters retries the commands blocked on a key for as long as the key can satisfy them. A
// command that blocks again is not retried twice.
func (n *Node) serveWaiters(key *awaitedKey) {
	n.endStretch() // earlier time must not be charged to them
	element := key.waiters.Front()
	for left := key.waiters.Len(); left > 0 && element != nil; left-- {
		w := element.Value.(*waiter)
		element = element.Next()
		value, found := n.space.Lookup(key.slot, []byte(key.key), n.at.Wall)
		if !found && key.gone == 0 || n.migration.Waits(key.slot, []byte(key.key), found, true) {
			return
		}
		if found && value.Type() == w.wait.Type || w.wait.OrGone {
			n.executeAgain(w)
		}
	}
}

// retryWaiter executes a blocked command again. It may block again.
func (n *Node) executeAgain(w *waiter) {
	c, p := w.client, parsed{args: w.wait.Args, row: w.row, slot: w.slot, keys: oneSlot}
	n.unblock(w)
	n.answerWaiter(w, func() {
		n.again = w
		c.session.Asking = w.asking
		err := n.admit(c, &p)
		if err != nil {
			n.refuse(c, &p, err)
		} else {
			if n.options.Observer != nil {
				n.options.Observer.Executed(c.id, c.ordinal)
			}
			ctx := &n.context
			ctx.Args, ctx.Row, ctx.Slot = p.args, p.row, p.slot
			start := len(ctx.Reply.Buf)
			n.timed(p.row, p.args)
			if ctx.Events != nil {
				ctx.Events.Publish()
			}
			n.count(p.row, start)
			if ctx.Session.Tracking.On && p.row.Flags.Has(command.ReadOnly) {
				n.remember(p.row, p.args)
			}
		}
		n.again, c.session.Asking = nil, false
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
	ctx.Session, ctx.Wall, ctx.Reply, ctx.Replica = &c.session, n.at.Wall, &n.out.Writer, n.hides()
	if w.muted {
		n.muted.Buf, n.muted.Protocol = n.muted.Buf[:0], c.session.Protocol
		ctx.Reply = &n.muted
	}
	write()
	n.current = nil
	if len(n.deferred) > 0 {
		n.sendDeferred(c)
	}
	n.sessions.End()
	if c.waiter == nil {
		n.yield(c)
	}
	n.afterCommand(c)
}

// finishWaiter unblocks a client without data. It replies with err, or with a null array.
func (n *Node) endWaiting(w *waiter, err error) {
	n.unblock(w)
	if n.journal.Waits() {
		n.show(w.client, &parsed{args: w.wait.Args, row: w.row})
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
		n.context.Statistics.Took(&command.Execution{Row: w.row, Args: w.wait.Args, Session: &w.client.session, Wall: n.at.Wall, Duration: w.spent}, &n.settings)
		n.count(w.row, start)
	})
}

// timeOutWaiters answers the blocked clients whose deadline has passed.
func (n *Node) endTimeouts() {
	for n.nextTimeout <= n.at.Now {
		n.endWaiting(n.timeouts[0], nil)
	}
}

// Unblock implements command.Blocker. The client is answered after the current command.
func (n *Node) Unblock(s *session.Session, failed bool) bool {
	w := n.byID[s.Connection].waiter
	if w == nil || w.ended {
		return false
	}
	w.ended, w.failed = true, failed
	n.ended = append(n.ended, w)
	n.aftermath = true
	return true
}

// waitersInOrder returns the blocked clients in the order in which they blocked.
func (n *Node) waitersInOrder() []*waiter {
	var waiters []*waiter
	for _, c := range n.byID {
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
	n.redirecting = false
	for _, w := range n.waitersInOrder() {
		if w.client.waiter != w || n.serving && (n.settled.Contains(w.slot) || n.Imports(w.slot)) {
			continue // already answered while handling an earlier waiter, or still served here
		}
		p := parsed{args: w.wait.Args, row: w.row, slot: w.slot, keys: oneSlot}
		if err := n.redirect(w.client, &p); err != nil {
			n.endWaiting(w, err)
		}
	}
}

func (n *Node) checkBlocking() error {
	places := 0
	for name, key := range n.waitedFor { //unordered: any one of the errors will do
		if key.waiters.Len() == 0 || key.key != name {
			return fmt.Errorf("core: nobody waits for %q", name)
		}
		places += key.waiters.Len()
	}
	blocked := 0
	for _, c := range n.byID {
		if c == nil || c.waiter == nil {
			continue
		}
		blocked++
		places -= len(c.waiter.places)
	}
	if blocked != n.blocked || places != 0 || len(n.ready) > 0 && !n.standsStill() {
		return fmt.Errorf("core: %d clients wait, counted as %d, with %d places too many and %d ready keys", blocked, n.blocked, places, len(n.ready))
	}
	return nil
}
