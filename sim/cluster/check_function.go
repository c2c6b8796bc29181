package cluster

import (
	"fmt"
	"maps"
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
	// found has the latest successful call of each library on each slot.
	found map[libraryUse]foundFunction
	// missing has the later calls that did not find the function.
	missing []missingFunction
}

type libraryUse struct {
	library int
	slot    slots.Slot
}

type foundFunction struct {
	shard topology.ShardID
	// executed is when the node ran the function, and at is when the client got the reply.
	executed, at time.Duration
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
	case missing && known && found.at < attempt.At:
		calls.missing = append(calls.missing, missingFunction{op, d, found.executed, c.World.Now()})
		delete(calls.found, use)
	// A library that is loaded during a migration need not reach the other end.
	case !missing && ownsStably(d.node.State(), d.node.ID(), op.slot):
		if calls.found == nil {
			calls.found = map[libraryUse]foundFunction{}
		}
		owner, _ := d.node.State().Owner(op.slot)
		calls.found[use] = foundFunction{owner.ID, attempt.command().executed, c.World.Now()}
	}
}

// onConfig forgets the calls on unassigned slots that a change gives to another shard. That is no
// migration, so the libraries do not follow.
func (calls *functionCalls) onConfig(before, after *topology.State) {
	//unordered: each call is judged alone
	maps.DeleteFunc(calls.found, func(use libraryUse, found foundFunction) bool {
		_, wasOwned := before.Owner(use.slot)
		owner, owned := after.Owner(use.slot)
		return !wasOwned && owned && owner.ID != found.shard
	})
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
