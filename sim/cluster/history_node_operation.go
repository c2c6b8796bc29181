package cluster

import (
	"time"

	"github.com/ember-cluster/ember/linearizability"
)

// ownOperation is what a node has done to its data though no operation of a client names the key, and when: it has deleted a key for want of
// memory, or with all others, or come back from a crash with less than it had.
type ownOperation struct {
	args []string
	at   time.Duration
	// undone says that a crash has taken it back before anybody could see it.
	undone bool
}

// own notes an operation of a node, and returns its number.
func (h *History) own(now time.Duration, args []string) uint64 {
	h.ownOperations = append(h.ownOperations, ownOperation{args: args, at: h.instant(now)})
	return uint64(len(h.ownOperations) - 1)
}

// ownModel returns what nodes did by themselves as operations that nobody has an answer to. Their numbers follow those of the clients' operations.
func (h *History) ownModel() []linearizability.Operation {
	operations := make([]linearizability.Operation, len(h.ownOperations))
	for i, o := range h.ownOperations {
		operations[i] = linearizability.Operation{
			ID: uint64(len(h.Operations) + i), Args: o.args, Call: o.at, Return: o.at, Outcome: linearizability.Applied,
		}
		if o.undone {
			operations[i].Outcome = linearizability.Failed
		}
	}
	return operations
}

// ownAt returns when the operation of that number was, if it is a node's own; false if it is the number of a client's operation.
func (h *History) ownAt(id uint64) (time.Duration, bool) {
	if id < uint64(len(h.Operations)) {
		return 0, false
	}
	return h.ownOperations[id-uint64(len(h.Operations))].at, true
}

// undo takes back what a crash has undone before anybody could see it.
func (h *History) undo(done deed) {
	if done.log == nil {
		h.ownOperations[done.ordinal].undone = true
		return
	}
	done.log.command(done.ordinal).effective = false
}
