package topology

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestLeavingTheOldFormatKeepsSlotsAndMigrations(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		old := drawState(t)
		if _, result := old.Apply(LeaveOldFormat{Version: old.Version + 1}); result.Err == nil {
			t.Fatal("a command for another version is applied")
		}
		change, err := DecodeCommand(AppendCommand(nil, LeaveOldFormat{Version: old.Version}))
		if err != nil {
			t.Fatal(err)
		}
		risen, result := old.Apply(change)
		if result.Err != nil {
			t.Fatal(result.Err)
		}
		s, err := Decode(risen.Append(nil))
		if err != nil || s.Format() != LowestServedFormat {
			t.Fatalf("the result does not decode at level %d: %v", LowestServedFormat, err)
		}
		for _, shard := range old.Shards() {
			if s.SlotsOf(shard.ID) != old.SlotsOf(shard.ID) {
				t.Fatalf("shard %v has other slots", shard.ID)
			}
		}
		if !slices.Equal(s.OpenSlots(), old.OpenSlots()) || s.Migrating() != old.Migrating() {
			t.Fatal("a migration has ended")
		}
		for _, open := range s.OpenSlots() {
			if p := s.Placement(open.Slot); !p.IsInherited() {
				t.Fatalf("open slot %d has a new copy, which would make the moved keys stale", open.Slot)
			}
		}
		for _, m := range s.Migrations() {
			slot, _ := m.Slots.Next(0)
			if p := s.Placement(slot); p.Incoming.Epoch.IsZero() {
				t.Fatalf("the atomic migration of slot %d goes on in its old copy", slot)
			}
		}
	})
}
