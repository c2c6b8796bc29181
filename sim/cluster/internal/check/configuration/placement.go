package configuration

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// checkPlacements checks what a change has done to the copies of the slots. A copy that has left
// the configuration never returns to it, and none leaves while it has the newest keys.
func checkPlacements(change topology.Command, before, after *topology.State) error {
	if !before.Labeled() { // the rise from level 2 creates the placements
		return nil
	}
	// Two ranges overlap exactly if one of them has the first slot of the other.
	compare := func(slot slots.Slot, was, now topology.Placement) error {
		if now == was {
			return nil
		}
		if err := checkPlacement(change, &was, &now); err != nil {
			return fmt.Errorf("slot %d: %w", slot, err)
		}
		return nil
	}
	for r, now := range after.Placements() {
		if err := compare(r.First, before.Placement(r.First), now); err != nil {
			return err
		}
	}
	for r, was := range before.Placements() {
		if err := compare(r.First, was, after.Placement(r.First)); err != nil {
			return err
		}
	}
	return checkLateCommits(after)
}

func checkPlacement(change topology.Command, was, now *topology.Placement) error {
	for _, c := range [...]topology.SlotCopy{now.Home, now.Incoming} {
		known := c.Shard.IsZero() || c == was.Home || c == was.Incoming || was.Home == topology.SlotCopy{Epoch: c.Epoch}
		reusesEpoch := !known && c.Epoch.Number <= was.Latest
		if reusesEpoch || now.Latest < was.Latest {
			return fmt.Errorf("%v lists a copy at shard %v under the used epoch %v", change, c.Shard, c.Epoch)
		}
	}
	if now.Home == was.Home || was.Home.Shard.IsZero() {
		return nil
	}
	if batch, _ := change.(topology.Batch); batch.Guarded() && len(batch.Commands) == 2 {
		change = batch.Commands[1]
	}
	switch c := change.(type) {
	case topology.DeleteSlots:
		return fmt.Errorf("%v makes the keys stale", change)
	case topology.AddSlots:
		if was.ReleasedAt > c.Version {
			return fmt.Errorf("%v makes the keys stale, although their shard has served them since it was asked", change)
		}
	}
	return nil
}

// checkRepair checks a change if it is one of self-repair's. It must make no shard less safe than
// the policy allows, and forget only a node that has a namesake or is draining, and whose shard has
// other copies. The domain of a draining node may be lost.
func checkRepair(change topology.Command, before, after *topology.State) error {
	batch, _ := change.(topology.Batch)
	if !batch.Guarded() {
		return nil
	}
	if planned := batch.Commands[0].(topology.ExpectVersion).Version; planned != before.Version {
		return fmt.Errorf("%v took effect at version %d", change, before.Version)
	}
	if len(deletionsOf(change)) > 0 { // an operator's, which is guarded too
		return nil
	}
	members := before.Policy().Members
	draining := func(id topology.NodeID) bool { return slices.Contains(before.Draining(), id) }
	for _, was := range before.Shards() {
		is, _ := after.Shard(was.ID)
		domains := facts.DomainsOf(before, is.InSync)
		losesCopy := len(is.InSync) < min(len(was.InSync), members)
		staying := slices.DeleteFunc(slices.Clone(was.InSync), draining)
		losesDomain := len(domains) < min(len(facts.DomainsOf(before, staying)), members)
		if before.HasCopies(was.ID) && (losesCopy || losesDomain) {
			return fmt.Errorf("%v leaves shard %v with %d of its %d copies, in the domains %v",
				change, was.ID, len(is.InSync), len(was.InSync), domains)
		}
	}
	switch step := batch.Commands[len(batch.Commands)-1].(type) {
	case topology.BeginMigration:
		for _, other := range before.Migrations() {
			ends := []topology.ShardID{other.Source, other.Target}
			if slices.Contains(ends, step.Source) || slices.Contains(ends, step.Target) {
				return fmt.Errorf("%v involves a shard of the running migration %v", change, other.Name)
			}
		}
		if before.ManualSlots() && before.HasCopies(step.Target) && !mayDissolve(before) {
			return fmt.Errorf("%v moves slots that the operator has assigned, and neither fills nor dissolves a shard", change)
		}
		source, _ := before.Shard(step.Source)
		if target, _ := before.Shard(step.Target); len(target.InSync) < min(len(source.InSync), members) {
			return fmt.Errorf("%v moves slots from a shard with %d copies to one with %d", change, len(source.InSync), len(target.InSync))
		}
	case topology.Forget:
		shard, _ := before.ShardOf(step.Node)
		if len(facts.Namesakes(before, step.Node)) == 0 && !draining(step.Node) {
			return fmt.Errorf("%v forgets a node that no other has replaced", change)
		}
		if before.HasCopies(shard.ID) && (slices.Contains(shard.InSync, step.Node) || len(shard.InSync) < min(members, 2)) {
			return fmt.Errorf("%v forgets a node that may have the only spare copy: the in-sync set is %v", change, shard.InSync)
		}
	}
	return nil
}

// mayDissolve reports whether the cluster may have more shards with slots than its policy allows.
func mayDissolve(state *topology.State) bool {
	wanted := state.Policy().Shards
	if wanted == topology.AutoShards {
		return len(state.Draining()) > 0
	}
	for _, shard := range state.Shards() {
		if state.HasCopies(shard.ID) {
			wanted--
		}
	}
	return wanted < 0
}

// checkLateCommits checks that no migration can be committed once its source has restarted, because
// the source then serves the slots again. Its earlier boot may have proposed the commit.
func checkLateCommits(state *topology.State) error {
	for _, m := range state.Migrations() {
		source, _ := state.Shard(m.Source)
		target, _ := state.Shard(m.Target)
		from, _ := state.Node(source.Primary)
		to, _ := state.Node(target.Primary)
		if from.Boot == m.SourceBoot {
			continue
		}
		if _, result := state.Apply(topology.CommitMigration{Name: m.Name, Attempt: m.Attempt, TargetBoot: to.Boot}); result.Changed {
			return fmt.Errorf("migration %v can be committed although its source has restarted", m.Name)
		}
	}
	return nil
}
