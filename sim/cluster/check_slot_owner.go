package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// Invariant: at any instant at most one node serves a slot, whichever version of the configuration
// each has, and a node accepts writes only for slots that it owns or imports.

// claim is the slots that a node has according to its configuration.
type claim struct {
	by    *driver
	state *topology.State
	// joining and registered are the node's state. It serves nothing while it joins another
	// cluster, or until the configuration has its current boot.
	joining, registered bool
	// executes is the result of mayExecute.
	executes bool
	repl     *replication.Machine
	owned    slots.Set
	// undecided has the slots in which the node has keys while it waits to learn their owner.
	// serves has the slots on which it executes any command: the owned ones that are neither
	// undecided nor open.
	undecided, serves slots.Set
}

// checkClaims checks that no other node serves the node's slots. It does so only when the
// node's claim may have changed.
func (c *Cluster) checkClaims(d *driver) (check string, err error) {
	mine, state := &c.claims[d.index], d.node.State()
	moving := len(state.Migrations()) > 0
	if mine.by == d && mine.state == state && mine.executes == d.mayExecute() && mine.repl == d.node.Replication() && mine.joining == d.node.Joining() && mine.registered == d.node.BootRegistered() &&
		(!moving && mine.undecided.Empty() || moving && mine.undecided == d.node.Undecided()) {
		return "", nil
	}
	return c.updateClaim(d)
}

// updateClaim recomputes and checks a node's claim.
func (c *Cluster) updateClaim(d *driver) (check string, err error) {
	mine, state, joining, registered := &c.claims[d.index], d.node.State(), d.node.Joining(), d.node.BootRegistered()
	var undecided slots.Set
	if len(state.Migrations()) > 0 {
		undecided = d.node.Undecided()
	}
	*mine = claim{by: d, state: state, joining: joining, registered: registered, undecided: undecided, executes: d.mayExecute(), repl: d.node.Replication()}
	if !joining {
		mine.owned = d.node.Owned()
	}
	mine.serves = mine.owned.Subtract(undecided)
	for _, open := range state.OpenSlots() {
		mine.serves.Remove(open.Slot)
	}
	if state.Generation > 1 { // after `recover`, an owner refuses a slot that it has dropped
		for r, label := range d.node.Space().Labels().In(allSlots) {
			if label.State == keyspace.Dropped || d.node.Loading() {
				mine.serves.RemoveRange(r)
			}
		}
	}
	// a replicated shard serves nothing until the node has loaded its data
	if own, _ := state.ShardOf(d.node.ID()); !registered || d.node.Replication() == nil && (own.Revision > 0 || len(own.Members) > 1) {
		mine.serves = slots.Set{}
	}
	for i := range c.claims {
		other := &c.claims[i]
		if i == d.index || other.by == nil || !other.by.host.Up() || other.state.Cluster != state.Cluster {
			continue
		}
		if !d.mayExecute() || !other.by.mayExecute() {
			continue
		}
		if both := other.serves.Intersect(mine.serves); !both.Empty() {
			return "one server per slot", fmt.Errorf("%s and %s both serve the slots %v, under configuration versions %d and %d",
				d.host.Name(), other.by.host.Name(), both, state.Version, other.state.Version)
		}
	}
	if !c.reconfigures() || c.replicated() {
		d.recordSlotMap()
	}
	return "", nil
}

// mayExecute reports whether replication lets the node serve its shard's slots now: the shard never
// had replicas, or the node holds the lease.
func (d *driver) mayExecute() bool {
	return d.node.Replication() == nil || d.holdsLease()
}

// checkImports checks that a node imports keys only if the configuration has its current boot.
// Otherwise a proposal from an earlier boot could still commit and end the import, discarding the
// keys imported since. It runs only when the configuration has changed.
func (d *driver) checkImports() error {
	state := d.node.State()
	if state == d.importsIn {
		return nil
	}
	d.importsIn = state
	self, member := state.Node(d.node.ID())
	if !member || self.Boot == d.node.Boot() {
		return nil
	}
	for _, open := range state.OpenSlots() {
		if open.Target == self.Shard && d.node.Imports(open.Slot) {
			return fmt.Errorf("%s imports slot %d in boot %d, but the configuration has boot %d", d.host.Name(), open.Slot, d.node.Boot(), self.Boot)
		}
	}
	return nil
}

// checkWritten checks that a client's write is in a slot that the node owns or imports key by key.
// Data staged by an atomic migration do not count until it commits. A script may finish in a slot
// that has become unassigned or on a deposed primary, and SCAN may delete an expired key in any
// slot.
func (d *driver) checkWritten(mutation *keyspace.Mutation) error {
	slot, state := mutation.Slot, d.node.State()
	if mutation.Kind == keyspace.Delete {
		if value, _ := d.node.Space().Peek(slot, mutation.Key); value.Expired(d.node.Wall()) {
			return nil
		}
	}
	owner, assigned := state.Owner(slot)
	open, isOpen := state.OpenSlotOf(slot)
	target, _ := state.Shard(open.Target)
	own, _ := state.ShardOf(d.node.ID())
	if owner.Primary == d.node.ID() || isOpen && target.Primary == d.node.ID() || d.node.ScriptSuspended() && (!assigned || own.Primary != d.node.ID()) {
		return nil
	}
	return fmt.Errorf("%s executed a write in slot %d, which it neither owns nor imports", d.host.Name(), slot)
}
