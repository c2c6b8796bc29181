package cluster

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
)

// Invariant: a configuration change takes effect only on the state for which it was proposed,
// however late it commits, and it drops neither a voter nor acknowledged keys.

// Decided implements core.Observer.
func (d *driver) Decided(change topology.Command, before, after *topology.State) {
	if d.node == nil || after == before {
		return
	}
	if check, err := checkDecision(change, before, after, d.node.Consensus().Members()); err != nil {
		d.cluster.World.Fail(sim.Violation, check, fmt.Sprintf("at %s: %v", d.host.Name(), err))
	}
	// the others apply it later, and may find what has come of later changes
	if latest := d.cluster.decisionsOf(after); latest.isNew(after) {
		if err := latest.recall(change, after, d.node.Consensus().Members()); err != nil {
			d.cluster.World.Fail(sim.Violation, "late change", fmt.Sprintf("at %s: %v", d.host.Name(), err))
		}
		latest.state = after
		d.cluster.followOwners(before, after)
		d.cluster.followStaging(before, after)
		d.cluster.decidedCopies(change, before)
		d.cluster.decidedMove(change, before, after)
		d.cluster.decidedWithout(before, after)
		if added, ok := change.(topology.AddSlots); ok {
			if err := d.cluster.checkAdded(added, after, d.host.Name()); err != nil {
				d.cluster.World.Fail(sim.Violation, "added keys", err.Error())
			}
		}
	}
	if join, ok := change.(topology.Join); ok {
		if err := d.cluster.checkJoin(join, after); err != nil {
			d.cluster.World.Fail(sim.Violation, "joined keys", err.Error())
		}
	}
}

// decisions are the latest changes of the configuration that a group has decided on, and the
// highest version that they have led to, with its content.
type decisions struct {
	latest  []topology.Command
	version uint64
	state   *topology.State
}

// decisionsKept is how many changes are tried again.
const decisionsKept = 16

// decisionsOf returns those of the group that has decided on a configuration.
func (c *Cluster) decisionsOf(state *topology.State) *decisions {
	d := c.decisions[nameOf(state)]
	if d == nil {
		d = &decisions{}
		c.decisions[nameOf(state)] = d
	}
	return d
}

// isNew reports whether a node is the first to apply the change that has led to a configuration.
func (d *decisions) isNew(state *topology.State) bool {
	if state.Version <= d.version {
		return false
	}
	d.version = state.Version
	return true
}

// recall checks what would come of each of the latest changes if it had been decided only now: a
// proposal may take any time, or come twice. It must then find what it was made for, or change
// nothing.
func (d *decisions) recall(change topology.Command, state *topology.State, members []consensus.Member) error {
	for _, earlier := range d.latest {
		next, result := state.Apply(earlier)
		if !result.Changed {
			continue
		}
		if check, err := checkDecision(earlier, state, next, members); err != nil {
			return fmt.Errorf("%s: if it came only now, behind %v: %w", check, change, err)
		}
	}
	d.latest = append(d.latest, change)
	d.latest = d.latest[max(0, len(d.latest)-decisionsKept):]
	return nil
}

// checkDecision checks a change of the configuration that a node has just applied and that has made
// another one of it, and names the check that fails. Members are those of the group at that point
// of its log.
func checkDecision(change topology.Command, before, after *topology.State, members []consensus.Member) (check string, err error) {
	if err := checkExpected(change, before, after); err != nil {
		return "expected epoch", err
	}
	for _, mark := range before.Marks() {
		if _, assigned := after.Owner(mark.Slot); !assigned {
			return "open slot", fmt.Errorf("%v takes slot %d from its owner while it is on its way: nobody has all its keys", change, mark.Slot)
		}
	}
	for _, member := range members {
		_, was := before.Node(member.Node)
		if _, is := after.Node(member.Node); was && !is {
			return "forgotten voter", fmt.Errorf("%v forgets a node that the group still counts on, as %d", change, member.ID)
		}
	}
	return "", nil
}

// checkAdded checks that no other member holds keys in slots that a node gets: they were
// acknowledged, and would be lost. Where a fault has kept nodes apart, nobody could ask all of
// them.
func (c *Cluster) checkAdded(added topology.AddSlots, state *topology.State, at string) error {
	if len(c.plan.Faults) > 0 {
		return nil
	}
	for i, d := range c.nodes {
		if d == nil || d.node == nil || !d.host.Up() || d.node.State().Cluster != state.Cluster {
			continue
		}
		if shard, _ := d.node.State().ShardOf(c.ids[i]); shard.ID == added.Shard {
			continue
		}
		for slot, ok := added.Slots.Next(0); ok; slot, ok = added.Slots.Next(slot + 1) {
			if keys := d.node.Space().Count(slot); keys > 0 {
				return fmt.Errorf("%s gives slot %d away, in which %s has %d keys", at, slot, d.host.Name(), keys)
			}
		}
	}
	return nil
}

