package ownership

import (
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

var here, there = topology.ShardID{1}, topology.ShardID{2}

func setOf(all ...slots.Slot) (set slots.Set) {
	for _, slot := range all {
		set.Add(slot)
	}
	return set
}

// twoShards returns a configuration in which slot 0 is here, slots 1 to 3 are there, and the others
// are vacant.
func twoShards(t *testing.T) *topology.State {
	node := func(id byte) []topology.Node {
		return []topology.Node{{ID: wire.NodeID{id}, Host: "h", ClientPort: 1, BusPort: 2}}
	}
	state, err := topology.Build(wire.ClusterID{1},
		topology.ShardSpec{ID: here, Nodes: node(1), Slots: setOf(0)}, topology.ShardSpec{ID: there, Nodes: node(2), Slots: setOf(1, 2, 3)})
	if err != nil {
		t.Fatal(err)
	}
	return state
}

func apply(t *testing.T, state *topology.State, commands ...topology.Command) *topology.State {
	t.Helper()
	for _, c := range commands {
		var result topology.Result
		if state, result = state.Apply(c); result.Err != nil {
			t.Fatalf("%v: %v", c, result.Err)
		}
	}
	return state
}

var (
	open1    = topology.MarkMigrating{Source: there, Target: here, Slots: setOf(1)}
	migrate2 = topology.BeginMigration{Attempt: 1, Source: there, Target: here, Slots: setOf(2)}
)

// Keys from a dump are kept in the shard's own slots and in vacant ones, whatever their epochs.
// After `recover`, the others are orphans.
func TestForeignKeysAreAdoptedOnlyAtHome(t *testing.T) {
	state := apply(t, twoShards(t).WithFormat(topology.NewestFormat()), open1, migrate2, topology.CommitMigration{Attempt: 1})
	h := Holdings{Shard: here, Occupied: setOf(0, 1, 2, 3, 4), Foreign: true}
	plan := Reconcile(state, &h)
	if plan.Flush != setOf(1, 3) || !plan.Missing.Empty() {
		t.Errorf("flush %v, missing %v", plan.Flush, plan.Missing)
	}
	space := keyspace.New(1)
	space.Apply(plan.Labels.Mutation())
	if again := Reconcile(state, &Holdings{Shard: here, Labels: space.Labels(), Occupied: setOf(0, 1, 2, 4)}); !again.Flush.Empty() || !again.Labels.Empty() {
		t.Errorf("a second plan flushes %v and would %v", again.Flush, again.Labels.Mutation())
	}
	if plan = Reconcile(state.NextGeneration(wire.NodeID{1}), &h); !plan.Flush.Empty() || plan.Orphans != setOf(1, 3) {
		t.Errorf("after recover: flush %v, orphans %v", plan.Flush, plan.Orphans)
	}
}

// A configuration that is older than a label says nothing about its keys.
func TestOlderConfigurationDeletesNothing(t *testing.T) {
	older, space := twoShards(t).WithFormat(topology.NewestFormat()), keyspace.New(1)
	newer := Reconcile(apply(t, older, open1), &Holdings{Shard: here})
	space.Apply(newer.Labels.Mutation())
	if plan := Reconcile(older, &Holdings{Shard: here, Labels: space.Labels(), Occupied: setOf(1)}); !plan.Flush.Empty() || !plan.Labels.Empty() {
		t.Errorf("it flushes %v and would %v", plan.Flush, plan.Labels.Mutation())
	}
}

// A replica of a migration's target joins the source's shard and takes over before its full sync.
// It must serve the slot, whether the migration still runs or was cancelled.
func TestLabelFromAnotherShardIsReplaced(t *testing.T) {
	running := apply(t, twoShards(t).WithFormat(topology.NewestFormat()), migrate2)
	for _, state := range []*topology.State{running, apply(t, running, topology.EndMigration{Attempt: 1})} {
		space := keyspace.New(1)
		for _, seen := range []*topology.State{running, state} {
			plan := Reconcile(seen, &Holdings{Shard: here, Labels: space.Labels()})
			space.Apply(plan.Labels.Mutation())
		}
		if plan := Reconcile(state, &Holdings{Shard: there, Labels: space.Labels(), Occupied: setOf(2)}); plan.Flush != setOf(2) || !plan.Missing.Empty() {
			t.Errorf("flush %v, missing %v", plan.Flush, plan.Missing)
		}
	}
}

// The moved keys of an open slot stay when the cluster leaves format level 2. An atomic migration starts over.
func TestPlanAfterTheLevelWithoutLabels(t *testing.T) {
	state := leaveOldFormat(t, apply(t, twoShards(t), open1, migrate2))
	plan := Reconcile(state, &Holdings{Shard: here, Occupied: setOf(0, 1, 2, 3, 4)})
	if plan.Flush != setOf(2, 3) || !plan.Missing.Empty() {
		t.Errorf("flush %v, missing %v", plan.Flush, plan.Missing)
	}
}

func leaveOldFormat(t *testing.T, state *topology.State) *topology.State {
	return apply(t, state, topology.LeaveOldFormat{Version: state.Version})
}

func TestStaleByRecord(t *testing.T) {
	running := apply(t, twoShards(t), open1, migrate2)
	record := datalog.Ownership{
		Cluster: running.Cluster, Generation: running.Generation, Version: running.Version, Imported: setOf(1), Staged: setOf(2),
	}
	commit, unassign := topology.CommitMigration{Attempt: 1}, topology.DeleteSlots{Shard: here, Slots: setOf(2)}
	for name, test := range map[string]struct {
		changes []topology.Command
		stale   slots.Set
	}{
		"unchanged":                {},
		"committed":                {changes: []topology.Command{commit, topology.EndMigration{Attempt: 1, Committed: true}}},
		"committed and unassigned": {changes: []topology.Command{commit, unassign}},
		"source unassigned":        {[]topology.Command{topology.DeleteSlots{Shard: there, Slots: setOf(2)}}, setOf(2)},
		"opened again":             {[]topology.Command{topology.CloseImports{Target: here, Version: running.Version, Slots: setOf(1)}, open1}, setOf(1)},
	} {
		state := leaveOldFormat(t, apply(t, running, test.changes...))
		own, _ := state.Shard(here)
		if got := StaleByRecord(&record, state, &own); got != test.stale {
			t.Errorf("%s: slots %v are stale, want %v", name, got, test.stale)
		}
		if own.Revision = 1; !StaleByRecord(&record, state, &own).Empty() {
			t.Errorf("%s: the record of a replicated shard was trusted", name)
		}
	}
}
