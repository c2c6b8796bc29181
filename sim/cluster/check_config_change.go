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
	if check, err := checkChange(change, before, after, d.node.Consensus().Members()); err != nil {
		d.cluster.World.Fail(sim.Violation, check, fmt.Sprintf("at %s: %v", d.host.Name(), err))
	}
	// other nodes apply it later, and may then see the results of later changes
	if latest := d.cluster.commitsOf(after); latest.isNew(after) {
		if err := latest.checkLate(change, after, d.node.Consensus().Members()); err != nil {
			d.cluster.World.Fail(sim.Violation, "late change", fmt.Sprintf("at %s: %v", d.host.Name(), err))
		}
		latest.state = after
		d.cluster.checkDecided(change, before, after)
		if err := d.cluster.checkRepair(change, before, after); err != nil {
			d.cluster.World.Fail(sim.Violation, "self-repair", err.Error())
		}
		d.cluster.onInSyncChanged(change, before)
		d.cluster.stable = d.cluster.stable && !isFailover(change, before)
		d.cluster.recordUnaskedKeys(before, after)
		d.cluster.recordForgottenKeys(before, after)
		d.cluster.data.abandoned.record(before, after)
		d.cluster.functionCalls.onConfig(before, after)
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

// isFailover reports whether a change gives a shard another primary.
func isFailover(change topology.Command, before *topology.State) bool {
	changed, ok := change.(topology.Reconfigure)
	shard, _ := before.Shard(changed.Shard)
	return ok && changed.Primary != shard.Primary
}

// commitHistory has a raft group's latest committed changes and the newest configuration.
type commitHistory struct {
	latest  []topology.Command
	version uint64
	state   *topology.State
}

// commitsKept is the number of changes that checkLate applies again.
const commitsKept = 16

// commitsOf returns the history of the group that committed state.
func (c *Cluster) commitsOf(state *topology.State) *commitHistory {
	d := c.commits[groupOf(state)]
	if d == nil {
		d = &commitHistory{}
		c.commits[groupOf(state)] = d
	}
	return d
}

// isNew reports whether state is newer than any version that a node has applied before.
func (d *commitHistory) isNew(state *topology.State) bool {
	if state.Version <= d.version {
		return false
	}
	d.version = state.Version
	return true
}

// checkLate applies each recent change again to the current state, because a proposal can commit
// arbitrarily late, or twice. It must either change nothing or pass checkChange.
func (d *commitHistory) checkLate(change topology.Command, state *topology.State, members []consensus.Member) error {
	for _, earlier := range d.latest {
		next, result := state.Apply(earlier)
		if !result.Changed {
			continue
		}
		if check, err := checkChange(earlier, state, next, members); err != nil {
			return fmt.Errorf("%s: if an earlier proposal committed late, after %v: %w", check, change, err)
		}
	}
	d.latest = append(d.latest, change)
	d.latest = d.latest[max(0, len(d.latest)-commitsKept):]
	return nil
}

// checkChange checks a change that turned before into after, and returns the name of the check that
// fails. The members are the raft group's at that log index.
func checkChange(change topology.Command, before, after *topology.State, members []consensus.Member) (check string, err error) {
	if err := checkExpected(change, before, after); err != nil {
		return "expected epoch", err
	}
	if err := checkPlacements(change, before, after); err != nil {
		return "placements", err
	}
	deletion, _ := change.(topology.DeleteSlots)
	for _, open := range before.OpenSlots() {
		if _, assigned := after.Owner(open.Slot); !assigned && !deletion.Abandon {
			return "open slot", fmt.Errorf("%v unassigns slot %d during its migration, when no node has all its keys", change, open.Slot)
		}
	}
	for _, member := range members {
		_, was := before.Node(member.Node)
		if _, is := after.Node(member.Node); was && !is {
			return "forgotten voter", fmt.Errorf("%v forgets a node that is still raft member %d", change, member.ID)
		}
	}
	return "", nil
}

// checkAdded checks that no other member has keys in the slots being assigned, because those
// acknowledged keys would be lost. Runs with faults are exempt, because not every member can be
// asked.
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
				return fmt.Errorf("%s assigned slot %d to another shard although %s has %d keys in it", at, slot, d.host.Name(), keys)
			}
		}
	}
	return nil
}

// checkJoin checks that a joining node has no keys in a slot that it claimed but did not get,
// because those acknowledged keys would be lost.
func (c *Cluster) checkJoin(join topology.Join, after *topology.State) error {
	i := slices.Index(c.ids, join.Node.ID)
	if i < 0 || c.nodes[i] == nil || c.nodes[i].node == nil || !c.nodes[i].node.Joining() {
		return nil
	}
	dropped := join.Claims.Subtract(after.SlotsOf(join.Shard))
	for slot, ok := dropped.Next(0); ok; slot, ok = dropped.Next(slot + 1) {
		if keys := c.nodes[i].node.Space().Count(slot); keys > 0 {
			return fmt.Errorf("%s has %d keys in slot %d, which it loses by joining", c.hosts[i].Name(), keys, slot)
		}
	}
	return nil
}

// checkExpected checks that a change was proposed for the state that it changed.
func checkExpected(change topology.Command, state, after *topology.State) error {
	if batch, ok := change.(topology.Batch); ok {
		for _, each := range batch.Commands { // each command sees the result of the previous one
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
			return fmt.Errorf("%v was proposed for epoch %d of shard %v, but took effect at epoch %d", change, e.epoch, e.shard, shard.Epoch)
		}
	}
	if reconfigure, ok := change.(topology.Reconfigure); ok {
		return checkReconfigure(&reconfigure, state, after)
	}
	if join, ok := change.(topology.Join); ok {
		if shard, _ := after.Shard(join.Shard); shard.Epoch < join.Epoch {
			return fmt.Errorf("%v admits a shard at epoch %d, although it already had epoch %d", change, shard.Epoch, join.Epoch)
		}
	}
	if voters, ok := change.(topology.SetVoters); ok && voters.Epoch != state.VotersEpoch() {
		return fmt.Errorf("%v was proposed for voter epoch %d, but took effect at voter epoch %d", change, voters.Epoch, state.VotersEpoch())
	}
	return checkSeen(change, state, after)
}

// checkSeen checks that a command that closes a slot was proposed with knowledge of that migration.
// A newer open slot belongs to another migration: in between, the slot may have been closed,
// written to and opened again.
func checkSeen(change topology.Command, before, after *topology.State) error {
	var seen uint64
	switch c := change.(type) {
	case topology.TransferSlots:
		seen = c.Version
	case topology.CloseImports:
		seen = c.Version
		target, _ := before.Shard(c.Target)
		if primary, ok := before.Node(target.Primary); ok && primary.Boot != c.Boot {
			return fmt.Errorf("%v was proposed by boot %d, but the node is in boot %d", change, c.Boot, primary.Boot)
		}
	default:
		return nil
	}
	for _, open := range before.OpenSlots() {
		if _, isOpen := after.OpenSlotOf(open.Slot); !isOpen && open.Version > seen {
			return fmt.Errorf("%v was proposed at version %d, but ends a migration of slot %d that began at version %d", change, seen, open.Slot, open.Version)
		}
	}
	return nil
}

type expectedEpoch struct {
	shard topology.ShardID
	epoch uint64
}

// expectedEpochs returns the shard epochs for which a command was proposed. Of two commands for the
// same epoch, only one may take effect.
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
