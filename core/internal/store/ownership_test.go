package store

import (
	"testing"

	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// aSlot returns a configuration of two shards in which slot 5 has the given owner (0 for none) and
// migration target.
func aSlot(t *testing.T, version uint64, owner, target byte) *topology.State {
	t.Helper()
	var owned [3]slots.Set
	owned[owner].Add(5)
	var specs []topology.ShardSpec
	for i := byte(1); i <= 2; i++ {
		owned[i].Add(slots.Slot(i))
		specs = append(specs, topology.ShardSpec{ID: topology.ShardID{i}, Epoch: 1, Slots: owned[i], Nodes: []topology.Node{
			{ID: wire.NodeID{i}, Host: "127.0.0.1", ClientPort: 7000 + uint16(i), BusPort: 17000 + uint16(i)},
		}})
	}
	state, err := topology.Build(wire.ClusterID{1}, specs...)
	if err != nil {
		t.Fatal(err)
	}
	if target > 0 {
		source, _ := state.Shard(topology.ShardID{owner})
		marked, result := state.Apply(topology.MarkMigrating{Source: source.ID, Epoch: source.Epoch, Target: topology.ShardID{target}, Slots: onlySlot(5)})
		if result.Err != nil {
			t.Fatal(result.Err)
		}
		state = marked
	}
	copied := *state
	copied.Version = version
	return &copied
}

// Whether a slot's keys are authoritative depends on the slot's later owners.
func TestAuthoritativeKeys(t *testing.T) {
	type step struct{ owner, target byte }
	const me, other = 1, 2
	for _, test := range []struct {
		name  string
		steps []step
		truth bool
	}{
		{"it stays", []step{{me, 0}, {me, 0}}, true},
		{"it leaves, and the keys with it", []step{{me, 0}, {me, other}}, true},
		{"it has gone", []step{{me, 0}, {other, 0}}, false},
		{"nobody has it", []step{{me, 0}, {0, 0}}, true},
		{"nobody had it meanwhile", []step{{me, 0}, {0, 0}, {me, 0}}, true},
		{"somebody had it meanwhile", []step{{me, 0}, {other, 0}, {me, 0}}, false},
		{"it begins to come", []step{{me, 0}, {other, me}}, false},
		{"it comes", []step{{other, me}, {other, me}}, true},
		{"it has come", []step{{other, me}, {me, 0}}, true},
		{"it has not come after all", []step{{other, me}, {other, 0}}, false},
	} {
		var tie shard.Ownership
		truth := true
		for i, s := range test.steps {
			state := aSlot(t, uint64(i)+2, s.owner, s.target)
			kept, _ := advanceOwnership(&tie, state, wire.NodeID{me})
			truth = i == 0 || truth && kept.Contains(5)
			if again, changed := advanceOwnership(&tie, aSlot(t, 2, other, 0), wire.NodeID{me}); changed || again != tie.Owned.Union(tie.Imported) {
				t.Errorf("%s: an older configuration was applied", test.name)
			}
		}
		if truth != test.truth {
			t.Errorf("%s: authoritative = %v, want %v", test.name, truth, test.truth)
		}
	}
}

// Imported keys are stale once the slot is opened again. A node that replays older configurations
// after a crash must not purge the newer keys.
func TestKeysOfAnEarlierImportAreStale(t *testing.T) {
	const me, other = 1, 2
	first := aSlot(t, 2, other, me)
	source, _ := first.Shard(topology.ShardID{other})
	closed, result := first.Apply(topology.CloseImports{Target: topology.ShardID{me}, Epoch: 1, Version: first.Version, Slots: onlySlot(5)})
	if result.Err != nil {
		t.Fatal(result.Err)
	}
	again, result := closed.Apply(topology.MarkMigrating{Source: source.ID, Epoch: source.Epoch, Target: topology.ShardID{me}, Slots: onlySlot(5)})
	if result.Err != nil {
		t.Fatal(result.Err)
	}
	var tie shard.Ownership
	advanceOwnership(&tie, first, wire.NodeID{me})
	if kept, changed := advanceOwnership(&tie, again, wire.NodeID{me}); kept.Contains(5) || !changed {
		t.Errorf("keys of the earlier import are authoritative: %v; the record changed: %v", kept.Contains(5), changed)
	}
	for _, state := range []*topology.State{first, closed, again} { // as replayed after a crash
		if kept, _ := advanceOwnership(&tie, state, wire.NodeID{me}); !kept.Contains(5) {
			t.Errorf("keys of the current import are stale in version %d", state.Version)
		}
	}
}

func onlySlot(slot slots.Slot) (set slots.Set) {
	set.Add(slot)
	return set
}
