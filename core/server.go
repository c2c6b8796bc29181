package core

import (
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/topology"
)

// View implements command.Server.
func (n *Node) View() *topology.View {
	n.view.Wall, n.view.FailReason = n.at.Wall, n.cluster.FailReason()
	n.view.Messages = n.cluster.MessageCounts()
	n.view.TLS = n.current != nil && n.current.session.TLS
	if seen := n.seenBy(n.current); seen != n.State() {
		n.proposedView = n.view
		n.proposedView.State = seen
		return &n.proposedView
	}
	return &n.view
}

// Parameters implements command.Server.
func (n *Node) Parameters() []settings.Parameter { return n.options.Parameters }

// Random implements command.Server.
func (n *Node) Random() *random.Stream { return n.options.Random }

// ClientName returns a connection's CLIENT SETNAME, or "".
func (n *Node) ClientName(id ClientID) string {
	if c := n.client(id); c != nil {
		return c.session.Name
	}
	return ""
}
