package command

import (
	"slices"
	"strconv"

	"github.com/ember-cluster/ember/core/store/session"
)

// adminOfClients are the flags of the CLIENT subcommands that affect other clients.
const adminOfClients = Admin | NoScript | Loading | Stale

var clientListSpecs = []*Spec{
	{
		Name: "client|info", Arity: 2, Flags: NoScript | Loading | Stale, Categories: ConnectionCategory,
		Tips:  []string{"nondeterministic_output"},
		Group: "connection", Since: "6.2.0", Summary: "Describes this connection.", Complexity: "O(1)",
		Run: func(c *Context) { c.Reply.Verbatim("txt", c.describeSession(c.Session)+"\n") },
	},
	{
		Name: "client|list", Arity: -2, Flags: adminOfClients, Categories: ConnectionCategory,
		Tips:  []string{"nondeterministic_output"},
		Group: "connection", Since: "2.4.0", Summary: "Lists the client connections.",
		Complexity: "O(N) in the number of connections",
		Arguments:  filterArguments,
		Run:        clientList,
	},
	{
		Name: "client|kill", Arity: -3, Flags: adminOfClients, Categories: ConnectionCategory,
		Group: "connection", Since: "2.4.0", Summary: "Closes connections.", Complexity: "O(N) in the number of connections",
		Arguments: []Argument{{Name: "filter", Type: OneOf, Arguments: []Argument{
			{Name: "old-format", Type: StringArgument},
			{Name: "new-format", Type: OneOf, Multiple: true, Arguments: filterArguments},
		}}},
		Run: clientKill,
	},
}

var clientTypes = []Argument{token("NORMAL", ""), token("MASTER", "3.2.0"), token("REPLICA", "5.0.0"), token("PUBSUB", "")}

const (
	errClientID       Error = "ERR Invalid client ID"
	errClientIDTooLow Error = "ERR client-id should be greater than 0"
	errNoClient       Error = "ERR No such client"
)

// clientType is the TYPE filter of CLIENT LIST and CLIENT KILL.
type clientType uint8

const (
	normalClient clientType = iota
	pubsubClient
	// otherClient matches nothing, because Ember nodes do not connect to each other as clients.
	otherClient
)

func typeOfSession(s *session.Session) clientType {
	if s.Subscribed() {
		return pubsubClient
	}
	return normalClient
}

func parseClientType(word []byte) (clientType, error) {
	switch {
	case isWord(word, "normal"):
		return normalClient, nil
	case isWord(word, "pubsub"):
		return pubsubClient, nil
	case isWord(word, "master"), isWord(word, "primary"), isWord(word, "slave"), isWord(word, "replica"):
		return otherClient, nil
	}
	return otherClient, Error("ERR Unknown client type '" + string(quotable(word, len(word))) + "'")
}

// usualClientLine is enough bytes for most lines of CLIENT LIST.
const usualClientLine = 384

func clientList(c *Context) {
	var filter clientFilter
	if err := filter.parse(c, c.Args[2:], errClientID); err != nil {
		c.fail(err)
		return
	}
	sessions := filter.matching(c)
	text := slices.Grow(c.encoded, len(sessions)*usualClientLine)
	for _, s := range sessions {
		text = append(c.appendSession(text, s), '\n')
	}
	c.writeReport(text)
}

// describeSession returns a line of CLIENT LIST without its line ending: the fields of Redis 7.2,
// followed by those added in Redis 8 and Valkey 8.1.
func (c *Context) describeSession(s *session.Session) string {
	return string(c.appendSession(make([]byte, 0, usualClientLine), s))
}

