package command

import (
	"math"
	"time"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/session"
)

// clientModeSpecs change how connections are served.
var clientModeSpecs = []*Spec{
	{
		Name: "client|reply", Arity: 3, Flags: NoScript | Loading | Stale, Categories: ConnectionCategory,
		Group: "connection", Since: "3.2.0", Summary: "Turns replies to this connection on or off, or skips one.", Complexity: "O(1)",
		Arguments: []Argument{{Name: "on-off-skip", Type: OneOf, Arguments: []Argument{token("ON", ""), token("OFF", ""), token("SKIP", "")}}},
		Run:       clientReply,
	},
	{
		Name: "client|pause", Arity: -3, Flags: adminOfClients, Categories: ConnectionCategory,
		Group: "connection", Since: "3.0.0", Summary: "Suspends client commands for a time.", Complexity: "O(1)",
		Arguments: []Argument{
			{Name: "timeout", Type: IntegerArgument},
			{Name: "mode", Type: OneOf, Since: "6.2.0", Optional: true, Arguments: []Argument{token("WRITE", ""), token("ALL", "")}},
		},
		Run: clientPause,
	},
	{
		Name: "client|unpause", Arity: 2, Flags: adminOfClients, Categories: ConnectionCategory,
		Group: "connection", Since: "6.2.0", Summary: "Resumes the clients that CLIENT PAUSE suspended.", Complexity: "O(N) in the number of paused clients",
		Run: func(c *Context) { c.Server.Unpause(); c.ok() },
	},
	{
		Name: "client|unblock", Arity: -3, Flags: adminOfClients, Categories: ConnectionCategory,
		Group: "connection", Since: "5.0.0", Summary: "Wakes a connection that is in a blocking command.", Complexity: "O(1)",
		Arguments: []Argument{
			{Name: "client-id", Type: IntegerArgument},
			{Name: "unblock-type", Type: OneOf, Optional: true, Arguments: []Argument{token("TIMEOUT", ""), token("ERROR", "")}},
		},
		Run: clientUnblock,
	},
	{
		Name: "client|no-evict", Arity: 3, Flags: adminOfClients, Categories: ConnectionCategory,
		Group: "connection", Since: "7.0.0", Summary: "Exempts this connection from client eviction.", Complexity: "O(1)",
		Arguments: onOff,
		Run:       func(c *Context) { c.flip(&c.Session.NoEvict) },
	},
	{
		Name: "client|import-source", Arity: 3, Flags: NoScript | Loading | Stale, Categories: ConnectionCategory,
		Group: "connection", Since: "8.1.0", Summary: "Accepts only OFF, because there is no import mode.", Complexity: "O(1)",
		Arguments: onOff,
		Run:       clientImportSource,
	},
	{
		Name: "client|no-touch", Arity: 3, Flags: NoScript | Loading | Stale, Categories: ConnectionCategory,
		Group: "connection", Since: "7.2.0", Summary: "Stops this connection's reads from updating LRU and LFU data.", Complexity: "O(1)",
		Arguments: onOff,
		Run:       func(c *Context) { c.flip(&c.Session.NoTouch) },
	},
}

var onOff = []Argument{{Name: "enabled", Type: OneOf, Arguments: []Argument{token("ON", ""), token("OFF", "")}}}

const (
	errPauseMode     Error = "ERR CLIENT PAUSE mode must be WRITE or ALL"
	errNoImportMode  Error = "ERR Server is not in import mode"
	errUnblockReason Error = "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR"
)

// clientReply implements CLIENT REPLY. Only ON gets a reply.
func clientReply(c *Context) {
	switch mode := c.Args[2]; {
	case isWord(mode, "on"):
		c.Session.Replies = session.ReplyOn
		c.Reply = c.Unmuted
		c.ok()
	case isWord(mode, "off"):
		c.Session.Replies = session.ReplyOff
	case isWord(mode, "skip"):
		if c.Session.Replies != session.ReplyOff {
			c.Session.Replies = session.ReplySkipNext
		}
	default:
		c.fail(errSyntax)
	}
}

func clientImportSource(c *Context) {
	if isWord(c.Args[2], "off") {
		c.ok()
	} else {
		c.fail(errNoImportMode)
	}
}

func clientPause(c *Context) {
	all := true
	if len(c.Args) > 3 {
		switch mode := c.Args[3]; {
		case len(c.Args) > 4:
			c.fail(wrongSubcommandSyntax(c.Args))
			return
		case isWord(mode, "write"):
			all = false
		case !isWord(mode, "all"):
			c.fail(errPauseMode)
			return
		}
	}
	milliseconds, ok := keyspace.ParseInteger(c.Args[2])
	switch {
	case !ok:
		c.fail(errTimeout)
	case milliseconds > math.MaxInt64-c.Wall:
		c.fail(Error("ERR timeout is out of range"))
	case milliseconds < 0:
		c.fail(errTimeoutNegative)
	default:
		const longest = math.MaxInt64 / int64(time.Millisecond)
		c.Server.Pause(all, time.Duration(min(milliseconds, longest))*time.Millisecond)
		c.ok()
	}
}

func clientUnblock(c *Context) {
	switch {
	case len(c.Args) > 4:
		c.fail(wrongSubcommandSyntax(c.Args))
		return
	case len(c.Args) == 4 && !isWord(c.Args[3], "timeout") && !isWord(c.Args[3], "error"):
		c.fail(errUnblockReason)
		return
	}
	id, ok := c.integer(c.Args[2])
	if !ok {
		return
	}
	s := c.Sessions.Find(id)
	c.writeBit(s != nil && c.Server.Unblock(s, len(c.Args) == 4 && isWord(c.Args[3], "error")))
}

func (c *Context) flip(mode *bool) {
	switch {
	case isWord(c.Args[2], "on"):
		*mode = true
	case isWord(c.Args[2], "off"):
		*mode = false
	default:
		c.fail(errSyntax)
		return
	}
	c.ok()
}
