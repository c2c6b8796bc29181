package topology

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"pgregory.net/rapid"
)

// Under any commands the placements stay valid, survive both encodings, and never list a copy again
// that they have dropped.
func TestPlacementsNeverReuseAnEpoch(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, archive := drawState(t).WithFormat(Format3), NewArchive(4)
		type name struct {
			slot slots.Slot
			copy SlotCopy
		}
		dropped := map[name]bool{}
		for range rapid.IntRange(1, 20).Draw(t, "commands") {
			before := s
			archive.Add(before)
			switch c := rapid.SampledFrom([]func(*rapid.T, *State) Command{drawChange, drawChange, drawMigration}).Draw(t, "kind")(t, s).(type) {
			case Join:
				c.Token = c.Token.WithNewestFormat()
				s, _ = s.Apply(c)
			case DeleteSlots:
				c.Abandon = rapid.Bool().Draw(t, "abandon")
				s, _ = s.Apply(c)
			case AddSlots:
				s, _ = s.Apply(c.AsOf(s))
			case BumpEpoch:
				s = s.NextGeneration(s.nodes[0].ID)
			default:
				s, _ = s.Apply(c)
			}
			decoded, err := Decode(s.Append(nil))
			if err != nil || !reflect.DeepEqual(decoded.placements, s.placements) {
				t.Fatalf("decoding %v: %v", s, err)
			}
			if updated, err := ReadUpdate(before, s.appendDelta(nil, before)); err != nil || !reflect.DeepEqual(updated.placements, s.placements) {
				t.Fatalf("the delta to %v: %v", s, err)
			}
			for slot := range slots.Slot(16) {
				was, now := before.Placement(slot), s.Placement(slot)
				for _, c := range []SlotCopy{was.Home, was.Incoming} {
					dropped[name{slot, c}] = !c.Shard.IsZero() && c != now.Home && c != now.Incoming
				}
				if dropped[name{slot, now.Home}] || dropped[name{slot, now.Incoming}] {
					t.Fatalf("slot %d is placed at %v again", slot, now)
				}
			}
		}
	})
}

func mustApply(t *testing.T, s *State, commands ...Command) *State {
	t.Helper()
	for _, c := range commands {
		next, result := s.Apply(c)
		if _, err := DecodeCommand(AppendCommand(nil, c)); result.Err != nil || err != nil {
			t.Fatalf("%v: %v, %v", c, result.Err, err)
		}
		s = next
	}
	return s
}

func expectRefusal(t *testing.T, s *State, c Command, want Reason) {
	t.Helper()
	_, result := s.Apply(c)
	if refusal, refused := errors.AsType[*Refusal](result.Err); !refused || refusal.Reason != want || refusal.Error() == "" {
		t.Errorf("%v: got %v, want reason %d", c, result.Err, want)
	}
}

func TestAddSlotsIsRefusedIfTheHomeHasServedSince(t *testing.T) {
	one, two, set := shardNamed("1"), shardNamed("2"), slotSet(t, "0")
	unassign := DeleteSlots{Shard: one, Epoch: 3, Slots: set}
	s := mustApply(t, testState(t).WithFormat(Format3), unassign)
	late := AddSlots{Shard: two, Epoch: 4, Slots: set}.AsOf(s)
	s = mustApply(t, s, AddSlots{Shard: one, Epoch: 3, Slots: set}, unassign)
	if home := s.Placement(0).Home; home != (SlotCopy{Shard: one}) {
		t.Errorf("the home is %v", home)
	}
	expectRefusal(t, s, late, SlotReassigned)
	s = mustApply(t, s, late.AsOf(s))
	if home := s.Placement(0).Home; home != (SlotCopy{two, slots.Epoch{Generation: 1, Number: 1}}) {
		t.Errorf("then the home is %v", home)
	}
}

func TestAbandonedSlotKeepsBothCopies(t *testing.T) {
	one, two, set := shardNamed("1"), shardNamed("2"), slotSet(t, "0")
	s := mustApply(t, testState(t).WithFormat(Format3), MarkMigrating{Source: one, Epoch: 3, Target: two, Slots: set})
	open := s.Placement(0)
	s = mustApply(t, s, DeleteSlots{Shard: one, Epoch: 3, Slots: set, Abandon: true})
	for epoch, chosen := range map[uint64]SlotCopy{3: open.Home, 4: open.Incoming} {
		p := mustApply(t, s, AddSlots{Shard: chosen.Shard, Epoch: epoch, Slots: set}.AsOf(s)).Placement(0)
		if p.Home != chosen || p.Incoming != (SlotCopy{}) {
			t.Errorf("after choosing %v: %v", chosen, p)
		}
	}
}

// Slots that are assigned or migrated one by one do not enlarge the configuration.
func TestPlacementsOfSingleSlotsMerge(t *testing.T) {
	one, two := shardNamed("1"), shardNamed("2")
	s, err := Build(testCluster, ShardSpec{ID: one, Nodes: []Node{testNode("a")}}, ShardSpec{ID: two, Nodes: []Node{testNode("b")}})
	if err != nil {
		t.Fatal(err)
	}
	s = s.WithFormat(Format3)
	for slot := range 20 {
		set := slotSet(t, fmt.Sprint(slot))
		s = mustApply(t, s, AddSlots{Shard: one, Slots: set}, MarkMigrating{Source: one, Target: two, Slots: set})
		s = mustApply(t, s, TransferSlots{Source: one, Target: two, Version: s.Version, Slots: set})
	}
	if runs := maps.Collect(s.Placements()); len(runs) != 2 {
		t.Errorf("the placements are %v", runs)
	}
}

func TestEnableLabels(t *testing.T) {
	s := testState(t)
	open := mustApply(t, s, MarkMigrating{Source: shardNamed("1"), Epoch: 3, Target: shardNamed("2"), Slots: slotSet(t, "0")})
	expectRefusal(t, open, RaiseFormat{To: Format3, Version: open.Version}, StaleVersion)
	expectRefusal(t, s, RaiseFormat{To: Format3, Version: s.Version - 1}, StaleVersion)
	join := Join{Node: testNode("e"), Shard: shardNamed("e")}
	mustApply(t, s, join)
	s = mustApply(t, s, RaiseFormat{To: Format3, Version: s.Version})
	expectRefusal(t, s, join, NodeTooOld)
	join.Token = join.Token.WithNewestFormat()
	mustApply(t, s, join)
}