// checkJoin checks that a node which has just become a member has no key in a slot that it claimed
// and did not get: such a key was acknowledged, and would be lost.
func (c *Cluster) checkJoin(join topology.Join, after *topology.State) error {
	i := slices.Index(c.ids, join.Node.ID)
	if i < 0 || c.nodes[i] == nil || c.nodes[i].node == nil || !c.nodes[i].node.Joining() {
		return nil
	}
	dropped := join.Claims.Subtract(after.SlotsOf(join.Shard))
	for slot, ok := dropped.Next(0); ok; slot, ok = dropped.Next(slot + 1) {
		if keys := c.nodes[i].node.Space().Count(slot); keys > 0 {
			return fmt.Errorf("%s has %d keys in slot %d, which it had and does not bring along", c.hosts[i].Name(), keys, slot)
		}
	}
	return nil
}

// checkExpected checks that a command which changes something was made for what it finds.
func checkExpected(change topology.Command, state, after *topology.State) error {
	if batch, ok := change.(topology.Batch); ok {
		for _, each := range batch.Commands { // which find what those before them have left
			next, result := state.Apply(each)
			if result.Changed {
				if err := checkExpected(each, state, next); err != nil {
					return err
				}
			}
			state = next
		}
		return nil
	}
	for _, e := range expectedEpochs(change, state) {
		if shard, ok := state.Shard(e.shard); ok && shard.Epoch != e.epoch {
			return fmt.Errorf("%v was made for epoch %d of shard %v, and has changed it at epoch %d", change, e.epoch, e.shard, shard.Epoch)
		}
	}
	if join, ok := change.(topology.Join); ok {
		if shard, _ := after.Shard(join.Shard); shard.Epoch < join.Epoch {
			return fmt.Errorf("%v takes a shard in at epoch %d, which has had epoch %d", change, shard.Epoch, join.Epoch)
		}
	}
	if voters, ok := change.(topology.SetVoters); ok && voters.Epoch != state.VotersEpoch() {
		return fmt.Errorf("%v was made for change %d of the voters, and is applied behind change %d", change, voters.Epoch, state.VotersEpoch())
	}
	return checkSeen(change, state, after)
}

// checkSeen checks that a command about slots on their way was made by somebody who knew of that
// way. A younger mark is that of another one: meanwhile the slot may have been closed, written to
// and opened again.
func checkSeen(change topology.Command, before, after *topology.State) error {
	var seen uint64
	switch c := change.(type) {
	case topology.TransferSlots:
		seen = c.Version
	case topology.CloseImports:
		seen = c.Version
		target, _ := before.Shard(c.Target)
		if primary, ok := before.Node(target.Primary); ok && primary.Boot != c.Boot {
			return fmt.Errorf("%v is the word of boot %d, and the node has boot %d", change, c.Boot, primary.Boot)
		}
	default:
		return nil
	}
	for _, mark := range before.Marks() {
		if _, marked := after.MarkOf(mark.Slot); !marked && mark.Version > seen {
			return fmt.Errorf("%v was made under version %d, and ends the way of slot %d that began in version %d", change, seen, mark.Slot, mark.Version)
		}
	}
	return nil
}

type expectedEpoch struct {
	shard topology.ShardID
	epoch uint64
}

// expectedEpochs returns what a command says of the epochs of shards: of two that race, made for
// one epoch, only one may come true.
func expectedEpochs(change topology.Command, state *topology.State) []expectedEpoch {
	of := func(id topology.NodeID, epoch uint64) expectedEpoch {
		node, _ := state.Node(id)
		return expectedEpoch{node.Shard, epoch}
	}
	switch c := change.(type) {
	case topology.AddSlots:
		return []expectedEpoch{{c.Shard, c.Epoch}}
	case topology.DeleteSlots:
		return []expectedEpoch{{c.Shard, c.Epoch}}
	case topology.TransferSlots:
		return []expectedEpoch{{c.Source, c.SourceEpoch}, {c.Target, c.TargetEpoch}}
	case topology.MarkMigrating:
		return []expectedEpoch{{c.Source, c.Epoch}}
	case topology.CloseImports:
		return []expectedEpoch{{c.Target, c.Epoch}}
	case topology.BumpEpoch:
		return []expectedEpoch{{c.Shard, c.Epoch}}
	case topology.SetEpoch:
		return []expectedEpoch{{c.Shard, c.Epoch}}
	case topology.SetAddress:
		return []expectedEpoch{of(c.Node, c.Epoch)}
	case topology.SetBoot:
		return []expectedEpoch{of(c.Node, c.Epoch)}
	case topology.Promote:
		return []expectedEpoch{{c.Shard, c.Epoch}}
	case topology.AddInSync:
		return []expectedEpoch{{c.Shard, c.Epoch}}
	case topology.RemoveInSync:
		return []expectedEpoch{{c.Shard, c.Epoch}}
	case topology.Reconfigure:
		return []expectedEpoch{{c.Shard, c.Epoch}}
	case topology.AddMember:
		return []expectedEpoch{{c.Shard, c.Epoch}, of(c.Node, c.NodeEpoch)}
	case topology.Forget:
		return []expectedEpoch{of(c.Node, c.Epoch)}
	case topology.Detach:
		return []expectedEpoch{of(c.Node, c.Epoch)}
	}
	return nil
}
