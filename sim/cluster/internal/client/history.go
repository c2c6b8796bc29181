package client

import (
	"maps"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/transport"
)

// Outcome is what a client knows about its operation.
type Outcome uint8

const (
	Pending  Outcome = iota // not answered yet
	Answered                // the reply is known
	Refused                 // not executed: redirected or refused until the client gave up
	Unknown                 // sent, but never answered
)

// Operation is one command of a client, with all its attempts.
type Operation struct {
	ID     int
	Client int // the number of the client's host
	Args   []string
	// Call and Return are virtual times. Return is meaningless while Pending or Unknown.
	Call, Return time.Duration
	Reply        linearizability.Reply
	Outcome      Outcome
	// Attempts has an entry for each time that the operation was sent.
	Attempts []Attempt
	// asked is when a client with a Policy got the request, or else 0. repeats is the operation whose
	// lost reply has made it send the request again, or nil.
	asked   time.Duration
	repeats *Operation
	// readOnly is set if the command only reads, or if the transaction only reads or will not run.
	readOnly bool
	// timeout is that of a blocking command. 0 means forever.
	timeout time.Duration
	// unblocked is set if a CLIENT UNBLOCK may have ended the command.
	unblocked bool
	// blocking is set for a blocking command. A node may execute it, find nothing, and redirect it
	// later.
	blocking bool
	// crossSlot is set if the keys are in several slots, so that the cluster must refuse the
	// command.
	crossSlot bool
	// slot is the slot of the first key, if keyed is set.
	slot  slots.Slot
	keyed bool
	// composed is set for an operation of package compose.
	composed *facts.Composed
}

// Attempt is one transmission of an operation.
type Attempt struct {
	// At is when it was sent, in virtual time.
	At time.Duration
	// log records what the node did with the connection's commands.
	log *facts.Connection
	// Ordinal is the command's number on the connection, from 1. For a transaction it is that of
	// EXEC.
	Ordinal uint64
	// Ahead is set for the read between WATCH and MULTI. The EXEC is a separate attempt.
	Ahead bool
	// Harmless is set if the node redirected or refused the command without executing it.
	Harmless bool
	// Script is set if the operation was wrapped in a script. The script counts as executed even if
	// the command that it calls is refused.
	Script bool
	// Idle is set if EXEC or DISCARD did nothing, for example because a watched key had changed or
	// a command was refused.
	Idle bool
	// Refusal is the error that redirected the client or made it retry.
	Refusal string
}

// History is everything that a run's clients sent and received, and what the nodes report having
// executed.
type History struct {
	Operations []*Operation
	// byClient has the operations of each client number, for the view.
	byClient map[int][]*Operation
	// slots maps the keys of all operations to their slots.
	slots        map[string]slots.Slot
	moved, asked int
	sideTasks    []SideTask
}

// To returns the client port of the node that the attempt was sent to.
func (a *Attempt) To() transport.Address { return a.log.To }

// Connection returns the name that the client gave to its connection, unique in the run.
func (a *Attempt) Connection() string { return a.log.Name }

// command returns what the node did with the attempt.
func (a *Attempt) command() facts.Command { return a.log.Command(a.Ordinal) }

// start records that a client starts a task.
func (h *History) start(t *task, now time.Duration) {
	if t.side != nil {
		t.side.base().call = now
		h.sideTasks = append(h.sideTasks, t.side)
		return
	}
	t.op.ID = len(h.Operations)
	t.op.Call = now
	t.op.keyed = t.keyed
	h.Operations = append(h.Operations, t.op)
	h.byClient[t.op.Client] = append(h.byClient[t.op.Client], t.op)
}

// Applied returns when an attempt of the operation first changed data. It ignores the read before a
// transaction, which may delete an expired key.
func (h *History) Applied(op *Operation) (at time.Duration, ok bool) {
	return FactsOf(op).Applied().Instant()
}

// Executed returns the time of the operation's last executed attempt. For a transaction that did
// nothing, that is the read before it.
func (h *History) Executed(op *Operation) (at time.Duration, ok bool) {
	return FactsOf(op).LastExecuted().Instant()
}

// slot records a key and returns its slot.
func (h *History) slot(key string) slots.Slot {
	slot, noted := h.slots[key]
	if !noted {
		slot = slots.Of([]byte(key))
		h.slots[key] = slot
	}
	return slot
}

// keys returns the sorted keys of all operations, including those that never started.
func (h *History) keys() []string { return slices.Sorted(maps.Keys(h.slots)) }

// SlotOf returns the slot of an operation's first key.
func SlotOf(op *Operation) slots.Slot { return op.slot }
