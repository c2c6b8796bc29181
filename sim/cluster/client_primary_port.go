package cluster

import (
	"encoding/binary"
	"net/netip"

	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Invariant: on the primary port, no reply shows that a node is a replica. The operations are part
// of the history, so they must also be linearizable and take effect once.
//
// A client with ClientConfig.PrimaryPort sends its operations to one address. This file plays the
// load balancer, which picks a random entry node, and that node's relay. The relay's streams begin
// at the client's host, so the entry node only supplies its knowledge of the primary.

// balancer is the address of a connection to the primary port.
var balancer = netip.AddrPortFrom(netip.IPv4Unspecified(), primaryPort)

// leg is the part of a connection that one node serves. The stream begins with the leg's index in
// Cluster.legs. Through it, the client and the driver share what the real relay sends in frames.
type leg struct {
	// entry is the index of the entry node, and to the host that it took for the primary.
	entry int
	to    netip.Addr
	log   *facts.Connection
	// session is what the previous node has returned. This one replaces it when it sets returned.
	session  string
	returned bool
	// sent is the client's input, of which the node has been given the first consumed bytes.
	sent     []byte
	consumed int
}

const legHeaderSize = 4

// primaryAccordingTo returns the host to which a node leads clients. That is its own while it knows
// no primary.
func (c *Cluster) primaryAccordingTo(entry int) netip.Addr {
	if d := c.nodes[entry]; d.hasNode() {
		if bus, _ := d.node.Primary(); bus.IsValid() {
			return route(bus).Addr()
		}
	}
	return c.hosts[entry].Address()
}

// openLeg gives a connection a new stream and a new log.
func (c *client) openLeg(conn *connection, entry int, session string) {
	cluster := c.cluster
	conn.log = &facts.Connection{Name: conn.name, To: cluster.addresses[entry]}
	conn.leg = &leg{entry: entry, to: cluster.primaryAccordingTo(entry), log: conn.log, session: session}
	conn.stream = c.bus.OpenStream(netip.AddrPortFrom(conn.leg.to, primaryPort))
	c.bus.SendStream(conn.stream, binary.BigEndian.AppendUint32(nil, uint32(len(cluster.legs))))
	cluster.legs = append(cluster.legs, conn.leg)
	c.gate.legs[conn.stream] = conn.leg
}

// followPrimary is called when a connection's stream has ended. It reports whether the connection
// continues on another node.
func (c *client) followPrimary(conn *connection, reason error) bool {
	old := conn.leg
	if old == nil || !old.returned || reason != nil {
		return false
	}
	c.openLeg(conn, old.entry, old.session)
	if unread := old.sent[old.consumed:]; len(unread) > 0 {
		c.bus.SendStream(conn.stream, unread)
	}
	// The old node must not have executed the unanswered commands, so each is attempted again.
	answered := conn.sent - uint64(len(conn.waiting))
	conn.sent -= answered
	for _, w := range conn.waiting {
		if w.task == nil {
			continue
		}
		if _, grants := w.task.side.(*grant); grants {
			continue
		}
		if load, loads := w.task.side.(*libraryLoad); loads {
			load.Log = conn.log
			load.Ordinal -= answered
			continue
		}
		if w.task.lastAttempt().log == conn.log {
			continue
		}
		again := *w.task.lastAttempt()
		again.log = conn.log
		again.Ordinal -= answered
		w.task.lastAttempt().Harmless = true
		w.task.op.attempted(again)
	}
	return true
}
