package checker

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// Never is later than every other instant. It is the return time of an operation that may still
// take effect.
const Never = time.Duration(math.MaxInt64)

// Outcome is what a client knows about the fate of its operation.
type Outcome uint8

const (
	// OK means that the client received a reply.
	OK Outcome = iota
	// Failed means that the operation was rejected before execution and had no effect.
	Failed
	// Unknown means that there was no reply. The operation may have taken effect, may do so later,
	// or may never do so.
	Unknown
	// Applied means that there was no reply, but the operation took effect no later than Return.
	Applied
)

var outcomeNames = [...]string{OK: "ok", Failed: "failed", Unknown: "unknown", Applied: "applied"}

// String returns the outcome as one word.
func (o Outcome) String() string { return outcomeNames[o] }

// Log reports when the operation with the given ID first took effect, in the lineage of the current
// data. It returns false if the operation never did, which includes a write that a failover rolled
// back.
type Log func(id uint64) (at time.Duration, ok bool)

// Operation describes an operation to [Check], independently of what the operation does.
type Operation struct {
	// ID identifies the operation. It must be unique within a history.
	ID uint64
	// Client is the connection or process that issued the operation, numbered from 0.
	Client int
	// Call and Return bound the instant at which the operation took effect, if it did. All
	// operations of a history use the same clock. Call must not be negative or later than Return.
	// Return is ignored if the outcome is Unknown.
	Call, Return time.Duration
	Outcome      Outcome
	// Reads is set if the operation never modifies its keys. Check ignores such an operation if it
	// has no reply.
	Reads bool
	// Keys are the keys that the operation reads or writes. There must be at least one. Operations
	// that share no key, directly or through other operations, are checked separately.
	Keys []string
	// Input and Output are the formatted request and reply. Check ignores them in the history and
	// fills them in in reports.
	Input, Output string
}

// validate checks the invariants of Operation.
func validate(history []Operation) error {
	ascending := true
	for i := range history {
		o := &history[i]
		ascending = ascending && (i == 0 || history[i-1].ID < o.ID)
		switch {
		case o.Call < 0 || o.Outcome != Unknown && o.Return < o.Call:
			return fmt.Errorf("linearizability: operation %d has invalid times: call %v, return %v", o.ID, o.Call, o.Return)
		case o.Client < 0 || int(o.Outcome) >= len(outcomeNames):
			return fmt.Errorf("linearizability: operation %d has an invalid client or outcome: client %d, outcome %d", o.ID, o.Client, o.Outcome)
		case len(o.Keys) == 0:
			return fmt.Errorf("linearizability: operation %d has no key", o.ID)
		}
	}
	if ascending {
		return nil
	}
	return validateIDs(history)
}

func validateIDs(history []Operation) error {
	ids := make([]uint64, len(history))
	for i := range history {
		ids[i] = history[i].ID
	}
	slices.Sort(ids)
	for i := 1; i < len(ids); i++ {
		if ids[i-1] == ids[i] {
			return fmt.Errorf("linearizability: duplicate operation ID %d", ids[i])
		}
	}
	return nil
}
