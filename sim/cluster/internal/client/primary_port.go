package client

import (
	"net/netip"

	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// Invariant: on the primary port, no reply shows that a node is a replica. The operations are part
// of the history, so they must also be linearizable and take effect once.
//
// A client with Config.PrimaryPort sends its operations to one address. This file plays the
// load balancer, which picks a random entry node, and that node's relay. The relay's streams begin
// at the client's host, so the entry node only supplies its knowledge of the primary.

// Balancer is the address of a connection to the primary port.
var Balancer = netip.AddrPortFrom(netip.IPv4Unspecified(), layout.PrimaryPort)

// openLeg gives a connection a new stream and a new log.
func (c *client) openLeg(conn *connection, entry int, session string) {
	leg, to, header := c.env.NewLeg(conn.name, entry, session)
	conn.leg = leg
	conn.log = leg.Log
	conn.Open(c.bus, to)
	conn.Conn.Send(header)
}

// followPrimary is called when a connection's stream has ended. It reports whether the connection
// continues on another node.
func (c *client) followPrimary(conn *connection, reason error) bool {
	old := conn.leg
	if old == nil || !old.Returned || reason != nil {
		return false
	}
	c.openLeg(conn, old.Entry, old.Session)
	if unread := old.Sent[old.Consumed:]; len(unread) > 0 {
		conn.Send(unread)
	}
	// The old node must not have executed the unanswered commands, so each is attempted again.
	answered := conn.sent - uint64(len(conn.waiting))
	conn.sent -= answered
	for _, w := range conn.waiting {
		if w.task == nil {
			continue
		}
		if load, loads := w.task.side.(*libraryLoad); loads {
			load.Log = conn.log
			load.Ordinal -= answered
		}
		if w.task.side != nil || w.task.lastAttempt().log == conn.log {
			continue
		}
		again := *w.task.lastAttempt()
		again.log = conn.log
		again.Ordinal -= answered
		w.task.lastAttempt().Harmless = true
		w.task.op.Attempts = append(w.task.op.Attempts, again)
	}
	return true
}
