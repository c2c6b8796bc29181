package command

import (
	"strings"

	"github.com/ember-cluster/ember/core/step/marks"
)

var transactionSpecs = []*Spec{
	{
		Name: "multi", Arity: 1, Flags: NoScript | Loading | Stale | Fast | AllowBusy, Categories: TransactionCategory,
		Group: "transactions", Since: "1.2.0", Summary: "Starts a transaction.", Complexity: "O(1)",
		Immediate: true,
		Run:       multi,
	},
	{
		Name: "exec", Arity: 1, Flags: NoScript | Loading | Stale | SkipSlowlog, Categories: TransactionCategory,
		Group: "transactions", Since: "1.2.0", Summary: "Runs the queued commands atomically.",
		Complexity: "Depends on the commands in the transaction",
		Immediate:  true,
		Run:        execTransaction,
	},
	{
		Name: "discard", Arity: 1, Flags: NoScript | Loading | Stale | Fast | AllowBusy, Categories: TransactionCategory,
		Group: "transactions", Since: "2.0.0", Summary: "Discards the queued commands.", Complexity: "O(N) in the queued commands",
		Immediate: true,
		Run:       discard,
	},
	{
		Name: "watch", Arity: -2, Flags: NoScript | Loading | Stale | Fast | AllowBusy, Categories: TransactionCategory,
		Keys:  everyKey(1, "RO"),
		Group: "transactions", Since: "2.2.0", Summary: "Makes the next EXEC fail if one of the keys changes first.",
		Complexity: "O(1) for every key",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument, Multiple: true}},
		Immediate:  true,
		Run:        watch,
	},
	{
		Name: "unwatch", Arity: 1, Flags: NoScript | Loading | Stale | Fast | AllowBusy, Categories: TransactionCategory,
		Group: "transactions", Since: "2.2.0", Summary: "Stops watching all keys.", Complexity: "O(1)",
		Run: func(c *Context) { c.Sessions.Unwatch(c.Session); c.ok() },
	},
}

const (
	errNestedMulti      Error = "ERR MULTI calls can not be nested"
	errExecAlone        Error = "ERR EXEC without MULTI"
	errDiscardAlone     Error = "ERR DISCARD without MULTI"
	errWatchInMulti     Error = "ERR WATCH inside MULTI is not allowed"
	errExecAbort        Error = "EXECABORT Transaction discarded because of previous errors."
	execAbortPrefix           = "EXECABORT Transaction discarded because of: "
	errNotInTransaction Error = "ERR Command not allowed inside a transaction"
	errOutOfMemory      Error = "OOM command not allowed when used memory > 'maxmemory'."
	errTooFewReplicas   Error = "NOREPLICAS Not enough good replicas to write."
)

// NotInTransaction returns the error for a command that may not be queued.
func NotInTransaction() error { return errNotInTransaction }

// OutOfMemory returns the error for a DenyOOM command above maxmemory.
func OutOfMemory() error { return errOutOfMemory }

// TooFewReplicas returns the error for a write while too few replicas are in sync.
func TooFewReplicas() error { return errTooFewReplicas }

// WritesReplica returns the error for a keyless write on a replica. A write with keys is redirected
// instead.
func WritesReplica() error { return errWriteReplica }

// ExecAbort returns the error for an EXEC that is itself refused.
func ExecAbort(reason error) error {
	return Error(execAbortPrefix + strings.TrimPrefix(reason.Error(), "ERR "))
}

func multi(c *Context) {
	if c.Session.Transaction.Open {
		c.fail(errNestedMulti)
		return
	}
	c.Session.Transaction.Open = true
	c.ok()
}

// execTransaction implements EXEC. It runs the queue unless a command failed to queue or a watched
// key changed, and always clears the watches.
func execTransaction(c *Context) {
	t := &c.Session.Transaction
	if !t.Open {
		c.fail(errExecAlone)
		return
	}
	switch changed := t.Changed || !c.Session.WatchedKeysPresent(c.present); {
	case t.Failed:
		c.fail(errExecAbort)
	case changed:
		c.Marks.Hit(marks.TransactionChanged)
		c.Reply.NullArray()
	default:
		c.Sessions.Unwatch(c.Session)
		c.Server.Execute(c)
	}
	c.Sessions.EndTransaction(c.Session)
}

func discard(c *Context) {
	if !c.Session.Transaction.Open {
		c.fail(errDiscardAlone)
		return
	}
	c.Sessions.EndTransaction(c.Session)
	c.ok()
}

func watch(c *Context) {
	if c.Session.Transaction.Open {
		c.fail(errWatchInMulti)
		return
	}
	for _, key := range c.Args[1:] {
		value, found := c.Space.Peek(c.Slot, key)
		c.Sessions.Watch(c.Session, string(c.Space.Name(c.Slot, key)), found && !value.Expired(c.Wall))
	}
	c.ok()
}

// present reports whether a watched key exists and has not expired. It has no side effects.
func (c *Context) present(name string) bool {
	value, ok := c.Space.Peek(c.Space.Locate(name))
	return ok && !value.Expired(c.Wall)
}
