package linearizability

import (
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/linearizability/redis"
)

// Check checks whether a history of Redis commands is linearizable. The operations may be in any
// order.
func Check(history []Operation, options Options) Report {
	report := redis.Check(history, options)
	byID := map[uint64]*Operation{}
	if len(report.Operations) > 0 {
		for i := range history {
			byID[history[i].ID] = &history[i]
		}
	}
	return reportOf(report, func(o checker.Operation) Operation { return *byID[o.ID] })
}

type (
	// Operation is one command sent by one client.
	Operation = redis.Operation
	// Reply is the reply to a command.
	Reply = redis.Reply
	// ReplyKind is the type of a reply.
	ReplyKind = redis.ReplyKind
)

// The kinds of reply.
const (
	Nil     = redis.Nil
	Status  = redis.Status
	Bulk    = redis.Bulk
	Integer = redis.Integer
	Array   = redis.Array
	Error   = redis.Error
)

// Read parses the operations and caches the results in them. See [redis.Read].
func Read(history []Operation) { redis.Read(history) }

// Resolve uses the servers' log to resolve unknown outcomes: it removes the operations that never
// took effect and marks the others Applied. It modifies history in place. See [redis.Resolve].
func Resolve(history []Operation, applied Log) []Operation { return redis.Resolve(history, applied) }

// Unlogged returns the operations that are missing from applied although their replies prove that
// they changed data.
func Unlogged(history []Operation, applied Log) []Operation { return redis.Unlogged(history, applied) }

// List formats operations, one per line.
func List(operations []Operation) string { return redis.List(operations) }

// Separator separates the commands of a transaction within Operation.Args. See [redis.Separator].
const Separator = redis.Separator

// Transaction is a transaction split into its commands.
type Transaction = redis.Transaction

// IsTransaction reports whether args describe a transaction.
func IsTransaction(args []string) bool { return redis.IsTransaction(args) }

// SplitTransaction splits a transaction into its commands. The result aliases args.
func SplitTransaction(args []string) (Transaction, error) { return redis.SplitTransaction(args) }

// Revert returns the arguments of a pseudo-operation that rolls key back to an earlier value. If
// end is not 0, the key expires when the server's clock reaches end, measured from the start of the
// history. See [redis.Revert].
func Revert(key, value string, end time.Duration) []string { return redis.Revert(key, value, end) }

// RevertToNothing is like [Revert] for a key that did not exist at the earlier time.
func RevertToNothing(key string) []string { return redis.RevertToNothing(key) }

// Collection encodes a collection as a value for [Revert]. The kind is "list", "set", "hash" or
// "zset".
func Collection(kind string, elements []string) string { return redis.Collection(kind, elements) }

// EndingField marks value as belonging to a hash field that has a TTL, for use with [Collection].
func EndingField(value string) string { return redis.EndingField(value) }

type (
	// Stream is the contents of a stream. Its Text method encodes it as a value for [Revert].
	Stream = redis.Stream
	// StreamID is the ID of a stream entry.
	StreamID = redis.StreamID
	// StreamEntry is an entry of a stream.
	StreamEntry = redis.StreamEntry
	// StreamGroup is a consumer group.
	StreamGroup = redis.StreamGroup
	// StreamDelivery is an element of a group's pending entries list.
	StreamDelivery = redis.StreamDelivery
)
