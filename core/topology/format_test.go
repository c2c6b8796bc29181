package topology

import (
	"bytes"
	"errors"
	"testing"

	"github.com/ember-cluster/ember/core/wire"
)

func TestFormatRisesOneLevelAtATime(t *testing.T) {
	s := testState(t)
	expectRefusal(t, s, RaiseFormat{To: Format4, Version: s.Version}, StaleVersion)
	for level := Format3; level <= NewestFormat(); level++ {
		expectRefusal(t, s, RaiseFormat{To: level, Version: s.Version - 1}, StaleVersion)
		raise, err := DecodeCommand(AppendCommand(nil, RaiseFormat{To: level, Version: s.Version}))
		if err != nil {
			t.Fatal(err)
		}
		if s = mustApply(t, s, raise); s.Format() != level {
			t.Fatalf("the level is %d after a rise to %d", s.Format(), level)
		}
	}
	expectRefusal(t, s, RaiseFormat{To: NewestFormat() + 1, Version: s.Version}, StaleVersion)
	if next, result := s.Apply(RaiseFormat{To: Format3, Version: s.Version}); next != s || result.Err != nil {
		t.Errorf("a late rise to level 3 gives level %d and %v", next.Format(), result.Err)
	}
}

func TestFormat4DoesNotWaitForMigrations(t *testing.T) {
	open := MarkMigrating{Source: shardNamed("1"), Epoch: 3, Target: shardNamed("2"), Slots: slotSet(t, "0")}
	before := mustApply(t, testState(t).WithFormat(Format3), open)
	if after := mustApply(t, before, RaiseFormat{To: Format4, Version: before.Version}); after.Placement(0) != before.Placement(0) {
		t.Errorf("the placement was %v and is %v", before.Placement(0), after.Placement(0))
	}
}

func TestUpdatesCarryTheFormat(t *testing.T) {
	archive, s := NewArchive(4), testState(t).WithFormat(Format3)
	for _, change := range []Command{RaiseFormat{To: Format4, Version: s.Version}, SetSetting{Name: "a", Value: "b"}} {
		archive.Add(s)
		next := mustApply(t, s, change)
		got, err := ReadUpdate(s, archive.AppendUpdate(nil, s.Stamp(), next))
		if err != nil || got.Format() != Format4 {
			t.Fatalf("the update for %v gives %v and %v", change, got, err)
		}
		s = next
	}
}

func TestStateOfALaterFormatIsRefused(t *testing.T) {
	encoded := testState(t).WithFormat(NewestFormat()).Append(nil)
	encoded[len(encoded)-1]++
	var failure *wire.Error
	if _, err := Decode(encoded); !errors.As(err, &failure) || failure.Kind != wire.BadVersion {
		t.Errorf("got %v", err)
	}
}

func TestJoinNeedsTheClustersFormat(t *testing.T) {
	random := JoinToken{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16}
	labeled := random
	copy(labeled[len(labeled)-len(labelsTag):], labelsTag)
	tokens := []struct {
		token  JoinToken
		newest Format
	}{
		{random, Format2},
		{labeled, Format3},
		{labeled.WithDatabases(16), Format3},
		{random.WithNewestFormat(), NewestFormat()},
		{random.WithNewestFormat().WithDatabases(16), NewestFormat()},
	}
	for level := Format2; level <= NewestFormat(); level++ {
		for _, c := range tokens {
			s, join := testState(t).WithFormat(level), Join{Token: c.token, Node: testNode("e"), Shard: shardNamed("e")}
			if c.newest < level {
				expectRefusal(t, s, join, NodeTooOld)
			} else {
				mustApply(t, s, join)
			}
		}
	}
	if token := random.WithNewestFormat(); !bytes.HasSuffix(token[:], []byte("labels")) {
		t.Errorf("a host of 995fe231 would refuse the token %q", token)
	}
}
