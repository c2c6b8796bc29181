package client

import (
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/transport"
)

// In standalone mode a client follows the guidelines for Sentinel clients. It asks any node for the
// primary, and sends nothing on a new connection until HELLO has confirmed the role. From then on
// it relies on the node to close the connection when it is deposed, so a node that fails to do that
// serves stale reads, and the history is not linearizable.

// confirmRole handles the reply to HELLO. It closes a connection that needs the primary and has
// reached a replica.
func (c *client) confirmRole(conn *connection, hello *resp.Value) {
	if !conn.anyRole && !slices.ContainsFunc(hello.Array, func(v resp.Value) bool { return string(v.Str) == "master" }) {
		c.findPrimary(conn.address)
		c.closeConnection(conn)
		return
	}
	conn.confirm()
}

// confirm sends the commands that the connection has held back.
func (conn *connection) confirm() {
	conn.unconfirmed = false
	if len(conn.held) > 0 {
		conn.Send(conn.held)
	}
}

// findPrimary makes the client forget a node that is not the primary, and ask for the one that is.
func (c *client) findPrimary(not transport.Address) {
	c.cache.forget(not)
	if c.hasPolicy() {
		c.reload()
	} else {
		c.refresh(c.randomMember())
	}
}

// sentinelAnswered routes all keys to the node that a Sentinel has named, if it has named one.
func (c *client) sentinelAnswered(conn *connection, reply *resp.Value) {
	if reply.Kind == resp.KindNull {
		return
	}
	var primary netip.AddrPort
	if len(reply.Array) == 2 {
		primary, _ = netip.ParseAddrPort(string(reply.Array[0].Str) + ":" + string(reply.Array[1].Str))
	}
	if !primary.IsValid() {
		c.cannotUse(conn.address, reply, "SENTINEL")
		return
	}
	c.cache = slotCache{{Range: slots.Range{Last: slots.Count - 1}, Address: primary}}
}
