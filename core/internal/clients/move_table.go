package clients

import (
	"slices"

	"github.com/ember-cluster/ember/core/store/session"
)

// fate is what a handover does to something that a client of the primary port can observe or set.
type fate uint8

const (
	// ofShard state is the same on the next primary, for all clients.
	ofShard fate = iota + 1
	// moves state goes along with the connection.
	moves
	// closes state cannot move. A client that has any is closed, which tells it so.
	closes
	// ofNode state describes one node, or the connection's stay there. No reply to a command on
	// data depends on it.
	ofNode
)

// statePart is a row of moveTable.
type statePart struct {
	what string
	fate fate
	// fields names the fields of Client, and of its Session, that hold the state.
	fields string
	// present reports whether a client has state whose fate is closes.
	present func(*Client) bool
}

// moveTable lists everything that a client of the primary port can observe or set. A test fails for
// a field of Client or session.Session that no row names, and for one that does not move as its row
// says. docs/store/standalone.md describes the same for users.
var moveTable = []statePart{
	{what: "keys, their expiry, and function libraries: in the data log", fate: ofShard},
	{what: "users and shared settings: in the configuration, see package shared", fate: ofShard},
	{what: "cached scripts: see scripting/move.go", fate: ofShard},
	{what: "cursors: the next primary restarts the scan, see command/cursor.go", fate: ofShard},

	{what: "HELLO, SELECT, READONLY", fate: moves, fields: "Protocol Database ReadOnly"},
	{what: "CLIENT SETNAME and SETINFO", fate: moves, fields: "Name LibraryName LibraryVersion"},
	{what: "CLIENT REPLY, NO-EVICT and NO-TOUCH", fate: moves, fields: "Replies NoEvict NoTouch"},
	{what: "the login, or Restore fails", fate: moves, fields: "User Authenticated Unrestricted"},
	{what: "MULTI", fate: moves, fields: "Transaction.Open Transaction.Failed Transaction.Changed"},
	{
		what: "the queued commands, which are admitted and queued again", fate: moves,
		fields: "Queue QueueSlot QueueKeys queueBytes Transaction.Commands Transaction.Bytes",
	},
	{what: "WATCH, as Transaction.Changed", fate: moves, fields: "watched"},
	{what: "a blocked command and its timeout", fate: moves, fields: "Waiting BlockedUntil"},
	{what: "input that has not been executed", fate: moves, fields: "Pending Parser recalled"},
	{what: "the scripts on which the client relies", fate: moves, fields: "Scripts"},
	{
		what: "the connection, which the driver describes again", fate: moves,
		fields: "Address LocalAddress TLS PrimaryPort Relay",
	},

	{
		what: "pushes, of which the client would miss some", fate: closes, fields: "subscriptions Monitor Tracking",
		present: func(c *Client) bool { return c.Session.Subscribed() || c.Session.Monitor || c.Session.Tracking.On },
	},
	{
		what: "a command that has begun and has no reply yet", fate: closes, fields: "Out Held Changes Ahead Basis RepliesOwed Asking",
		present: func(c *Client) bool { return c.Out.Len() > 0 || c.Held&^(listed|HeldByKeys) != 0 },
	},
	{
		what: "REPLCONF", fate: closes, fields: "Sync",
		present: func(c *Client) bool { return c.Session.Sync != session.SyncOptions{} },
	},
	{
		what: "QUIT and CLIENT KILL", fate: closes, fields: "Closing Closed closed CloseAfterReply",
		present: func(c *Client) bool { return c.Closing || c.Session.CloseAfterReply },
	},

	{what: "settings that are not shared, CLIENT PAUSE, statistics, and logs such as SLOWLOG", fate: ofNode},
	{what: "CLIENT ID: an earlier one names no client of the next primary", fate: ofNode, fields: "ID Session.ID Connection"},
	{
		what: "what only CLIENT LIST shows", fate: ofNode,
		fields: "CreatedWall UsedWall Received Sent LargestSent LastCommand",
	},
	{
		what: "bookkeeping", fate: ofNode,
		fields: "Ordinal Input HasWaited HasBlocked loggedOut lateInput earlierStalls reserved retained spareLists spareBytes",
	},
	{what: "the last probe", fate: ofNode, fields: "afterStall resetWait passedAt"},
	{what: "what only the clients of other ports have", fate: ofNode, fields: "Unix Sentinel Users Session.Asking Notices"},
	{what: "how the client has logged in, which is unknown at the next primary", fate: ofNode, fields: "Credential"},
	{what: "CLIENT CAPA, because the primary port never redirects", fate: ofNode, fields: "FollowsRedirects"},
}

// Movable reports whether a client could continue on another node without noticing.
func (c *Client) Movable() bool {
	return !slices.ContainsFunc(moveTable, func(part statePart) bool { return part.fate == closes && part.present(c) })
}
