package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// Invariant: at any instant at most one node serves a slot, whichever version of the configuration
// each has, and a node accepts writes only for slots that it owns or imports.

// claim is which slots a node says that it has, and by which version of the configuration.
type claim struct {
	by    *driver
	state *topology.State
	// joining and recalled say whether it serves anything for now: not while it joins another
	// cluster, nor behind a start until the configuration knows of that.
	joining, recalled bool
	owned             slots.Set
	// undecided are slots of which it has keys, and waits to hear whose they are. Serves are those
	// on which it executes any command that comes: neither these nor such as move key by key.
	undecided, serves slots.Set
}

// checkClaims checks that at every instant at most one node serves a slot, whichever version of the
// configuration it goes by, and that the slot's keys come to the next one as they have left the
// last. It looks only if something about the node's slots has changed.
func (c *Cluster) checkClaims(d *driver) (check string, err error) {
	if c.replicated() { // who serves is not a matter of the configuration alone: see checkReign
		d.noteSlots()
		return "", nil
	}
	mine, state := &c.claims[d.index], d.node.State()
	moving := len(state.Migrations()) > 0
	if mine.by == d && mine.state == state && mine.joining == d.node.Joining() && mine.recalled == d.node.Recalled() &&
		(!moving && mine.undecided.Empty() || moving && mine.undecided == d.node.Undecided()) {
		return "", nil
	}
	return c.claimAnew(d)
}

// claimAnew checks what a node serves behind a change.
func (c *Cluster) claimAnew(d *driver) (check string, err error) {
	mine, state, joining, recalled := &c.claims[d.index], d.node.State(), d.node.Joining(), d.node.Recalled()
	var undecided slots.Set
	if len(state.Migrations()) > 0 {
		undecided = d.node.Undecided()
	}
	if len(c.data.doubtful) > 0 && mine.state != state {
		c.settleDoubts(state)
	}
	before := *mine
	*mine = claim{by: d, state: state, joining: joining, recalled: recalled, undecided: undecided}
	if !joining {
		mine.owned = d.node.Owned()
	}
	mine.serves = mine.owned.Subtract(undecided)
	for _, mark := range state.Marks() {
		mine.serves.Remove(mark.Slot)
	}
	if !recalled {
		mine.serves = slots.Set{}
	}
	for i := range c.claims {
		other := &c.claims[i]
		if i == d.index || other.by == nil || !other.by.host.Up() || other.state.Cluster != state.Cluster {
			continue
		}
		if both := other.serves.Intersect(mine.serves); !both.Empty() {
			return "one server per slot", fmt.Errorf("%s and %s both serve the slots %v, by the versions %d and %d of the configuration",
				d.host.Name(), other.by.host.Name(), both, state.Version, other.state.Version)
		}
	}
	if !c.reconfigures() {
		d.noteSlots()
		return "", nil
	}
	if before.by != d {
		before.serves = slots.Set{}
	}
	c.handovers.leave(d, before.serves.Subtract(mine.serves).Intersect(undecided))
	return "moved keys", c.handovers.arrive(d, mine.serves.Subtract(before.serves))
}

// checkImports checks that a node takes keys of a slot only if the configuration knows of its
// present start: what it has said of the slot in an earlier one may still be decided, and would end
// the import with the keys that have come since. It looks only if the configuration has changed.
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
	for _, mark := range state.Marks() {
		if mark.Target == self.Shard && d.node.Imports(mark.Slot) {
			return fmt.Errorf("%s takes keys of slot %d in its start %d, and the configuration knows of start %d", d.host.Name(), mark.Slot, d.node.Boot(), self.Boot)
		}
	}
	return nil
}

// checkWritten checks that a node which lets a client write in a slot has it, or gets it key by
// key: what it has been sent of a slot that moves as a whole counts only once the configuration
// gives it the slot. A script may finish in a slot that has lost its owner meanwhile. A key whose
// time is over goes wherever SCAN finds it.
func (d *driver) checkWritten(effect *keyspace.Effect) error {
	slot, state := effect.Slot, d.node.State()
	if effect.Kind == keyspace.Delete {
		if value, _ := d.node.Space().Peek(slot, effect.Key); value.Expired(d.node.Wall()) {
			return nil
		}
	}
	owner, assigned := state.Owner(slot)
	mark, marked := state.MarkOf(slot)
	target, _ := state.Shard(mark.Target)
	if owner.Primary == d.node.ID() || marked && target.Primary == d.node.ID() || !assigned && d.node.FinishesScript() {
		return nil
	}
	return fmt.Errorf("%s lets a client write in slot %d, which it does not have", d.host.Name(), slot)
}
