package cluster

import (
	"maps"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/linearizability"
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
	// first is the initial backing array of Attempts.
	first [1]Attempt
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
	// slot is the slot of the first key, if there is one.
	slot slots.Slot
}

// Attempt is one transmission of an operation.
type Attempt struct {
	// At is when it was sent, in virtual time.
	At time.Duration
	// log records what the node did with the connection's commands.
	log *connectionLog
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
	// byClient indexes Operations[:sorted] by client number, for the view.
	byClient [][]*Operation
	sorted   int
	// slots maps the keys of all operations to their slots.
	slots map[string]slots.Slot
	// memory is preallocated for future operations.
	memory  []Operation
	replies replyMemory
	// logs has the log of each connection, by name. It is never iterated.
	logs         map[string]*connectionLog
	moved, asked int
	// listed has the prefix of each KEYS command that got a reply, by the instant of its execution.
	listed    map[time.Duration]string
	scans     []*scan
	sideTasks []startedSideTask
	deletions []deletion
	commands  []sentCommand
	// events has what the primaries did, in order.
	events []event
	// drift bounds how fast a node's clock runs, in parts per million.
	drift time.Duration
	// highestWall is the highest wall time that any node has had.
	highestWall int64
	// latest is the last result of instant.
	latest time.Duration
}

// startedSideTask is a side task with its start time.
type startedSideTask struct {
	sideTask
	call time.Duration
}

// instant returns a timestamp for an execution: at least now, and later than all earlier ones. The
// commands of a batch execute at the same virtual time, so this preserves their order. It leaves a
// nanosecond free for a revert. The added nanoseconds are less than any reply takes.
func (h *History) instant(now time.Duration) time.Duration {
	h.latest = max(now, h.latest+2)
	return h.latest
}

// newHistory returns a history with room for the expected number of operations.
func newHistory(expected int) *History {
	return &History{
		Operations: make([]*Operation, 0, expected+expected/16), slots: map[string]slots.Slot{}, logs: map[string]*connectionLog{},
		listed: map[time.Duration]string{},
	}
}

// connectionLog records what a node did with the commands of one connection, by ordinal from 1.
type connectionLog struct {
	// name is the connection's name, which is unique in the run.
	name string
	// to is the node's client port.
	to       transport.Address
	commands []commandLog
	// by is the boot that executed the commands, or nil if none has.
	by *driver
	// snapshotting makes the node add an entry to snapshots for each command.
	snapshotting bool
	snapshots    []commandSnapshot
	// snapshot is the task that uses the connection for SYNC, or nil.
	snapshot *slotSnapshot
	// messages has the PUBLISH commands, by ordinal.
	messages map[uint64]*singleCommand
}

// commandLog records the execution of one command.
type commandLog struct {
	// executed is the time of execution, or 0.
	executed time.Duration
	// wall is the node's wall clock at that time.
	wall int64
	// blockedAt and blockedWall describe the previous execution of a blocking command, if the node
	// held no lease at the last one.
	blockedAt   time.Duration
	blockedWall int64
	// effective is set if the command changed data.
	effective bool
	// unfinished is set while the command is suspended in a script. If its node ends meanwhile, it
	// must have had no effect.
	unfinished bool
	// effect is the offset of its last mutation in the node's ledger.
	effect uint32
}

// command returns the entry for an ordinal.
func (l *connectionLog) command(ordinal uint64) *commandLog {
	if l.commands == nil {
		l.commands = make([]commandLog, 0, 16)
	}
	for uint64(len(l.commands)) < ordinal {
		l.commands = append(l.commands, commandLog{})
	}
	return &l.commands[ordinal-1]
}

// log returns the log of a connection, and creates it if necessary.
func (h *History) log(connection string) *connectionLog {
	log := h.logs[connection]
	if log == nil {
		log = &connectionLog{name: connection}
		h.logs[connection] = log
	}
	return log
}

// To returns the client port of the node that the attempt was sent to.
func (a *Attempt) To() transport.Address { return a.log.to }

// Connection returns the name that the client gave to its connection, unique in the run.
func (a *Attempt) Connection() string { return a.log.name }

