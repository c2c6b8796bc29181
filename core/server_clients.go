package core

import (
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/session"
	"github.com/ember-cluster/ember/core/settings"
)

// Disconnect implements command.Server.
func (n *Node) Disconnect(s *session.Session) { n.pushes.closeLater(n.clients.byID[s.Connection]) }

// Describe implements command.Server.
func (n *Node) Describe(s *session.Session) command.Buffers {
	c := n.clients.byID[s.Connection]
	b := command.Buffers{
		Input: len(c.pending), InputRoom: cap(c.pending) - len(c.pending), Reply: cap(n.out.Writer.Buf), Output: c.out.Size(), OutputParts: c.out.Len(),
		Commands: c.ordinal,
	}
	if c.input >= 0 { // its input is being executed
		r := &n.batch.inputs[c.input]
		b.Input, b.InputRoom = len(r.buf)-r.executed, cap(c.pending)
	}
	if c == n.current {
		for _, arg := range n.context.Args {
			b.Arguments += len(arg)
		}
		b.Unsent = n.out.Unsent()
	}
	if n.options.Queued != nil {
		if queued := n.options.Queued(c.id); queued > 0 {
			b.Output += queued
			b.OutputParts++
		}
	}
	b.Total = connectionMemory + b.Input + b.InputRoom + b.Arguments + b.Unsent + b.Output + s.Retained()
	return b
}

// connectionMemory is roughly what an idle client uses in the node and the driver together.
const connectionMemory = 1 << 10

// OutputClass returns the client-output-buffer-limit class of a client. Every client that can
// receive unlimited pushes counts as a subscriber.
func (n *Node) OutputClass(id ClientID) settings.OutputClass {
	c := n.clients.get(id)
	if c != nil && (c.session.Subscribed() || c.session.Monitor || c.session.Tracking.Broadcast) {
		return settings.PubSubOutput
	}
	return settings.NormalOutput
}
