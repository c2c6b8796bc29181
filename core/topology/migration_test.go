package topology

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// Under any sequence of commands, a migration moves its slots all at once, and only under the
// epochs and boots at which it began. Every version survives a round trip in full and as a delta.
func TestMigrationsMoveAllOrNothing(t *testing.T) {
	longtest.FixRapidCases(t)
	committed := 0
	rapid.Check(t, func(t *rapid.T) {
		state := drawState(t)
		archive := NewArchive(2)
		for range rapid.IntRange(1, 50).Draw(t, "commands") {
			archive.Add(state)
			c := drawMigration(t, state)
			next, result := state.Apply(c)
			if err := next.Check(); err != nil {
				t.Fatalf("%v: %v\n%v", c, err, next)
			}
			if commit, ok := c.(CommitMigration); ok && result.Changed {
				committed++
				m, _ := state.MigrationNamed(commit.Name)
				source, _ := state.Shard(m.Source)
				target, _ := state.Shard(m.Target)
				giver, _ := state.Node(source.Primary)
				taker, _ := state.Node(target.Primary)
				if m.Attempt != commit.Attempt || source.Epoch != m.SourceEpoch || target.Epoch != m.TargetEpoch || giver.Boot != m.SourceBoot || taker.Boot != commit.TargetBoot {
					t.Fatalf("%v is accepted in\n%v", c, state)
				}
				if left := m.Slots.Subtract(next.SlotsOf(m.Target)); !left.Empty() {
					t.Fatalf("%v leaves slots %v", c, left)
				}
			}
			if encoded := AppendCommand(nil, c); len(encoded) > 0 {
				if decoded, err := DecodeCommand(encoded); err != nil || decoded != c {
					t.Fatalf("%v is read as %v: %v", c, decoded, err)
				}
			}
			whole, err := Decode(next.Append(nil))
			if err != nil || !bytes.Equal(whole.Append(nil), next.Append(nil)) {
				t.Fatalf("the decoded state differs: %v", err)
			}
			told, err := ReadUpdate(state, archive.AppendUpdate(nil, state.Stamp(), next))
			if err != nil || told.Hash() != next.Hash() {
				t.Fatalf("the state decoded from the delta differs: %v", err)
			}
			state = next
		}
	})
	if committed == 0 {
		t.Error("no migration was committed")
	}
}

// drawMigration draws a migration command or one that interferes with a migration.
func drawMigration(t *rapid.T, s *State) Command {
	name := MigrationName{rapid.Byte().Draw(t, "name") % 3}
	known, _ := s.MigrationNamed(name)
	source := rapid.SampledFrom(s.Shards()).Draw(t, "source")
	target := rapid.SampledFrom(s.Shards()).Draw(t, "target")
	stale := func(n uint64) uint64 {
		if rapid.IntRange(0, 9).Draw(t, "stale") == 0 {
			return n + 1
		}
		return n
	}
	set := s.SlotsOf(source.ID)
	if rapid.IntRange(0, 3).Draw(t, "another slot") == 0 {
		set.Add(slots.Slot(rapid.IntRange(0, 9).Draw(t, "slot")))
	}
	switch rapid.IntRange(0, 7).Draw(t, "kind") {
	case 0, 1, 2:
		primary, _ := s.Node(source.Primary)
		return BeginMigration{
			Name: name, Attempt: stale(known.Attempt + 1), Source: source.ID, SourceEpoch: stale(source.Epoch), SourceBoot: stale(primary.Boot),
			Target: target.ID, TargetEpoch: stale(target.Epoch), Slots: set,
		}
	case 3, 4:
		to, _ := s.Shard(known.Target)
		primary, _ := s.Node(to.Primary)
		return CommitMigration{Name: name, Attempt: stale(known.Attempt), TargetBoot: stale(primary.Boot)}
	case 5:
		return EndMigration{Name: name, Attempt: stale(known.Attempt), Committed: rapid.Bool().Draw(t, "committed")}
	case 6:
		return BumpEpoch{Shard: source.ID, Epoch: source.Epoch}
	}
	if rapid.Bool().Draw(t, "adds") {
		var free slots.Set
		for slot := range slots.Slot(10) {
			if _, assigned := s.Owner(slot); !assigned && rapid.Bool().Draw(t, "free") {
				free.Add(slot)
			}
		}
		return AddSlots{Shard: source.ID, Epoch: source.Epoch, Slots: free}
	}
	if first, any := set.Next(0); any && rapid.Bool().Draw(t, "one") {
		set = slots.Set{}
		set.Add(first)
	}
	return DeleteSlots{Shard: source.ID, Epoch: source.Epoch, Slots: set}
}

// A committed migration stays until its target ends it, and loses a slot only to another owner. The
// target therefore always learns that its keys in the remaining slots are authoritative.
func TestACommittedMigrationOutlivesItsSlots(t *testing.T) {
	begun, _ := testState(t).Apply(Batch{Commands: []Command{
		BeginMigration{Attempt: 1, Source: shardNamed("1"), SourceEpoch: 3, SourceBoot: 1, Target: shardNamed("2"), TargetEpoch: 4, Slots: slotSet(t, "0-9")},
		CommitMigration{Attempt: 1, TargetBoot: 1},
		DeleteSlots{Shard: shardNamed("2"), Epoch: 4, Slots: slotSet(t, "3 5")},
		AddSlots{Shard: shardNamed("1"), Epoch: 3, Slots: slotSet(t, "3")},
	}})
	if m, _ := begun.MigrationNamed(MigrationName{}); !m.Committed || m.Slots != slotSet(t, "0-2 4-9") {
		t.Fatalf("the migration is %+v", m)
	}
	rapid.Check(t, func(t *rapid.T) {
		state := begun
		for range rapid.IntRange(1, 50).Draw(t, "commands") {
			c := drawMigration(t, state)
			next, _ := state.Apply(c)
			for _, m := range state.Migrations() {
				if end, ok := c.(EndMigration); !m.Committed || ok && end.Name == m.Name {
					continue
				}
				want := m.Slots
				for slot, ok := m.Slots.Next(0); ok; slot, ok = m.Slots.Next(slot + 1) {
					if owner, assigned := next.Owner(slot); assigned && owner.ID != m.Target {
						want.Remove(slot)
					}
				}
				if after, _ := next.MigrationNamed(m.Name); after.Slots != want {
					t.Fatalf("%v leaves it with slots %v, want %v", c, after.Slots, want)
				}
			}
			state = next
		}
	})
}
