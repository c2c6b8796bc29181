package client

import (
	"net/netip"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
)

// This file asks for the notices of failovers and migrations, and follows them (Config.Notices).

// reloadsOnNotice reports whether the client treats a notice as go-redis does. The others apply it
// to their slot map, as node-redis does.
func (c *client) reloadsOnNotice() bool { return c.number%4 == 3 }

// askForNotices sends the handshake on a new connection. A node refuses it in RESP2, and in standalone mode.
func (c *client) askForNotices(conn *connection) {
	conn.notices = true
	library := "node-redis"
	if c.reloadsOnNotice() {
		library = "go-redis"
	}
	conn.write(c, nil, "CLIENT", "SETINFO", "LIB-NAME", library)
	conn.write(c, nil, "CLIENT", "MAINT_NOTIFICATIONS", "ON", "moving-endpoint-type", "internal-ip")
}

func isNotice(reply *resp.Value) bool {
	return reply.Kind == resp.KindPush && len(reply.Array) == 3 && string(reply.Array[0].Str) == "SMIGRATED"
}

// followNotice updates the slot map. The check redirect has judged the notice's form and content.
func (c *client) followNotice(conn *connection, notice *resp.Value) {
	if !c.keepsMap() {
		return
	}
	if c.reloadsOnNotice() {
		c.refresh(conn.address)
		return
	}
	for _, entry := range notice.Array[2].Array {
		target, _ := netip.ParseAddrPort(string(entry.Array[1].Str)) // a hostname makes the owner unknown
		for text := range strings.SplitSeq(string(entry.Array[2].Str), ",") {
			moved, _ := slots.ParseRange(text)
			c.cache = append(c.cache, slotOwner{Range: moved, Address: target})
		}
	}
}
