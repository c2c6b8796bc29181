package topology

import (
	"errors"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// Every command that changes something carries the epoch that it was made for, so only one of two
// racing commands succeeds and a late one changes nothing.
func TestACommandForAnotherEpochIsRefused(t *testing.T) {
	node := func(id byte) Node {
		return Node{ID: NodeID{id}, Host: "10.0.0.1", ClientPort: 7000 + uint16(id), BusPort: 17000 + uint16(id), Boot: 1}
	}
	var low slots.Set
	low.AddRange(slots.Range{First: 0, Last: 99})
	state, err := Build(wire.ClusterID{1},
		ShardSpec{ID: ShardID{1}, Epoch: 5, Nodes: []Node{node(1), node(2)}, Slots: low},
		ShardSpec{ID: ShardID{2}, Epoch: 7, Nodes: []Node{node(3)}})
	if err != nil {
		t.Fatal(err)
	}
	one := func(slot slots.Slot) (set slots.Set) {
		set.Add(slot)
		return set
	}
	unmarked := state
	state, _ = state.Apply(MarkMigrating{Source: ShardID{1}, Epoch: 5, Target: ShardID{2}, Slots: one(5)})
	behind, _ := state.Apply(RemoveInSync{Shard: ShardID{1}, Epoch: 5, Node: NodeID{2}})
	others := map[CommandKind]*State{ // for the commands that would change nothing in state
		KindSetEpoch: Solo(wire.ClusterID{2}, node(4), ShardID{4}), KindAddInSync: behind, KindAddMember: unmarked, KindForgetMember: unmarked,
	}
	const mine, other = 5, 7
	// Each function builds a command with its arguments added to the first and, if it has one, the
	// second epoch.
	commands := map[CommandKind]func(first, second uint64) Command{
		KindAddSlots:    func(a, _ uint64) Command { return AddSlots{Shard: ShardID{1}, Epoch: mine + a, Slots: one(200)} },
		KindDeleteSlots: func(a, _ uint64) Command { return DeleteSlots{Shard: ShardID{1}, Epoch: mine + a, Slots: one(1)} },
		KindSetBoot:     func(a, _ uint64) Command { return SetBoot{Node: NodeID{1}, Epoch: mine + a, Boot: 2} },
		KindPromote: func(a, _ uint64) Command {
			return Promote{Shard: ShardID{1}, Epoch: mine + a, Node: NodeID{2}, Boot: 1}
		},
		KindAddInSync: func(a, _ uint64) Command {
			return AddInSync{Shard: ShardID{1}, Epoch: mine + a, Node: NodeID{2}, Boot: 1}
		},
		KindRemoveInSync:  func(a, _ uint64) Command { return RemoveInSync{Shard: ShardID{1}, Epoch: mine + a, Node: NodeID{2}} },
		KindDetach:        func(a, _ uint64) Command { return Detach{Node: NodeID{2}, Epoch: mine + a, NewShard: ShardID{9}} },
		KindMarkMigrating: func(a, _ uint64) Command { return MarkMigrating{ShardID{1}, ShardID{2}, mine + a, one(6)} },
		KindBumpEpoch:     func(a, _ uint64) Command { return BumpEpoch{Shard: ShardID{1}, Epoch: mine + a} },
		KindSetVoters:     func(a, _ uint64) Command { return SetVoters{Epoch: a, Voters: []NodeID{{1}}} },
		KindCloseImports: func(a, _ uint64) Command {
			return CloseImports{Target: ShardID{2}, Epoch: other + a, Boot: 1, Version: state.Version, Slots: one(5)}
		},
		KindAddMember: func(a, b uint64) Command {
			return AddMember{Shard: ShardID{1}, Epoch: mine + a, Node: NodeID{3}, NodeEpoch: other + b}
		},
		KindTransferSlots: func(a, b uint64) Command {
			return TransferSlots{ShardID{1}, mine + a, ShardID{2}, other + b, state.Version, one(5)}
		},
		KindSetAddress: func(a, _ uint64) Command {
			return SetAddress{Node: NodeID{1}, Epoch: mine + a, Host: "10.0.0.9", ClientPort: 7001, BusPort: 17001}
		},
		KindForgetMember: func(a, _ uint64) Command { return Forget{Node: NodeID{3}, Shard: ShardID{2}, Epoch: other + a} },
		KindSetEpoch:     func(a, _ uint64) Command { return SetEpoch{Shard: ShardID{4}, Epoch: a, NewEpoch: 3} },
	}
	without := map[CommandKind]bool{
		KindBatch: true,                      // its commands carry their own epochs
		KindJoin:  true, KindAbortJoin: true, // identified by a token
		KindForget:     true, // as earlier versions wrote it
		KindSetSetting: true, // the last one wins
	}
	for kind := KindAddSlots; kind <= KindForgetMember; kind++ {
		command, named := commands[kind]
		if !named {
			var unknown *wire.Error
			if _, err := DecodeCommand([]byte{byte(kind)}); !without[kind] && !(errors.As(err, &unknown) && unknown.Kind == wire.BadVersion) {
				t.Errorf("kind %d is not in the table: %v", kind, err)
			}
			continue
		}
		on := state
		if other, named := others[kind]; named {
			on = other
		}
		if after, result := on.Apply(command(0, 0)); result.Err != nil || after == on {
			t.Errorf("%v: %v", command(0, 0), result.Err)
		}
		for _, wrong := range []Command{command(1, 0), command(^uint64(0), 0), command(0, 1), command(0, ^uint64(0))} {
			if wrong.String() == command(0, 0).String() {
				continue // it has one epoch
			}
			after, result := on.Apply(wrong)
			var refusal *Refusal
			if !errors.As(result.Err, &refusal) || refusal.Reason != StaleEpoch && refusal.Reason != StaleVoters || after != on {
				t.Errorf("%v: %v", wrong, result.Err)
			}
		}
	}
}
