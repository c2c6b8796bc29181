package core

import (
	"time"

	"github.com/ember-cluster/ember/core/replies"
)

// replyGate adapts Node to replies.Gate.
type replyGate struct{ node *Node }

// Withholds implements replies.Gate. A reply waits until this boot is durable and its writes are
// committed.
func (g replyGate) Withholds(until uint64) bool {
	return !g.node.Open() || g.node.journal.Awaits(until)
}

// Doubts implements replies.Gate.
func (g replyGate) Doubts(read time.Duration) bool {
	return g.node.confirming && !g.node.copies.Confirms(read)
}

// Reading implements replies.Gate.
func (g replyGate) Reading() time.Duration {
	if !g.node.confirming {
		return 0
	}
	return g.node.copies.Confirm()
}

// answerLater reserves the current client's next reply, to be filled in later.
func (n *Node) answerLater() *replies.Reply { return n.out.Promise(&n.current.out) }

// releaseReplies sends the replies that no longer have to wait, and resumes their clients.
func (n *Node) releaseReplies() {
	waiting := n.out.TakeWaiting()
	for _, q := range waiting {
		if c := n.clientOf(q); c != nil {
			n.releaseTo(c)
			n.out.List(q)
		}
	}
	// Resume only after the list is rebuilt, because new commands may add to it.
	for _, q := range waiting {
		if c := n.clientOf(q); c != nil {
			n.resume(c)
		}
	}
}

// ofQueue returns the client that owns a queue, or nil if it has disconnected.
func (n *Node) clientOf(q *replies.Queue) *client {
	if c := n.byID[q.Client()]; c != nil && &c.out == q {
		return c
	}
	return nil
}

// releaseTo sends a client its ready replies, and closes it if the last one asks for that.
func (n *Node) releaseTo(c *client) {
	if n.Open() && !c.doomed && n.out.Release(&c.out) && c.session.CloseAfterReply {
		n.close(c)
	}
}
