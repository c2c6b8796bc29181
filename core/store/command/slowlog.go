package command

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
)

// diagnosticSpecs are the commands for monitoring, debugging and shutting down the server.
var diagnosticSpecs = []*Spec{slowlogSpec, commandLogSpec, hotKeysSpec, moduleSpec, lolwutSpec, latencySpec, monitorSpec, debugSpec, shutdownSpec}

var slowlogSpec = &Spec{
	Name: "slowlog", Arity: -2,
	Group: "server", Since: "2.2.12", Summary: "Inspects the slow log.", Complexity: "Depends on the subcommand.",
	Subcommands: []*Spec{
		{
			Name: "slowlog|get", Arity: -2, Flags: Admin | Loading | Stale,
			Tips:  []string{"request_policy:all_nodes", "nondeterministic_output"},
			Group: "server", Since: "2.2.12", Summary: "Returns the newest entries of the slow log.", Complexity: "O(N) in the entries returned",
			Arguments: []Argument{{Name: "count", Type: IntegerArgument, Optional: true}},
			Run:       slowlogGet,
		},
		{
			Name: "slowlog|len", Arity: 2, Flags: Admin | Loading | Stale,
			Tips:  []string{"request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output"},
			Group: "server", Since: "2.2.12", Summary: "Counts the entries of the slow log.", Complexity: "O(1)",
			Run: func(c *Context) { c.Reply.Int(int64(len(c.Statistics.slow.entries))) },
		},
		{
			Name: "slowlog|reset", Arity: 2, Flags: Admin | Loading | Stale,
			Tips:  []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			Group: "server", Since: "2.2.12", Summary: "Empties the slow log.", Complexity: "O(N) in the entries",
			Run: func(c *Context) { c.Statistics.slow.entries = nil; c.ok() },
		},
		helpSpec("slowlog", "server", "6.2.0", 0),
	},
}

// slowLog holds the entries of SLOWLOG, or of another log of COMMANDLOG.
type slowLog struct {
	// entries are ordered oldest first.
	entries []slowEntry
	lastID  int64
}

// slowEntry is one command of the slow log.
type slowEntry struct {
	id      int64
	seconds int64 // Unix time
	// amount is a duration in microseconds, or a size in bytes.
	amount         int64
	args           []string
	address, named string
}

// defaultSettings apply where a caller gives none.
var defaultSettings = settings.Default()

func (l *slowLog) add(e *Execution, amount, maxLength int64, limits *settings.Settings) {
	l.entries = append(l.entries, slowEntry{
		id: l.lastID, seconds: e.Wall / 1000, amount: amount, args: e.shownArguments(limits),
		address: e.Session.Address, named: e.Session.Name,
	})
	l.lastID++
	if excess := int64(len(l.entries)) - maxLength; excess > 0 {
		l.entries = slices.Delete(l.entries, 0, int(excess))
	}
}

// shownArguments truncates the arguments for the slow log, and marks where it did.
func shownArguments(args [][]byte, limits *settings.Settings) []string {
	most := int(cmp.Or(limits.SlowlogArguments, defaultSettings.SlowlogArguments))
	longest := int(min(cmp.Or(limits.SlowlogArgumentLength, defaultSettings.SlowlogArgumentLength), math.MaxInt32))
	shown := make([]string, 0, min(len(args), most))
	for i, arg := range args {
		switch {
		case len(args) > most && i == most-1:
			return append(shown, fmt.Sprintf("... (%d more arguments)", len(args)-i))
		case len(arg) > longest:
			shown = append(shown, fmt.Sprintf("%s... (%d more bytes)", arg[:longest], len(arg)-longest))
		default:
			shown = append(shown, string(arg))
		}
	}
	return shown
}

const errSlowlogCount Error = "ERR count should be greater than or equal to -1"

// slowlogGet writes the newest entries first: ten by default, or all for a count of -1.
func slowlogGet(c *Context) {
	count := int64(10)
	switch len(c.Args) {
	case 2:
	case 3:
		var ok bool
		if count, ok = keyspace.ParseInteger(c.Args[2]); !ok || count < -1 {
			c.fail(errSlowlogCount)
			return
		}
	default:
		c.fail(wrongSubcommandSyntax(c.Args))
		return
	}
	c.writeLog(c.Statistics.slow.entries, count)
}

// writeLog writes the newest count entries, or all for -1.
func (c *Context) writeLog(entries []slowEntry, count int64) {
	if count == -1 || count > int64(len(entries)) {
		count = int64(len(entries))
	}
	c.Reply.Array(int(count))
	for i := range int(count) {
		c.slowEntry(&entries[len(entries)-1-i])
	}
}

func (c *Context) slowEntry(e *slowEntry) {
	c.Reply.Array(6)
	c.Reply.Int(e.id)
	c.Reply.Int(e.seconds)
	c.Reply.Int(e.amount)
	c.Reply.Array(len(e.args))
	for _, arg := range e.args {
		c.Reply.BulkString(arg)
	}
	c.Reply.BulkString(e.address)
	c.Reply.BulkString(e.named)
}
