package core

import (
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/replies"
	"github.com/ember-cluster/ember/core/shard"
)

// This file decides when a reply may be sent. A command runs at once, but its reply is parked
// (package replies) until every write that it reveals is committed: its own, and the last writes to
// the keys that it read. A write is committed when the in-sync replicas have acknowledged it,
// unless replication-ack turns that off, and under appendfsync always when it is also synced. A
// client's later replies wait in order after a parked one.
//
// When a primary is deposed, it cannot learn whether its uncommitted writes survive on the new
// primary. It therefore never sends the replies that wait for replicas, and closes those
// connections, so the clients see an unknown outcome (storeHost.Abandon). The same happens when a
// lost lease times out, and when the shard falls below min-in-sync. Commands that had not run yet
// are redirected with MOVED, and so are blocked clients.

// answerLater reserves the current client's next reply, to be filled in later.
func (n *Node) answerLater() *replies.Reply { return n.out.Promise(&n.current.out) }

// releaseReplies sends the replies that no longer have to wait, and resumes their clients.
func (n *Node) releaseReplies() {
	waiting := n.out.TakeWaiting()
	for _, q := range waiting {
		if c := n.clients.ofQueue(q); c != nil {
			n.releaseTo(c)
			n.out.List(q)
		}
	}
	// Resume only after the list is rebuilt, because new commands may add to it.
	for _, q := range waiting {
		if c := n.clients.ofQueue(q); c != nil {
			n.resume(c)
		}
	}
}

// ofQueue returns the client that owns a queue, or nil if it has disconnected.
func (ct *clientTable) ofQueue(q *replies.Queue) *client {
	if c := ct.byID[q.Client()]; c != nil && &c.out == q {
		return c
	}
	return nil
}

// releaseTo sends a client its ready replies, and closes it if the last one asks for that.
func (n *Node) releaseTo(c *client) {
	if n.BootDurable() && !c.closing && n.out.Release(&c.out) && c.session.CloseAfterReply {
		n.closeClient(c)
	}
}

// lastWriteSeen returns the data log position that must be committed before the client may see
// the reply to a command: the last write to any of its keys. A command that uses data but names no
// key depends on every write.
func (c *client) lastWriteSeen(log *shard.Log, spec *command.Spec, args [][]byte) (position uint64) {
	if spec == nil {
		return 0
	}
	if spec == execSpec {
		for i := range c.queue {
			position = max(position, c.lastWriteSeen(log, c.queue[i].spec, c.queue[i].args))
		}
		return position
	}
	keys, _ := spec.KeyPositions(args)
	for i := range keys.Count {
		position = max(position, log.LastWrite(args[keys.At(i)]))
	}
	if keys.Count == 0 && (spec.Flags&(command.ReadOnly|command.Write) != 0 || inspectsKeys(spec)) {
		return log.Written()
	}
	return position
}

// waitForWrite makes the current client's next replies, and the pushes that its command causes,
// wait until the mutation just logged is committed.
func (n *Node) waitForWrite() {
	n.pushes.waitPosition = n.store.Log().Written()
	if n.current != nil {
		n.current.out.Until = n.pushes.waitPosition
	}
}

// waitForKeys makes the client's next replies, and the pushes that its command causes, wait until
// the last writes to the command's keys are committed.
func (n *Node) waitForKeys(c *client, p *parsed) {
	c.out.Until = max(c.out.Until, c.lastWriteSeen(n.store.Log(), p.spec, p.args))
	n.pushes.waitPosition = c.out.Until
}

// releaseCommitted sends the replies and published messages that no longer have to wait.
func (n *Node) releaseCommitted() {
	for n.dirty.Replies {
		n.dirty.Replies = false
		n.releaseReplies()
		n.heldMessages.release()
		n.store.OnCommitted()
	}
}

// promiseAnswer holds the current client until the returned function is called with its reply.
func (n *Node) promiseAnswer() (answer func(reply []byte)) {
	c, reply := n.current, n.answerLater()
	c.repliesOwed++
	return func(bytes []byte) {
		c.repliesOwed--
		c.releaseIfDone()
		reply.Answer(bytes, n.store.Log().Written())
		n.dirty.Replies = true
	}
}

// promiseReply holds the current client until the returned function is called with the outcome.
func (n *Node) promiseReply() membership.Outcome { return n.promiseReplyAs(command.OutcomeReply) }

// promiseReplyAs is promiseReply with a custom reply format.
func (n *Node) promiseReplyAs(form func(error) []byte) membership.Outcome {
	c, reply := n.current, n.answerLater()
	c.repliesOwed++
	return func(_ uint64, err error) {
		c.repliesOwed--
		c.releaseIfDone()
		answer := func() {
			n.cluster.RepliesReady()
			reply.Answer(form(err), 0)
		}
		if err != nil {
			answer()
			return
		}
		n.cluster.AfterPropagation(answer)
	}
}
