package redis

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
)

// Operation is one command or transaction sent by one client.
type Operation struct {
	// ID identifies the operation. It must be unique within a history.
	ID uint64
	// Client is the connection or process that sent the command, numbered from 0.
	Client int
	// Args are the command's name and arguments. For a transaction, see [Separator].
	Args []string
	// Call and Return bound the instant at which the operation took effect, if it did. All
	// operations of a history use the same clock. Call must not be negative or later than Return.
	// Return is ignored if the outcome is Unknown.
	Call, Return time.Duration
	Outcome      checker.Outcome
	// Reply is ignored unless the outcome is OK. An error that the command itself produces, such as
	// for a value that is not an integer, is a reply.
	Reply Reply
	// parsed is the parsed form of Args, if Read has cached it.
	parsed *command
}

// Read parses the operations and caches the results in them, so that later calls of [Check] and
// [Unlogged] on them or on copies need not parse them again. It is optional. It skips operations
// that are not modelled.
func Read(history []Operation) {
	arena := make([]command, len(history))
	for i := range history {
		if c, err := parseArgs(history[i].Args); err == nil {
			arena[i] = c
			history[i].parsed = &arena[i]
		}
	}
}

// command returns the parsed form of o.Args. It returns an error if the command is not modelled.
func (o *Operation) command() (*command, error) {
	if o.parsed != nil {
		return o.parsed, nil
	}
	c, err := parseArgs(o.Args)
	return &c, err
}

// Keys returns the keys that the operation reads or writes, or nil if it is not modelled. The
// caller must not modify them.
func (o *Operation) Keys() []string {
	c, _ := o.command()
	return c.keys
}

// ReplyKind is the type of a reply.
type ReplyKind uint8

const (
	// Nil is the null reply.
	Nil ReplyKind = iota
	// Status is a simple string such as "OK", in Text.
	Status
	// Bulk is a bulk string, in Text.
	Bulk
	// Integer is a number, in Int.
	Integer
	// Array is a list of replies, in Items.
	Array
	// Error is an error line without the leading '-', in Text.
	Error
)

// Reply is the reply to a command. Only the field that Kind selects is set.
type Reply struct {
	Kind  ReplyKind
	Text  string // Status, Bulk, Error
	Int   int64  // Integer
	Items []Reply
}

// Equal reports whether two replies are equal.
func (r Reply) Equal(other Reply) bool { return r.same(&other) }

func (r *Reply) same(other *Reply) bool {
	return r.Kind == other.Kind && r.Int == other.Int && r.Text == other.Text &&
		len(r.Items) == len(other.Items) && (len(r.Items) == 0 || slices.EqualFunc(r.Items, other.Items, Reply.Equal))
}

func statusReply(text string) Reply { return Reply{Kind: Status, Text: text} }
func bulkReply(text string) Reply   { return Reply{Kind: Bulk, Text: text} }
func integerReply(n int64) Reply    { return Reply{Kind: Integer, Int: n} }
func errorReply(text string) Reply  { return Reply{Kind: Error, Text: text} }

var okReply = statusReply("OK")
