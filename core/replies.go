package core

import (
	"math"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/replies"
	"github.com/ember-cluster/ember/core/settings"
)

// This file decides when a reply may be sent. A command runs at once, but its reply is parked
// (package replies) until every write that it reveals is committed: its own, and the last writes to
// the keys that it read. A write is committed when the in-sync replicas have acknowledged it,
// unless replication-ack turns that off, and under appendfsync always when it is also synced. A
// client's later replies wait in order after a parked one.
//
// When a primary is deposed, it cannot learn whether its uncommitted writes survive on the new
// primary. It therefore never sends the replies that wait for replicas, and closes those
// connections, so the clients see an unknown outcome (endPrimaryTerm). The same happens when a lost
// lease times out (lease.go), and when the shard falls below min-in-sync (checkAckMode). Commands
// that had not run yet are redirected with MOVED, and so are blocked clients.

// replyGate adapts Node to replies.Gate.
type replyGate struct{ node *Node }

// Withholds implements replies.Gate. A reply waits until this boot is durable and its writes are
// committed.
func (g replyGate) Withholds(until uint64) bool {
	return !g.node.BootDurable() || g.node.data.log.Awaits(until)
}

// Doubts implements replies.Gate.
func (g replyGate) Doubts(read time.Duration) bool {
	return g.node.repl.quorumReads && !g.node.repl.machine.Confirms(read)
}

// Reading implements replies.Gate.
func (g replyGate) Reading() time.Duration {
	if !g.node.repl.quorumReads {
		return 0
	}
	return g.node.repl.machine.Confirm()
}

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

// lastWriteSeenBy returns the data log position that must be committed before the client may see
// the reply to a command: the last write to any of its keys. A command that uses data but names no
// key depends on every write.
func (d *dataLog) lastWriteSeenBy(c *client, spec *command.Spec, args [][]byte) (position uint64) {
	if spec == nil {
		return 0
	}
	if spec == execSpec {
		for i := range c.queue {
			position = max(position, d.lastWriteSeenBy(c, c.queue[i].spec, c.queue[i].args))
		}
		return position
	}
	keys, _ := spec.KeyPositions(args)
	for i := range keys.Count {
		position = max(position, d.log.LastWrite(args[keys.At(i)]))
	}
	if keys.Count == 0 && (spec.Flags&(command.ReadOnly|command.Write) != 0 || inspectsKeys(spec)) {
		return d.log.Written()
	}
	return position
}

// waitForWrite makes the current client's next replies, and the pushes that its command causes,
// wait until the mutation just logged is committed.
func (n *Node) waitForWrite() {
	n.pushes.waitPosition = n.data.log.Written()
	if n.current != nil {
		n.current.out.Until = n.pushes.waitPosition
	}
}

// waitForKeys makes the client's next replies, and the pushes that its command causes, wait until
// the last writes to the command's keys are committed.
func (n *Node) waitForKeys(c *client, p *parsed) {
	c.out.Until = max(c.out.Until, n.data.lastWriteSeenBy(c, p.spec, p.args))
	n.pushes.waitPosition = c.out.Until
}

// releaseCommitted sends the replies and published messages that no longer have to wait.
func (n *Node) releaseCommitted() {
	for n.dirty.replies {
		n.dirty.replies = false
		n.releaseReplies()
		n.heldMessages.release()
		n.updateBacklog()
		n.linkLogs()
	}
}

// checkAckMode releases the replies that wait for replicas once none is in sync. If that leaves
// fewer copies than min-in-sync, it closes their connections instead, because the writes were
// executed and must not be acknowledged.
func (n *Node) checkAckMode() {
	if n.repl.machine != nil && n.data.log.NeedsAcks() && !n.repl.needsAcks() {
		if n.repl.isPrimary && n.settings.ReplicationAck == settings.AckInSync && !n.repl.machine.Enough(1) {
			n.closeUncommitted()
		}
		n.data.log.SetNeedsAcks(false)
		n.dirty.replies, n.dirty.cluster = true, true
		n.updateGates()
	}
}

// endPrimaryTerm is called when the node is deposed or starts a new term as primary. It abandons
// everything that waits for replicas, because it cannot learn whether those writes survive.
func (n *Node) endPrimaryTerm() {
	n.closeUncommitted()
	n.acks.abandon()
	n.heldMessages.list, n.heldMessages.bytes = nil, 0
}

// closeUncommitted closes the connections whose replies wait for replicas. It sends no error,
// because the commands were executed, and clients retry automatically after errors such as MOVED.
func (n *Node) closeUncommitted() {
	n.out.Flush()
	for _, q := range n.out.Waiting() {
		if c := n.clients.ofQueue(q); c != nil && (q.AwaitsAny(n.data.log.Awaits) || q.Shows()) {
			n.pushes.closeLater(c)
		}
	}
}

// parkUntilRenumbered is called before the data log is renumbered. It parks the replies that await
// replica acks at the maximum position, until clampPositions gives them a new one.
func (n *Node) parkUntilRenumbered() {
	if !n.data.log.Replicates() {
		return
	}
	n.renumber(func(until uint64) uint64 {
		if n.data.log.Awaits(until) {
			return math.MaxUint64
		}
		return until
	})
}

// clampPositions is called when the data log continues from an earlier position. It lowers every
// awaited position to the log's end, because the log may take long to reach the old ones. The
// rewrite that has just begun restores what was written there.
func (n *Node) clampPositions() {
	last := n.data.log.Last()
	n.renumber(func(until uint64) uint64 { return min(until, last) })
	for i := range n.saves.diskWaits {
		n.saves.diskWaits[i].position = min(n.saves.diskWaits[i].position, last)
	}
	for i := range n.acks.waits {
		n.acks.waits[i].position = min(n.acks.waits[i].position, last)
	}
	n.saves.until, n.saves.next = min(n.saves.until, last), n.saves.now()
	n.migration.LogEndsAt(last)
}

// renumber maps the positions that parked replies and published messages wait for.
func (n *Node) renumber(position func(old uint64) uint64) {
	for _, c := range n.clients.byID {
		if c != nil {
			c.out.Renumber(position)
		}
	}
	for i := range n.heldMessages.list {
		n.heldMessages.list[i].until = position(n.heldMessages.list[i].until)
	}
}

// promiseAnswer holds the current client until the returned function is called with its reply.
func (n *Node) promiseAnswer() (answer func(reply []byte)) {
	c, reply := n.current, n.answerLater()
	c.repliesOwed++
	return func(bytes []byte) {
		c.repliesOwed--
		c.releaseIfDone()
		reply.Answer(bytes, n.data.log.Written())
		n.dirty.replies = true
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
