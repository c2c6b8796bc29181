package core

import (
	"net/netip"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/store/settings"
)

// This file serves the clients of the primary port, in standalone mode. The driver of any node
// leads them to the primary. Invariant: only the primary executes their commands, so they never see
// READONLY or stale data.

// Primary returns where the driver must lead a new client of the primary port: to this node if self
// is set, or else to the node with that bus address. If it returns neither, the client must wait.
func (n *Node) Primary() (bus netip.AddrPort, self bool) {
	if n.keepsPrimaryClients() {
		return bus, n.serving && !n.store.Status.LeaseLost && !n.Loading()
	}
	if primary, has := n.State().PrimaryOf(0); has && primary.ID != n.ID() {
		bus, _ = n.cluster.BusAddress(primary.ID)
	}
	return bus, false
}

// keepsPrimaryClients reports whether the node is the primary, as far as it knows.
func (n *Node) keepsPrimaryClients() bool {
	return n.slots.Owned.Contains(0) && n.store.Status.Primary && !n.store.Status.LeaseTimedOut
}

func (n *Node) primaryClientOpened(c *clients.Client, returned string) {
	input, ok := n.restoreSession(c, returned)
	if !ok {
		n.clients.Close(c)
		return
	}
	if !n.keepsPrimaryClients() { // it was deposed while the driver opened the connection
		n.moveClient(c)
	}
	n.receive(c, input)
	n.finishInputs()
}

// restoreSession continues the session of a client that has come from the previous primary, and
// returns the input that is left to execute.
func (n *Node) restoreSession(c *clients.Client, returned string) (input []byte, ok bool) {
	if returned == "" {
		return nil, true
	}
	moved, ok := n.clients.Restore(c, []byte(returned), n.options.Databases)
	for _, args := range moved.Queue {
		p, known := n.batch.Requeue(c, args)
		if !known || !n.permitsQueued(c, &p) { // the nodes differ in rename-command or users
			return nil, false
		}
		n.clients.Enqueue(c, &p, 0)
	}
	n.scripts.RestoreScripts(c, moved.Scripts)
	return moved.Input, ok
}

// permitsQueued reports whether EXEC would let a client run a command that it has queued.
func (n *Node) permitsQueued(c *clients.Client, p *clients.Request) bool {
	n.context.Session = &c.Session
	return n.context.Permits(p.Spec, p.Args)
}

// moveClient sends a client of the primary port on to the next primary, or closes it if it could
// not continue there.
func (n *Node) moveClient(c *clients.Client) {
	if c.Held&clients.HeldByMove != 0 {
		return
	}
	w := n.blocking.Of(c)
	skipsReply := w != nil && w.Muted && c.Session.Replies == session.ReplyOn
	runsScript := n.scripts.Suspended() && n.scripts.Running.Client == c
	if !c.Movable() || skipsReply || runsScript || n.mayLoseWriteOf(c) {
		n.clients.Close(c)
		return
	}
	var blocked clients.Blocked
	if w != nil {
		blocked = w.Command()
		n.blocking.Remove(w)
	}
	n.clients.Recall(c, blocked, n.scripts.ScriptsOf(c))
}

// mayLoseWriteOf reports whether the next primary may lack a write for which a client awaits no
// reply. The client would take later replies there, such as that to WAIT, for proof of the write.
func (n *Node) mayLoseWriteOf(c *clients.Client) bool {
	log := n.store.Log()
	if n.settings.ReplicationAck == settings.AckAsync { // it is unknown whose writes they are
		return c.Ordinal > 0 && log.Replicated() < log.Last()
	}
	return log.Awaits(c.Out.Until) // CLIENT REPLY has turned the reply off
}