func (c *Context) appendSession(line []byte, s *session.Session) []byte {
	queued := -1
	if s.Transaction.Open {
		queued = s.Transaction.Commands
	}
	redirect := int64(-1)
	if s.Tracking.On {
		redirect = s.Tracking.Redirect
	}
	command := "NULL"
	if s.LastCommand != "" {
		command = s.LastCommand
	}
	buffers := c.Server.Describe(s)
	events := "r"
	if buffers.Output > 0 {
		events = "rw"
	}
	line = strconv.AppendInt(append(line, "id="...), s.ID, 10)
	line = appendTextField(line, " addr=", s.Address)
	line = appendTextField(line, " laddr=", s.LocalAddress)
	line = appendNumberField(line, " fd=", s.Connection)
	line = appendTextField(line, " name=", s.Name)
	line = appendNumberField(line, " age=", secondsSince(s.CreatedWall, c.Wall))
	line = appendNumberField(line, " idle=", secondsSince(s.UsedWall, c.Wall))
	line = appendTextField(line, " flags=", sessionFlags(s))
	line = appendNumberField(line, " db=", s.Database)
	line = appendNumberField(line, " sub=", s.Subscriptions(session.Channel))
	line = appendNumberField(line, " psub=", s.Subscriptions(session.Pattern))
	line = appendNumberField(line, " ssub=", s.Subscriptions(session.ShardChannel))
	line = appendNumberField(line, " multi=", queued)
	line = appendNumberField(line, " watch=", s.WatchedKeys())
	line = appendNumberField(line, " qbuf=", buffers.Input)
	line = appendNumberField(line, " qbuf-free=", buffers.InputRoom)
	line = appendNumberField(line, " argv-mem=", buffers.Arguments)
	line = appendNumberField(line, " multi-mem=", s.Transaction.Bytes)
	line = appendNumberField(line, " rbs=", buffers.Reply)
	line = appendNumberField(line, " rbp=", s.LargestSent)
	line = appendNumberField(line, " obl=", buffers.Unsent)
	line = appendNumberField(line, " oll=", buffers.OutputParts)
	line = appendNumberField(line, " omem=", buffers.Output)
	line = appendNumberField(line, " tot-mem=", buffers.Total)
	line = appendTextField(line, " events=", events)
	line = appendTextField(line, " cmd=", command)
	line = appendTextField(line, " user=", userOf(s))
	line = appendNumberField(line, " redir=", redirect)
	line = appendNumberField(line, " resp=", s.Protocol)
	line = appendTextField(line, " lib-name=", s.LibraryName)
	line = appendTextField(line, " lib-ver=", s.LibraryVersion)
	line = appendNumberField(line, " tot-net-in=", s.Received)
	line = appendNumberField(line, " tot-net-out=", s.Sent)
	line = appendNumberField(line, " tot-cmds=", buffers.Commands)
	return line
}

func appendTextField(line []byte, label, value string) []byte {
	return append(append(line, label...), value...)
}

func appendNumberField[N ~int | ~int32 | ~int64 | ~uint32 | ~uint64](line []byte, label string, value N) []byte {
	return strconv.AppendInt(append(line, label...), int64(value), 10)
}

// userOf returns the name of a client's user, or Redis's placeholder if it has none.
func userOf(s *session.Session) string {
	if s.User == nil {
		return "(superuser)"
	}
	return s.User.Name()
}

// secondsSince returns 0 if the wall clock was set back.
func secondsSince(then, now int64) int64 { return max(0, now-then) / 1000 }

// sessionFlags returns the letters of CLIENT LIST.
func sessionFlags(s *session.Session) string {
	var letters []byte
	for _, flag := range [...]struct {
		set    bool
		letter byte
	}{
		{s.Monitor, 'O'},
		{s.Subscribed(), 'P'},
		{s.Transaction.Open, 'x'},
		{s.Waiting > 0, 'b'},
		{s.Tracking.On, 't'},
		{s.Tracking.BrokenRedirect, 'R'},
		{s.Tracking.Broadcast, 'B'},
		{s.Transaction.Changed, 'd'},
		{s.CloseAfterReply, 'c'},
		{s.Unix, 'U'},
		{s.ReadOnly, 'r'},
		{s.NoEvict, 'e'},
		{s.NoTouch, 'T'},
	} {
		if flag.set {
			letters = append(letters, flag.letter)
		}
	}
	if len(letters) == 0 {
		return "N"
	}
	return string(letters)
}

func clientKill(c *Context) {
	oldForm, options := len(c.Args) == 3, c.Args[2:]
	if oldForm {
		options = [][]byte{[]byte("addr"), c.Args[2]}
	}
	filter := clientFilter{skipSelf: !oldForm}
	if err := filter.parse(c, options, errClientIDTooLow); err != nil {
		c.fail(err)
		return
	}
	slices.Sort(filter.ids)
	filter.ids = slices.Compact(filter.ids)
	killed := 0
	for _, s := range filter.matching(c) {
		if !s.Internal() {
			killed++
			c.disconnect(s)
		}
	}
	switch {
	case !oldForm:
		c.Reply.Int(int64(killed))
	case killed > 0:
		c.ok()
	default:
		c.fail(errNoClient)
	}
}

// disconnect closes a connection: the current one after its reply, any other when the command ends.
func (c *Context) disconnect(s *session.Session) {
	if s == c.Session {
		s.CloseAfterReply = true
		return
	}
	c.Server.Disconnect(s)
}
