package core

import (
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/store/settings"
)

// Lend implements session.Outbox.
func (n commandHost) Lend(message []byte) []byte { return n.at.CopyToArena(message) }

// Push implements session.Outbox.
func (n commandHost) Push(to *session.Session, message []byte) { n.clients.Push(to, message) }

// Disconnect implements command.Server.
func (n commandHost) Disconnect(s *session.Session) {
	n.clients.CloseLater(n.clients.ByID[s.Connection])
}

// OutputClass returns the client-output-buffer-limit class of a client. Every client that can
// receive unlimited pushes counts as a subscriber.
func (n *Node) OutputClass(id ClientID) settings.OutputClass {
	c := n.clients.Get(id)
	if c != nil && (c.Session.Subscribed() || c.Session.Monitor || c.Session.Tracking.Broadcast) {
		return settings.PubSubOutput
	}
	return settings.NormalOutput
}

// Unauthenticated reports whether a client must authenticate, and never has. A driver should buffer
// little output for it.
func (n *Node) Unauthenticated(id ClientID) bool {
	c := n.clients.Get(id)
	return c != nil && c.Session.NeverAdmitted(n.access.users)
}

// Blocked reports whether a client waits in a command such as BLPOP or WAIT, for the end of a
// pause or a probe, or for its turn. Such a client is not idle.
func (n *Node) Blocked(id ClientID) bool {
	c := n.clients.Get(id)
	if c == nil {
		return false
	}
	isHeld := c.Held&clients.HeldByPause != 0 || c.AwaitsTurn() || c.Out.Probing()
	return isHeld || n.blocking.Of(c) != nil || c.RepliesOwed > 0
}

// Broadcast implements command.Server.
func (n commandHost) Broadcast(shard bool, channel, message []byte) {
	n.publisher.Broadcast(shard, channel, message, n.clients.WaitPosition)
}

// Describe implements command.Server.
func (n commandHost) Describe(s *session.Session) command.Buffers { return n.info.Describe(s) }
