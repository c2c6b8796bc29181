package cluster

import (
	"time"

	"github.com/ember-cluster/ember/linearizability"
)

// nodeOperation is a change to a key that no client operation names: an eviction, a flush, or a
// loss in a crash.
type nodeOperation struct {
	args []string
	at   time.Duration
	// undone is set if a crash reverted the change before any client could see it.
	undone bool
}

// addNodeOperation records a node operation and returns its index.
func (h *History) addNodeOperation(now time.Duration, args []string) uint64 {
	h.nodeOperations = append(h.nodeOperations, nodeOperation{args: args, at: h.instant(now)})
	return uint64(len(h.nodeOperations) - 1)
}

// nodeOperationsModel converts the node operations to the checker's type. They have no replies, and
// their IDs follow those of the clients' operations.
func (h *History) nodeOperationsModel() []linearizability.Operation {
	operations := make([]linearizability.Operation, len(h.nodeOperations))
	for i, o := range h.nodeOperations {
		operations[i] = linearizability.Operation{
			ID: uint64(len(h.Operations) + i), Args: o.args, Call: o.at, Return: o.at, Outcome: linearizability.Applied,
		}
		if o.undone {
			operations[i].Outcome = linearizability.Failed
		}
	}
	return operations
}

// nodeOperationTime returns the time of the node operation with the given ID, or false if the ID is
// a client's operation.
func (h *History) nodeOperationTime(id uint64) (time.Duration, bool) {
	if id < uint64(len(h.Operations)) {
		return 0, false
	}
	return h.nodeOperations[id-uint64(len(h.Operations))].at, true
}

// undo removes the effect of a write that a crash lost before any client could see it.
func (h *History) undo(done unseenWrite) {
	if done.log == nil {
		h.nodeOperations[done.ordinal].undone = true
		return
	}
	done.log.command(done.ordinal).effective = false
}