// command returns what the node did with the attempt.
func (a *Attempt) command() commandLog {
	if uint64(len(a.log.commands)) < a.Ordinal {
		return commandLog{}
	}
	return a.log.commands[a.Ordinal-1]
}

// start records that a client starts a task.
func (h *History) start(t *task, now time.Duration) {
	switch {
	case t.scan != nil:
		t.scan.call = now
		h.scans = append(h.scans, t.scan)
		return
	case t.side != nil:
		h.sideTasks = append(h.sideTasks, startedSideTask{t.side, now})
		return
	}
	h.begin(t.op, now)
}

// operationsAtOnce is the batch size for allocating operations, which all live until the run ends.
const operationsAtOnce = 128

// newOperation returns an operation that has not started.
func (h *History) newOperation(client int, args []string) *Operation {
	if len(h.memory) == 0 {
		h.memory = make([]Operation, operationsAtOnce)
	}
	op := &h.memory[0]
	h.memory = h.memory[1:]
	op.Client, op.Args = client, args
	return op
}

// attempted adds an attempt.
func (op *Operation) attempted(a Attempt) {
	if op.Attempts == nil {
		op.Attempts = op.first[:0]
	}
	op.Attempts = append(op.Attempts, a)
}

// begin adds an operation with the call time now.
func (h *History) begin(op *Operation, now time.Duration) {
	op.ID, op.Call = len(h.Operations), now
	h.Operations = append(h.Operations, op)
}

// of returns a client's operations in order of call time.
func (h *History) of(client int) []*Operation {
	for _, op := range h.Operations[h.sorted:] {
		for len(h.byClient) <= op.Client {
			h.byClient = append(h.byClient, nil)
		}
		h.byClient[op.Client] = append(h.byClient[op.Client], op)
	}
	h.sorted = len(h.Operations)
	if client >= len(h.byClient) {
		return nil
	}
	return h.byClient[client]
}

// Applied returns when an attempt of the operation first changed data. It ignores the read before a
// transaction, which may delete an expired key.
func (h *History) Applied(op *Operation) (at time.Duration, ok bool) {
	first := op.applied()
	if first == nil {
		return 0, false
	}
	return first.command().executed, true
}

// applied returns the first attempt that changed data and ran to its end, or nil.
func (op *Operation) applied() (first *Attempt) {
	for i := range op.Attempts {
		attempt := &op.Attempts[i]
		did := attempt.command()
		if !attempt.Ahead && did.effective && !did.unfinished && (first == nil || did.executed < first.command().executed) {
			first = attempt
		}
	}
	return first
}

// Executed returns the time of the operation's last executed attempt. For a transaction that did
// nothing, that is the read before it.
func (h *History) Executed(op *Operation) (at time.Duration, ok bool) {
	last := op.lastExecuted()
	if last == nil {
		return 0, false
	}
	return last.command().executed, true
}

// lastExecuted returns the attempt of which Executed returns the time, or nil.
func (op *Operation) lastExecuted() (last *Attempt) {
	for i := range op.Attempts {
		if attempt := &op.Attempts[i]; attempt.command().executed > 0 && !attempt.Harmless && (last == nil || !attempt.Idle || !last.Ahead) {
			last = attempt
		}
	}
	return last
}

// touch records a command's keys. It returns the first key's slot, and whether any key is in
// another slot.
func (h *History) touch(args []string, keys command.KeyRange) (slot slots.Slot, crossSlot bool) {
	slot = h.slot(args[keys.First])
	for i := 1; i < keys.Count; i++ {
		crossSlot = h.slot(args[keys.First+i*keys.Step]) != slot || crossSlot
	}
	return slot, crossSlot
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

// count returns the number of operations with each outcome.
func (h *History) count() (answered, refused, unknown int) {
	for _, op := range h.Operations {
		switch op.Outcome {
		case Answered:
			answered++
		case Refused:
			refused++
		case Unknown, Pending:
			unknown++
		}
	}
	return answered, refused, unknown
}

// keys returns the sorted keys of all operations, including those that never started.
func (h *History) keys() []string { return slices.Sorted(maps.Keys(h.slots)) }
