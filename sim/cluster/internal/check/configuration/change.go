package configuration

import (
	"fmt"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Invariant: a configuration change takes effect only on the state for which it was proposed,
// however late it commits, and it drops neither a voter nor acknowledged keys.

// commitsKept is the number of a group's changes that checkLate applies again.
const commitsKept = 16

func watchChanges(run *facts.Run) {
	run.Booted.Subscribe(func(n *facts.Node) {
		n.Decides.Subscribe(func(c *facts.Change) {
			n.Report(checkChange(c.Command, c.Before, c.After, n.Consensus().Members()))
			checkJoin(c)
		})
	})
	recent := map[facts.Group][]topology.Command{}
	run.Committed.Subscribe(func(c *facts.Change) {
		group := facts.GroupOf(c.After)
		c.By.Report("late change", checkLate(recent[group], c.After, c.By.Consensus().Members()))
		all := append(recent[group], c.Command)
		recent[group] = all[max(0, len(all)-commitsKept):]
		c.By.Report("self-repair", checkRepair(c.Command, c.Before, c.After))
	})
}

// checkLate applies earlier changes again, because a proposal can commit arbitrarily late, or
// twice. Each must either change nothing or pass checkChange.
func checkLate(earlier []topology.Command, state *topology.State, members []consensus.Member) error {
	for _, change := range earlier {
		next, result := state.Apply(change)
		if !result.Changed {
			continue
		}
		if check, err := checkChange(change, state, next, members); err != nil {
			return fmt.Errorf("%s: if an earlier proposal committed late, after version %d: %w", check, state.Version, err)
		}
	}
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
	var abandoned slots.Set
	for _, deletion := range deletionsOf(change) {
		if deletion.Abandon {
			abandoned = abandoned.Union(deletion.Slots)
		}
	}
	for _, open := range before.OpenSlots() {
		if _, assigned := after.Owner(open.Slot); !assigned && !abandoned.Contains(open.Slot) {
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

// deletionsOf returns the commands of a change that unassign slots.
func deletionsOf(change topology.Command) (deletions []topology.DeleteSlots) {
	switch c := change.(type) {
	case topology.DeleteSlots:
		deletions = append(deletions, c)
	case topology.Batch:
		for _, one := range c.Commands {
			deletions = append(deletions, deletionsOf(one)...)
		}
	}
	return deletions
}

// checkJoin checks that a joining node has no keys in a slot that it claimed but did not get.
func checkJoin(c *facts.Change) {
	join, ok := c.Command.(topology.Join)
	if !ok {
		return
	}
	if n := c.By.Run.Latest(join.Node.ID); n != nil && n.Joining() {
		if lost := join.Claims.Subtract(c.After.SlotsOf(join.Shard)).Intersect(n.Space().Occupied()); !lost.Empty() {
			n.Failf("joined keys", "has keys in the slots %v, which it loses by joining", lost)
		}
	}
}

// checkExpected checks that a change was proposed for the state that it changed.
func checkExpected(change topology.Command, before, after *topology.State) error {
	for _, e := range expectedEpochs(change, before) {
		if shard, ok := before.Shard(e.shard); ok && shard.Epoch != e.epoch {
			return fmt.Errorf("%v was proposed for epoch %d of shard %v, but took effect at epoch %d",
				change, e.epoch, e.shard, shard.Epoch)
		}
	}
	switch c := change.(type) {
	case topology.Batch:
		return checkBatch(c.Commands, before)
	case topology.Reconfigure:
		return checkReconfigure(&c, before, after)
	case topology.Join:
		if shard, _ := after.Shard(c.Shard); shard.Epoch < c.Epoch {
			return fmt.Errorf("%v admits a shard at epoch %d, although it already had epoch %d", c, shard.Epoch, c.Epoch)
		}
	case topology.SetVoters:
		if c.Epoch != before.VotersEpoch() {
			return fmt.Errorf("%v was proposed for voter epoch %d, but took effect at voter epoch %d", c, c.Epoch, before.VotersEpoch())
		}
	case topology.TransferSlots:
		return checkSeen(c, c.Version, before, after)
	case topology.CloseImports:
		target, _ := before.Shard(c.Target)
		if primary, ok := before.Node(target.Primary); ok && primary.Boot != c.Boot {
			return fmt.Errorf("%v was proposed by boot %d, but the node is in boot %d", c, c.Boot, primary.Boot)
		}
		return checkSeen(c, c.Version, before, after)
	}
	return nil
}

// checkBatch checks each command of a batch on the result of the previous one.
func checkBatch(commands []topology.Command, state *topology.State) error {
	for _, change := range commands {
		next, result := state.Apply(change)
		if result.Changed {
			if err := checkExpected(change, state, next); err != nil {
				return err
			}
		}
		state = next
	}
	return nil
}

// checkSeen checks that a command which was proposed at the version seen closes no newer open slot.
// That belongs to another migration: the slot may have been closed, written to and opened again.
func checkSeen(change topology.Command, seen uint64, before, after *topology.State) error {
	for _, open := range before.OpenSlots() {
		if _, isOpen := after.OpenSlotOf(open.Slot); !isOpen && open.Version > seen {
			return fmt.Errorf("%v was proposed at version %d, but ends a migration of slot %d that began at version %d",
				change, seen, open.Slot, open.Version)
		}
	}
	return nil
}

// checkReconfigure checks a change of a shard's primary or in-sync set.
func checkReconfigure(change *topology.Reconfigure, before, after *topology.State) error {
	was, _ := before.Shard(change.Shard)
	is, _ := after.Shard(change.Shard)
	if was.Revision != change.Revision || was.Epoch != change.Epoch || is.Revision <= was.Revision {
		return fmt.Errorf("%v took effect at epoch %d and revision %d, and gave revision %d", change, was.Epoch, was.Revision, is.Revision)
	}
	promotes := facts.Promotes(&was, &is)
	if promotes && is.Epoch <= was.Epoch {
		return fmt.Errorf("%v gives the epoch %d to a second primary or boot", change, is.Epoch)
	}
	for _, listed := range change.InSync {
		known, inSync := was.InSyncReplica(listed.Node)
		mayHaveLost := known.Boot < change.Since && len(was.InSync) > 1
		renewsPrimary := inSync && listed.Node == is.Primary && !mayHaveLost
		switch node, _ := before.Node(listed.Node); {
		case inSync && known == listed:
		case node.Shard != was.ID || node.Boot > listed.Boot:
			return fmt.Errorf("%v lists a node that has left the shard or has restarted", change)
		case promotes && !change.Unclean && !renewsPrimary:
			return fmt.Errorf("%v promotes or adds a member that may lack committed entries", change)
		}
	}
	return nil
}

type expectedEpoch struct {
	shard topology.ShardID
	epoch uint64
}

// expectedEpochs returns the shard epochs for which a command was proposed. Of two commands for the
// same epoch, only one may take effect. checkReconfigure judges a Reconfigure.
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
	case topology.AddMember:
		return []expectedEpoch{{c.Shard, c.Epoch}, of(c.Node, c.NodeEpoch)}
	case topology.Forget:
		return []expectedEpoch{of(c.Node, c.Epoch)}
	case topology.Detach:
		return []expectedEpoch{of(c.Node, c.Epoch)}
	}
	return nil
}
