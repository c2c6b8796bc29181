package core

import (
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/replies"
	"github.com/ember-cluster/ember/core/session"
)

// pushes owns the delivery of messages that are not replies: published messages, invalidations and
// MONITOR lines. It also owns the clients to be closed, mostly for not reading them.
type pushes struct {
	// deferred are pushes for the current client, to be sent after its reply. It is empty between
	// commands.
	deferred [][]byte
	// closing are the clients to close after the current command.
	closing []*client
	// room is how many more pushes clients may cause in this step.
	room int
	// waitPosition is the data log position that must be committed before the pushes and published
	// messages of the current command may be sent.
	waitPosition uint64

	counters *Counters
	out      *replies.Out
	dirty    *env.Dirty
}

// maxFanOut limits the pushes that clients can cause in one step. Further commands wait for the
// next step. The last command may exceed the limit by one message per client.
const maxFanOut = 10_000

// Lend implements session.Outbox.
func (n *Node) Lend(message []byte) []byte { return n.at.CopyToArena(message) }

// Push implements session.Outbox. The driver closes a client that does not read its pushes, because
// holding the client would not stop them.
func (n *Node) Push(to *session.Session, message []byte) {
	c := n.clients.byID[to.Connection]
	if c == n.current {
		n.pushes.deferred = append(n.pushes.deferred, message)
		return
	}
	n.pushes.send(c, message)
}

func (ps *pushes) send(c *client, message []byte) {
	ps.room--
	if !ps.out.Push(&c.out, message, ps.waitPosition) {
		ps.counters.OutputOverruns++
		ps.closeLater(c)
	}
}

// sendDeferred sends a client the pushes that its own command caused.
func (ps *pushes) sendDeferred(c *client) {
	for _, message := range ps.deferred {
		ps.send(c, message)
	}
	clear(ps.deferred)
	ps.deferred = ps.deferred[:0]
}

// closeLater closes a client after the current command, which may be iterating over tables that
// contain the client.
func (ps *pushes) closeLater(c *client) {
	if !c.closing {
		c.closing = true
		ps.closing = append(ps.closing, c)
		ps.dirty.PendingWork = true
	}
}

func (n *Node) closePending() {
	for len(n.pushes.closing) > 0 {
		c := n.pushes.closing[0]
		n.pushes.closing = n.pushes.closing[1:]
		if !c.closed {
			n.closeClient(c)
		}
	}
	n.pushes.closing = nil
}

// yield holds a client's next commands until the next step.
func (n *Node) yield(c *client) { n.waits.add(heldByYield, c, n.at.Now) }

// resumeYielded resumes the clients that yielded, if this step may still send pushes.
func (n *Node) resumeYielded() {
	if len(n.waits.list) > 0 && n.pushes.room > 0 {
		n.release(heldByYield, func(*wait) bool { return true })
	}
}
