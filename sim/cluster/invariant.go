package cluster

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
)

// claim is which slots a node says that it has, and by which version of the configuration.
type claim struct {
	by    *driver
	state *topology.State
	// joining and recalled say whether it serves anything for now: not while it joins another cluster, nor behind a start until the
	// configuration knows of that.
	joining, recalled bool
	owned             slots.Set
	// undecided are slots of which it has keys, and waits to hear whose they are. Serves are those on which it executes any command that comes:
	// neither these nor such as move key by key.
	undecided, serves slots.Set
}

// fullCheckInterval is the number of steps of nodes between two checks that walk over a node's whole state.
const fullCheckInterval = 256

// stepped checks the invariants that a step of a node can break.
func (c *Cluster) stepped(d *driver) {
	if c.Config.Unchecked {
		return
	}
	c.steps++
	c.noteIncarnation(d)
	if d.data.policy != "" && !d.data.loading {
		d.noteData()
	}
	if !d.data.loading {
		d.showLosses()
	}
	if err := d.checkImports(); err != nil {
		c.World.Fail(sim.Violation, "import", err.Error())
		return
	}
	if err := c.checkStaging(d); err != nil {
		c.World.Fail(sim.Violation, "staging", err.Error())
		return
	}
	if c.replicated() {
		if !d.node.Withholds() { // what a suspended script has done has no position before the script ends
			d.noteEntry()
		}
		if err := c.checkReign(d); err != nil {
			c.World.Fail(sim.Violation, "one primary", err.Error())
			return
		}
		if err := c.checkCopies(d); err != nil {
			c.World.Fail(sim.Violation, "copies in sync", err.Error())
			return
		}
	}
	turned := c.claims[d.index].joining != d.node.Joining() // what a node may do from one step to the next
	if check, err := c.checkClaims(d); err != nil {
		c.World.Fail(sim.Violation, check, err.Error())
		return
	}
	if check, err := c.agreements.check(d, c.nodes); err != nil {
		c.World.Fail(sim.Violation, check, err.Error())
		return
	}
	if err := d.checkInForce(); err != nil {
		c.World.Fail(sim.Violation, "durable configuration", err.Error())
		return
	}
	if suspicions := c.marks.Hits(marks.SuspicionStarted) + c.marks.Hits(marks.SuspicionConfirmed); suspicions != c.suspicions {
		c.suspicions, turned = suspicions, true
		if err := d.checkAccusations(); err != nil {
			c.World.Fail(sim.Violation, "accusation", err.Error())
			return
		}
	}
	if turned || c.steps%fullCheckInterval == 0 {
		if err := d.node.Check(); err != nil {
			c.World.Fail(sim.Violation, "node state", fmt.Sprintf("%s: %v", d.host.Name(), err))
		}
	}
}

// checkClaims checks that at every instant at most one node serves a slot, whichever version of the configuration it goes by, and that the slot's keys
// come to the next one as they have left the last. It looks only if something about the node's slots has changed.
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
	if len(c.doubtful) > 0 && mine.state != state {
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

// checkImports checks that a node takes keys of a slot only if the configuration knows of its present start: what it has said of the slot in an
// earlier one may still be decided, and would end the import with the keys that have come since. It looks only if the configuration has changed.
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

// checkStaging checks that the target of a move has had what its source has, if it has just compared that. The node would begin anew by itself, and no client would
// notice; but it looks at the values of only so many keys as the simulator's slots have.
func (c *Cluster) checkStaging(d *driver) error {
	if c.marks.Hits(marks.MigrationDiffers) > 0 {
		return fmt.Errorf("%s has staged other keys than the source of their slots has", d.host.Name())
	}
	return nil
}

// checkWritten checks that a node which lets a client write in a slot has it, or gets it key by key: what it has been sent of a slot that moves as a
// whole counts only once the configuration gives it the slot. A script may finish in a slot that has lost its owner meanwhile. A key whose time is over goes wherever SCAN
// finds it.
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

// noteSlots counts how often it has changed who serves which slot, as far as the node knows.
func (d *driver) noteSlots() {
	before, now := d.noted, d.node.State()
	d.noted = now
	if before == now || before != nil && servedAlike(before, now) {
		return
	}
	fresh := slotsOf(now)
	if d.slots == nil {
		d.configurations++
	} else if _, differ := fresh.difference(d.slots); differ {
		d.configurations++
	}
	d.slots = fresh
}

// servedAlike reports whether two configurations agree on all that slotsOf goes by, so that it would find no difference.
func servedAlike(a, b *topology.State) bool {
	return a.SameOwners(b) &&
		slices.EqualFunc(a.Shards(), b.Shards(), func(a, b topology.Shard) bool { return a.Primary == b.Primary }) &&
		slices.EqualFunc(a.Nodes(), b.Nodes(), func(a, b topology.Node) bool {
			return a.ID == b.ID && a.Host == b.Host && a.ClientPort == b.ClientPort
		})
}

// checkEnd checks what must hold when everything has come to rest, and names the check that fails.
func (c *Cluster) checkEnd(e evidence) (check string, err error) {
	if check, err := c.history.checkAttempts(); err != nil {
		return check, err
	}
	if c.replicated() {
		return c.checkReplicated()
	}
	if missing := linearizability.Unlogged(e.operations, e.applied); len(missing) > 0 {
		return "complete log", fmt.Errorf("acknowledged, and yet no node reports an effect:\n%s", linearizability.List(missing))
	}
	for _, d := range c.nodes {
		if d == nil || d.node == nil {
			continue // it never came up
		}
		if err := d.node.Check(); err != nil {
			return "node state", fmt.Errorf("%s: %w", d.host.Name(), err)
		}
		if err := d.ledger.check(d.node.Space()); err != nil {
			return "ledger", fmt.Errorf("%s: %w", d.host.Name(), err)
		}
	}
	if err := c.checkScans(); err != nil {
		return "scan", err
	}
	if check, err := c.checkErrands(); err != nil {
		return check, err
	}
	if err := c.checkUnderstood(); err != nil {
		return "understanding", err
	}
	if err := c.checkAccuracy(); err != nil {
		return "accuracy", err
	}
	if err := c.checkGranted(); err != nil {
		return "granted slots", err
	}
	return "agreement", c.checkAgreement()
}

// checkAgreement checks that all nodes that have come to rest ended with the same configuration.
func (c *Cluster) checkAgreement() error {
	e := c.expect()
	var first *driver
	for i, d := range c.nodes {
		switch {
		case !e.together[i]:
		case first == nil:
			first = d
		case string(first.node.State().Append(nil)) != string(d.node.State().Append(nil)):
			return fmt.Errorf("%s and %s ended with different configurations", first.host.Name(), d.host.Name())
		}
	}
	return nil
}
