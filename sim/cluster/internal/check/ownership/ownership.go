// Package ownership checks that at any instant at most one node serves a slot, whichever version of
// the configuration each has, and that a node writes and imports only what its configuration
// gives it.
package ownership

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Watch subscribes the package's checks to a run.
func Watch(run *facts.Run) {
	all := &claims{of: make([]claim, len(run.IDs)), blocks: make([]uint64, len(run.IDs))}
	run.Retired.Subscribe(func(index int) { all.of[index] = claim{} })
	run.Booted.Subscribe(func(n *facts.Node) {
		n.Executes.Subscribe(func(*facts.Execution) {
			if n.State() != all.of[n.Index].state {
				all.check(n)
			}
		})
		n.StepEnds.Subscribe(func(*facts.Step) {
			all.check(n)
			// A digest that differs only makes the migration start again, so no client would notice
			// the bug behind it. It must fail the run, because the digest covers the values only in
			// slots as small as the simulator's, and would miss the same bug in a large slot.
			if run.Marks.Hits(marks.MigrationDiffers) > 0 {
				n.Failf("staging", "has staged keys for a migration that differ from the source's")
			}
		})
		n.Applies.Subscribe(func(m *facts.Mutation) { checkWritten(n, m) })
		n.Reconfigured.Subscribe(func(*topology.State) { checkImports(n) })
	})
}

// claims has each node's claim.
type claims struct {
	of []claim
	// blocks has a bit for each 64th of the slots in which a node serves some. Claims without a
	// common bit cannot overlap, which saves comparing most of them in a large cluster.
	blocks []uint64
}

func blocksOf(set *slots.Set) (bits uint64) {
	const size = slots.Count / 64
	for slot, ok := set.Next(0); ok; slot, ok = set.Next((slot/size + 1) * size) {
		bits |= 1 << (slot / size)
	}
	return bits
}

// claim is the slots on which a node executes any command.
type claim struct {
	standing
	// undecided has the slots in which the node has keys while it waits to learn their owner, or is
	// nil if no slot is migrating.
	undecided *slots.Set
	// releasing has the slots that the node refuses because it has proposed to unassign them.
	releasing slots.Set
	serves    slots.Set
}

// standing is what a claim depends on, besides the undecided and releasing slots.
type standing struct {
	node                          *facts.Node
	state                         *topology.State
	repl                          facts.Replication
	joining, registered, executes bool
}

// check checks that no other node serves the node's slots, if they may have changed.
func (c *claims) check(n *facts.Node) {
	mine := &c.of[n.Index]
	now := standing{n, n.State(), n.Replication(), n.Joining(), n.BootRegistered(), n.MayExecute()}
	sameUndecided := mine.undecided == nil || *mine.undecided == n.Undecided()
	if mine.standing == now && sameUndecided && mine.releasing == *n.Releasing() {
		return
	}
	mine.standing = now
	mine.update()
	c.blocks[n.Index] = blocksOf(&mine.serves)
	if !now.executes {
		return
	}
	for i, blocks := range c.blocks {
		if blocks&c.blocks[n.Index] == 0 {
			continue
		}
		other := &c.of[i]
		isRival := i != n.Index && other.node != nil && other.node.Host.Up() && other.state.Cluster == now.state.Cluster
		if isRival && other.serves.Overlaps(mine.serves) && other.node.MayExecute() {
			n.Failf("one server per slot", "and %s both serve the slots %v, under configuration versions %d and %d",
				other.node.Name, other.serves.Intersect(mine.serves), now.state.Version, other.state.Version)
		}
	}
}

// update derives the slots from the standing: the owned ones that are not undecided, open or being
// unassigned.
func (c *claim) update() {
	n, own := c.node, c.node.Shard()
	c.releasing = *n.Releasing()
	c.undecided = nil
	if len(c.state.Migrations()) > 0 {
		c.undecided = new(n.Undecided())
	}
	awaitsReplication := c.repl == nil && (own.Revision > 0 || len(own.Members) > 1)
	if c.joining || !c.registered || awaitsReplication {
		c.serves = slots.Set{}
		return
	}
	c.serves = n.Owned().Subtract(c.releasing)
	if c.undecided != nil {
		c.serves = c.serves.Subtract(*c.undecided)
	}
	for _, open := range c.state.OpenSlots() {
		c.serves.Remove(open.Slot)
	}
	if c.state.Generation > 1 { // after `recover`, an owner refuses a slot that it has dropped
		for r, label := range n.Space().Labels().In(facts.AllSlots) {
			if label.State == keyspace.Dropped || n.Loading() {
				c.serves.RemoveRange(r)
			}
		}
	}
}

// checkImports checks that a node imports keys only if the configuration has its current boot.
// Otherwise a proposal from an earlier boot could still commit and end the import, discarding the
// keys imported since.
func checkImports(n *facts.Node) {
	self, member := n.State().Node(n.ID())
	if !member || self.Boot == n.Boot() {
		return
	}
	for _, open := range n.State().OpenSlots() {
		if open.Target == self.Shard && n.Imports(open.Slot) {
			n.Failf("import", "imports slot %d in boot %d, but the configuration has boot %d", open.Slot, n.Boot(), self.Boot)
		}
	}
}

// checkWritten checks that a client's write is in a slot that the node owns or imports key by key.
// Data staged by an atomic migration do not count until it commits. The write must not change a key
// that is being sent either, because the node deletes that once the receiver has the older value.
func checkWritten(n *facts.Node, m *facts.Mutation) {
	if m.Ordinal == 0 || m.Kind == keyspace.Publish || m.Flushes() || n.IsReplica() {
		return
	}
	if len(m.Key) > 0 && n.Sends(m.Slot, m.Key) && !n.MovesKeys() && !expires(n, m) {
		n.Failf("slot written", "executed a write to the key %q, which it is sending", m.Key)
	}
	if crossesDatabases := m.Destination() != m.Slot; crossesDatabases && n.Sends(m.Destination(), m.Value) {
		n.Failf("slot written", "moved or copied a value onto the key %q, which it is sending", m.Value)
	}
	state := n.State()
	owner, assigned := state.Owner(m.Slot)
	if owner.Primary == n.ID() {
		n.Run.Oracle.Record(spec.SlotWritten, "")
		return
	}
	open, isOpen := state.OpenSlotOf(m.Slot)
	imports := isOpen && open.Target == n.Shard().ID && n.IsPrimary()
	// A script may finish in a slot that has become unassigned, or on a deposed primary.
	finishesScript := n.ScriptSuspended() && (!assigned || !n.IsPrimary())
	if !imports && !expires(n, m) && !n.ExcusesUnder(spec.SlotWritten, spec.ScriptRuns.If(finishesScript)) {
		n.Failf("slot written", "executed a write in slot %d, which it neither owns nor imports", m.Slot)
	}
}

// expires reports whether a mutation deletes an expired key, which SCAN may do in any slot.
func expires(n *facts.Node, m *facts.Mutation) bool {
	value, _ := n.Space().Peek(m.Slot, m.Key)
	return m.Kind == keyspace.Delete && value.Expired(n.Wall())
}
