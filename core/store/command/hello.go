package command

import "github.com/ember-cluster/ember/core/store/keyspace"

var helloSpec = &Spec{
	Name: "hello", Arity: -1, Flags: NoScript | Loading | Stale | Fast | NoAuth | AllowBusy, Categories: ConnectionCategory,
	Group: "connection", Since: "6.0.0", Summary: "Negotiates the protocol version and describes the server.",
	Complexity: "O(1)",
	Arguments: []Argument{{Name: "arguments", Type: Block, Optional: true, Arguments: []Argument{
		{Name: "protover", Type: IntegerArgument},
		{Name: "auth", Type: Block, Token: "AUTH", Optional: true, Arguments: []Argument{
			{Name: "username", Type: StringArgument}, {Name: "password", Type: StringArgument},
		}},
		{Name: "clientname", Type: StringArgument, Token: "SETNAME", Optional: true},
	}}},
	IsSecret: hidesHello,
	Run:      hello,
}

const (
	errProtocolNotInteger Error = "ERR Protocol version is not an integer or out of range"
	errProtocol           Error = "NOPROTO unsupported protocol version"
	errWrongPassword      Error = "WRONGPASS invalid username-password pair or user is disabled."
	errClientName         Error = "ERR Client names cannot contain spaces, newlines or special characters."
)

// hello implements HELLO. It changes nothing unless all options are valid.
func hello(c *Context) {
	version := int64(c.Session.Protocol)
	options := c.Args[1:]
	if len(options) > 0 {
		var err error
		if version, err = parseProtocol(options[0]); err != nil {
			c.fail(err)
			return
		}
		options = options[1:]
	}
	given, err := parseHelloOptions(options)
	if err != nil {
		c.fail(err)
		return
	}
	if given.user != nil && !c.logIn(given.user, given.password) {
		c.fail(errWrongPassword)
		return
	}
	if !c.Session.Admitted(c.Users) {
		c.fail(errHelloNoAuth)
		return
	}
	if given.name != nil {
		c.Session.Name = string(given.name)
	}
	c.Session.Protocol = int(version)
	c.Reply.Protocol = c.Session.Protocol
	c.describeServer()
}

func parseProtocol(text []byte) (int64, error) {
	version, ok := keyspace.ParseInteger(text)
	if !ok {
		return 0, errProtocolNotInteger
	}
	if version != 2 && version != 3 {
		return 0, errProtocol
	}
	return version, nil
}

// helloOptions are the options of HELLO, each nil if it is not given. If one is repeated, the last
// wins.
type helloOptions struct{ name, user, password []byte }

func parseHelloOptions(options [][]byte) (given helloOptions, err error) {
	for len(options) > 0 {
		switch {
		case isWord(options[0], "auth") && len(options) >= 3:
			given.user, given.password = options[1], options[2]
			options = options[3:]
		case isWord(options[0], "setname") && len(options) >= 2:
			if !printable(options[1]) {
				return given, errClientName
			}
			given.name = options[1]
			options = options[2:]
		default:
			option := options[0]
			return given, Error("ERR Syntax error in HELLO option '" + string(quotable(option, len(option))) + "'")
		}
	}
	return given, nil
}

// describeServer writes the reply to HELLO.
func (c *Context) describeServer() {
	role := "master"
	if !c.isPrimary() {
		role = "replica"
	}
	view := c.Server.View()
	self, _ := view.State.Node(view.Self)
	w := c.Reply
	if self.Zone == "" {
		w.Map(7)
	} else {
		w.Map(8)
	}
	w.BulkString("server")
	w.BulkString("redis")
	w.BulkString("version")
	w.BulkString(c.version())
	w.BulkString("proto")
	w.Int(int64(w.Protocol))
	w.BulkString("id")
	w.Int(c.Session.ID)
	w.BulkString("mode")
	w.BulkString(c.mode())
	w.BulkString("role")
	w.BulkString(role)
	w.BulkString("modules")
	w.Array(0)
	if self.Zone != "" { // as in Valkey
		w.BulkString("availability_zone")
		w.BulkString(self.Zone)
	}
}

// isPrimary reports whether the node is its shard's primary. A node without a shard counts as a
// primary without slots.
func (c *Context) isPrimary() bool {
	view := c.Server.View()
	shard, ok := view.State.ShardOf(view.Self)
	return !ok || shard.Primary == view.Self
}
