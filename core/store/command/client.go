package command

import (
	"slices"
	"strings"
)

var clientSpec = &Spec{
	Name: "client", Arity: -2,
	Group: "connection", Since: "2.4.0", Summary: "Manages client connections.",
	Complexity: "Depends on the subcommand.",
	Subcommands: slices.Concat(clientIdentitySpecs, clientListSpecs, clientModeSpecs, clientTrackingSpecs, []*Spec{
		helpSpec("client", "connection", "5.0.0", ConnectionCategory),
	}),
}

var clientIdentitySpecs = []*Spec{
	{
		Name: "client|capa", Arity: -3, Flags: NoScript | Loading | Stale, Categories: ConnectionCategory,
		Group: "connection", Since: "8.0.0", Summary: "Declares capabilities of this connection's client.", Complexity: "O(1)",
		Arguments: []Argument{{Name: "capability", Type: StringArgument, Multiple: true}},
		Run:       declareCapabilities,
	},
	{
		Name: "client|id", Arity: 2, Flags: NoScript | Loading | Stale, Categories: ConnectionCategory,
		Group: "connection", Since: "5.0.0", Summary: "Returns the ID of this connection.", Complexity: "O(1)",
		Run: func(c *Context) { c.Reply.Int(c.Session.ID) },
	},
	{
		Name: "client|getname", Arity: 2, Flags: NoScript | Loading | Stale, Categories: ConnectionCategory,
		Group: "connection", Since: "2.6.9", Summary: "Returns the name of this connection.", Complexity: "O(1)",
		Run: clientName,
	},
	{
		Name: "client|maint_notifications", Arity: -3, Flags: NoScript | Loading | Stale, Categories: ConnectionCategory,
		Group: "connection", Since: "8.0.0", Summary: "Asks for a push when slots get a new primary, in cluster mode.", Complexity: "O(1)",
		Arguments: []Argument{
			{Name: "status", Type: OneOf, Arguments: []Argument{
				{Name: "on", Type: TokenArgument, Token: "ON"}, {Name: "off", Type: TokenArgument, Token: "OFF"},
			}},
			{Name: "type", Type: StringArgument, Token: "MOVING-ENDPOINT-TYPE", Optional: true},
		},
		Run: setNotices,
	},
	{
		Name: "client|setname", Arity: 3, Flags: NoScript | Loading | Stale, Categories: ConnectionCategory,
		Group: "connection", Since: "2.6.9", Summary: "Sets the name of this connection.", Complexity: "O(1)",
		Arguments: []Argument{{Name: "connection-name", Type: StringArgument}},
		Run:       setClientName,
	},
	{
		Name: "client|setinfo", Arity: 4, Flags: NoScript | Loading | Stale, Categories: ConnectionCategory,
		Group: "connection", Since: "7.2.0", Summary: "Sets the name or version of this connection's client library.",
		Complexity: "O(1)",
		Arguments: []Argument{{Name: "attr", Type: OneOf, Arguments: []Argument{
			{Name: "libname", Type: StringArgument, Token: "lib-name"}, {Name: "libver", Type: StringArgument, Token: "lib-ver"},
		}}},
		Run: setClientInfo,
	},
}

func clientName(c *Context) {
	if c.Session.Name == "" {
		c.Reply.Null()
		return
	}
	c.Reply.BulkString(c.Session.Name)
}

func setClientName(c *Context) {
	if !printable(c.Args[2]) {
		c.fail(errClientName)
		return
	}
	c.Session.Name = string(c.Args[2])
	c.ok()
}

// declareCapabilities implements CLIENT CAPA, which ignores those that it does not know.
func declareCapabilities(c *Context) {
	for _, word := range c.Args[2:] {
		c.Session.FollowsRedirects = c.Session.FollowsRedirects || isWord(word, "redirect")
	}
	c.ok()
}

const (
	errNoticesNeedCluster Error = "ERR CLIENT MAINT_NOTIFICATIONS is available only in cluster mode"
	errNoticesNeedRESP3   Error = "ERR CLIENT MAINT_NOTIFICATIONS requires RESP3"
	errNoticesHarm        Error = "ERR CLIENT MAINT_NOTIFICATIONS is not available to redis-py. " +
		"Other clients must first send CLIENT SETINFO LIB-NAME, or omit MOVING-ENDPOINT-TYPE"
)

// endpointTypes are the values of MOVING-ENDPOINT-TYPE. They concern only the push MOVING, which a
// node never sends.
var endpointTypes = []string{"internal-ip", "internal-fqdn", "external-ip", "external-fqdn", "none"}

// setNotices implements CLIENT MAINT_NOTIFICATIONS.
func setNotices(c *Context) {
	on, options := isWord(c.Args[2], "on"), c.Args[3:]
	namesEndpoint := len(options) == 2 && isWord(options[0], "moving-endpoint-type") &&
		slices.ContainsFunc(endpointTypes, func(name string) bool { return isWord(options[1], name) })
	switch {
	case !on && !isWord(c.Args[2], "off"), len(options) > 0 && !namesEndpoint:
		c.fail(errSyntax)
	case on && c.standalone():
		c.fail(errNoticesNeedCluster)
	case on && c.Session.Protocol != 3:
		c.fail(errNoticesNeedRESP3)
	case on && mayBeRedisPy(c):
		c.fail(errNoticesHarm)
	default:
		c.Sessions.SetNotices(c.Session, on)
		c.ok()
	}
}

// mayBeRedisPy reports whether a request for notices may come from redis-py, which a notice can hang
// (see core/internal/notices). An application can replace or remove that library's name, so its
// handshake identifies it too: node-redis sends its name first, and go-redis spells in lower case.
func mayBeRedisPy(c *Context) bool {
	if name := c.Session.LibraryName; name != "" {
		return strings.HasPrefix(name, "redis-py")
	}
	return len(c.Args) == 5 && string(c.Args[2]) == "ON" && string(c.Args[3]) == "moving-endpoint-type"
}

func setClientInfo(c *Context) {
	attribute, value := c.Args[2], c.Args[3]
	var field *string
	switch {
	case isWord(attribute, "lib-name"):
		field = &c.Session.LibraryName
	case isWord(attribute, "lib-ver"):
		field = &c.Session.LibraryVersion
	default:
		c.fail(Error("ERR Unrecognized option '" + string(quotable(attribute, len(attribute))) + "'"))
		return
	}
	if !printable(value) {
		c.fail(Error("ERR " + string(attribute) + " cannot contain spaces, newlines or special characters."))
		return
	}
	*field = string(value)
	c.ok()
}

// printable reports whether text has only visible ASCII characters, so that CLIENT LIST can show
// it.
func printable(text []byte) bool {
	for _, c := range text {
		if c < '!' || c > '~' {
			return false
		}
	}
	return true
}
