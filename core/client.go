package core

import (
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/step/marks"
)

// This file handles the events of client connections, whose state is in package clients.

// clientHost adapts Node to clients.Host.
type clientHost struct{ node *Node }

// Resume implements clients.Host.
func (h clientHost) Resume(c *clients.Client) { h.node.resume(c) }

// ResumeOne implements clients.Host.
func (h clientHost) ResumeOne(c *clients.Client) { h.node.executeNext(c) }

// Unblock implements clients.Host.
func (h clientHost) Unblock(c *clients.Client) { h.node.blocking.Remove(h.node.blocking.Of(c)) }

func (n *Node) clientClosed(e *ClientClosed) {
	if c := n.clients.Get(e.Client); c != nil {
		if e.Overrun {
			n.counters.OutputOverruns++
		}
		n.clients.Return(c)
		n.clients.Remove(c)
	}
}

func (n *Node) clientInputEnded(e *ClientInputEnded) {
	if c := n.clients.Get(e.Client); c != nil {
		n.clients.EndInput(c)
	}
}

func (n *Node) clientBatch(batch *ClientBatch) {
	if n.memory.Limit > 0 || n.settings.ClientMemory != 0 {
		n.clients.PollUnread()
	}
	if n.settings.ClientMemory != 0 {
		n.clients.Evict(n.memory.Limit)
	}
	for i := range batch.Inputs {
		input := &batch.Inputs[i]
		if c := n.clients.Get(input.Client); c != nil {
			n.counters.Inputs++
			n.counters.InputBytes += uint64(len(input.Bytes))
			c.Session.Received += uint64(len(input.Bytes))
			if !n.budget.IsOpen() && !c.Waits() {
				n.clients.Yield(c)
			}
			n.receive(c, input.Bytes)
		}
	}
	n.finishInputs()
}

func (n *Node) clientDrained(e *ClientDrained) {
	if c := n.clients.Get(e.Client); c != nil {
		n.clients.Drained(c)
	}
}

// resume executes the input that arrived while the client was held.
func (n *Node) resume(c *clients.Client) {
	if c.Waits() || c.Closed || len(c.Pending) == 0 {
		return
	}
	if n.budget.IsSpent() {
		n.clients.Yield(c)
		return
	}
	n.options.Marks.Hit(marks.HeldClientResumed)
	n.receive(c, nil)
	n.finishInputs()
}
