package command

import (
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
)

var logTypeArgument = Argument{Name: "type", Type: OneOf, Arguments: []Argument{
	token("SLOW", ""), token("LARGE-REQUEST", ""), token("LARGE-REPLY", ""),
}}

var commandLogSpec = &Spec{
	Name: "commandlog", Arity: -2,
	Group: "server", Since: "8.1.0", Summary: "Inspects the logs of slow commands, large requests and large replies.",
	Complexity: "Depends on the subcommand.",
	Subcommands: []*Spec{
		{
			Name: "commandlog|get", Arity: 4, Flags: Admin | Loading | Stale,
			Tips:  []string{"request_policy:all_nodes", "nondeterministic_output"},
			Group: "server", Since: "8.1.0", Summary: "Returns the newest entries of a log.", Complexity: "O(N) in the entries returned",
			Arguments: []Argument{{Name: "count", Type: IntegerArgument}, logTypeArgument},
			Run:       commandLogGet,
		},
		{
			Name: "commandlog|len", Arity: 3, Flags: Admin | Loading | Stale,
			Tips:  []string{"request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output"},
			Group: "server", Since: "8.1.0", Summary: "Counts the entries of a log.", Complexity: "O(1)",
			Arguments: []Argument{logTypeArgument},
			Run:       func(c *Context) { c.withLog(func(l *slowLog) { c.Reply.Int(int64(len(l.entries))) }) },
		},
		{
			Name: "commandlog|reset", Arity: 3, Flags: Admin | Loading | Stale,
			Tips:  []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			Group: "server", Since: "8.1.0", Summary: "Empties a log.", Complexity: "O(N) in the entries",
			Arguments: []Argument{logTypeArgument},
			Run:       func(c *Context) { c.withLog(func(l *slowLog) { l.entries = nil; c.ok() }) },
		},
		helpSpec("commandlog", "server", "8.1.0", 0),
	},
}

const errLogType Error = "ERR type should be one of the following: slow, large-request, large-reply"

// withLog calls use with the log that the last argument names, or writes an error reply.
func (c *Context) withLog(use func(*slowLog)) {
	switch name := c.Args[len(c.Args)-1]; {
	case isWord(name, "slow"):
		use(&c.Statistics.slow)
	case isWord(name, "large-request"):
		use(&c.Statistics.largeRequests)
	case isWord(name, "large-reply"):
		use(&c.Statistics.largeReplies)
	default:
		c.fail(errLogType)
	}
}

func commandLogGet(c *Context) {
	count, ok := keyspace.ParseInteger(c.Args[2])
	if !ok || count < -1 {
		c.fail(errSlowlogCount)
		return
	}
	c.withLog(func(l *slowLog) { c.writeLog(l.entries, count) })
}

// SmallCommand is the size in bytes up to which requests and replies need not be passed to Measure,
// unless MeasuresAll says otherwise.
const SmallCommand = 64 << 10

// MeasuresAll reports whether Measure must see every command, with its own duration.
func (s *Statistics) MeasuresAll(settings *settings.Settings) bool {
	// As an unsigned number, the -1 that disables a log is the largest threshold.
	return min(uint64(settings.LargeRequest), uint64(settings.LargeReply)) < SmallCommand || s.hot != nil && s.hot.active
}

// Measure records the sizes of an execution, whose reply took the given number of bytes.
func (s *Statistics) Measure(e *Execution, reply int, settings *settings.Settings) {
	const framing = 16 // the most bytes around an argument
	most := reply + framing*(1+len(e.Args))
	for _, arg := range e.Args {
		most += len(arg)
	}
	if (most > SmallCommand || s.MeasuresAll(settings)) && !e.Spec.Flags.Has(SkipSlowlog) {
		s.measure(e, reply, settings)
	}
}

func (s *Statistics) measure(e *Execution, reply int, settings *settings.Settings) {
	request := headerSize(len(e.Args))
	for _, arg := range e.Args {
		request += headerSize(len(arg)) + len(arg) + len("\r\n")
	}
	if uint64(request) > uint64(settings.LargeRequest) {
		s.largeRequests.add(e, int64(request), settings.LargeRequestsKept, settings)
	}
	if uint64(max(reply, 0)) > uint64(settings.LargeReply) {
		s.largeReplies.add(e, int64(reply), settings.LargeRepliesKept, settings)
	}
	if s.hot != nil {
		s.hot.record(e, int64(request+max(reply, 0)))
	}
}

// headerSize returns the size of a RESP line that announces a length.
func headerSize(length int) (size int) {
	for size = len("$0\r\n"); length >= 10; length /= 10 {
		size++
	}
	return size
}
