package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// Invariant: a function that a client has called on a slot stays available for that slot, through
// restarts, failovers and migrations, unless the fault model allows the loss of acknowledged
// writes. No client deletes a library.

// functionCalls holds the calls that the check compares.
type functionCalls struct {
	// found has the time of the latest successful call of each library on each slot.
	found map[libraryUse]time.Duration
	// missing has the later calls that did not find the function.
	missing []missingFunction
}

type libraryUse struct {
	library int
	slot    slots.Slot
}

type missingFunction struct {
	op        *Operation
	node      *driver
	found, at time.Duration
}

// recordFunctionCall records whether the latest attempt of an operation found its function.
func (c *Cluster) recordFunctionCall(op *Operation, missing bool) {
	attempt := &op.Attempts[len(op.Attempts)-1]
	d, use, calls := attempt.log.by, libraryUse{libraryAt(attempt.At), op.slot}, &c.functionCalls
	if d == nil || c.Config.Unchecked {
		return
	}
	found, known := calls.found[use]
	switch {
	case missing && known && found < attempt.At:
		calls.missing = append(calls.missing, missingFunction{op, d, found, c.World.Now()})
		delete(calls.found, use)
	// A library that is loaded during a migration need not reach the other end.
	case !missing && ownsStably(d.node.State(), d.node.ID(), op.slot):
		if calls.found == nil {
			calls.found = map[libraryUse]time.Duration{}
		}
		calls.found[use] = c.World.Now()
	}
}

// ownsStably reports whether a node is the primary of a slot that is not migrating.
func ownsStably(state *topology.State, node topology.NodeID, slot slots.Slot) bool {
	owner, _ := state.Owner(slot)
	_, open := state.OpenSlotOf(slot)
	return owner.Primary == node && !open && !slices.ContainsFunc(state.Migrations(), func(m topology.Migration) bool { return m.Slots.Contains(slot) })
}

// checkFunctions checks that an allowed loss explains each function that went missing.
func (c *Cluster) checkFunctions() error {
	for _, m := range c.functionCalls.missing {
		if !c.mayHaveLost(m.found, m.at) {
			return fmt.Errorf("%s lacked the function for operation %d %q at %v, although a client had called it on that slot at %v", m.node.host.Name(), m.op.ID, m.op.Args, m.at, m.found)
		}
	}
	return nil
}
