package command

import (
	"math"
	"math/big"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// Wait describes what a blocked client waits for.
type Wait struct {
	// Keys are the keys of which one must receive a value of Type.
	Keys [][]byte
	Type keyspace.Type
	// OrGone also wakes the client if a key is deleted or changes its type.
	OrGone bool
	// Group, unless nil, is a consumer group. While a stream has no new entry for it, the command
	// need not be retried.
	Group []byte
	// Timeout is in milliseconds. 0 means no timeout.
	Timeout int64
	// RetryAfter, if positive, is the time in milliseconds after which the command may succeed even
	// if no key changes.
	RetryAfter int64
	// Args are the arguments with which the command is retried.
	Args [][]byte
}

const (
	errTimeoutFloat Error = "ERR timeout is not a float or out of range"
	// ErrUnblocked is the reply to a client that CLIENT UNBLOCK … ERROR wakes.
	ErrUnblocked Error = "UNBLOCKED client unblocked via CLIENT UNBLOCK"
)

// wait blocks the client. In a transaction it times out immediately.
func (c *Context) wait(w Wait) {
	if c.InTransaction {
		c.Reply.NullArray()
		return
	}
	c.Server.Block(w)
}

// timeout parses a timeout in milliseconds, or writes an error reply.
func (c *Context) timeout(arg []byte) (int64, bool) {
	timeout, ok := keyspace.ParseInteger(arg)
	if !ok {
		c.fail(errTimeout)
		return 0, false
	}
	return timeout, c.checkTimeout(timeout)
}

// timeoutInSeconds parses a timeout in seconds and rounds it up to milliseconds, or writes an error
// reply.
func (c *Context) timeoutInSeconds(arg []byte) (int64, bool) {
	if whole, ok := parseDigits(arg); ok { // the common case
		return 1000 * whole, c.checkTimeout(1000 * whole)
	}
	seconds, ok := parseExtended(arg)
	if !ok {
		c.fail(errTimeoutFloat)
		return 0, false
	}
	if seconds.IsInf() {
		if seconds.Signbit() {
			c.fail(errTimeoutNegative)
		} else {
			c.fail(errTimeoutRange)
		}
		return 0, false
	}
	milliseconds := seconds.Mul(seconds, new(big.Float).SetInt64(1000))
	whole, accuracy := milliseconds.Int(nil)
	if accuracy == big.Below {
		whole.Add(whole, big.NewInt(1))
	}
	switch {
	case whole.Sign() < 0:
		c.fail(errTimeoutNegative)
		return 0, false
	case !whole.IsInt64():
		c.fail(errTimeoutRange)
		return 0, false
	}
	return whole.Int64(), c.checkTimeout(whole.Int64())
}

func (c *Context) checkTimeout(timeout int64) bool {
	switch {
	case timeout < 0:
		c.fail(errTimeoutNegative)
		return false
	case timeout > math.MaxInt64-c.Wall:
		c.fail(errTimeoutRange)
		return false
	}
	return true
}
