package keyspace

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/slots"
)

// keyDigests returns the digest of each key of a Space.
func keyDigests(s *Space) (all []uint64) {
	for slot, ok := s.occupied.Next(0); ok; slot, ok = s.occupied.Next(slot + 1) {
		s.tables[slot].references(func(ref reference) { all = append(all, digestOf(s.store.key(ref), s.store.value(ref))) })
	}
	return all
}

// A source changes while it is copied to a target that stages large values. The target is itself
// copied to a replica, starting at any moment.
func TestStagingReaderHasOnlyWholeValues(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &copyMachine{source: New(1), needed: New(2), whole: 40}
		replica, sync := New(3), (*CopyCursor)(nil)
		m.source.SetSmallCollections()
		m.needed.SetSmallCollections()
		m.needed.SetChunkUnits(MinChunkUnits)
		m.receive = func(e Mutation) {
			switch e.Kind {
			case Stage:
				e.Key = []byte("name")
			case Publish:
				e.Value = []byte("name")
			}
			if m.needed.Apply(e); sync != nil {
				replica.Apply(e)
			}
		}
		syncPage := func(limit int) {
			if sync == nil {
				sync = m.needed.CopyAll()
				if sync.maxWhole = m.whole; sync.staged != nil {
					sync.staged.maxWhole = m.whole
				}
			}
			applyAll(t, replica, sync.Page(nil, limit))
		}
		for range rapid.IntRange(5, 60).Draw(t, "keys") {
			m.change(t)
		}
		m.cursor = m.source.Copy(slots.All())
		m.cursor.maxWhole = m.whole
		m.cursor.StageLargeValues()
		var written []uint64
		for step := 0; !m.cursor.Done(); step++ {
			switch action := rapid.IntRange(0, 40).Draw(t, "action"); {
			case step > 200:
				m.copy(t, 1000)
			case action == 40:
				m.flush(t)
			case action > 32:
				syncPage(20)
			case action > 15:
				m.change(t)
			default:
				m.copy(t, 20)
			}
			written = append(written, keyDigests(m.source)...)
			for _, digest := range keyDigests(m.needed) {
				if !slices.Contains(written, digest) {
					t.Fatalf("the target has a value that the source never had")
				}
			}
		}
		for syncPage(1); !sync.Done(); {
			syncPage(math.MaxInt32)
		}
		for name, s := range map[string]*Space{"target": m.needed, "replica": replica} {
			if err := s.Check(); err != nil || s.Digest() != m.source.Digest() {
				t.Fatalf("the %s differs from the source: %v", name, err)
			}
		}
	})
}

func applyAll(t rapid.TB, s *Space, page []byte) {
	for len(page) > 0 {
		e, size, err := DecodeMutation(page)
		if err != nil {
			t.Fatal(err)
		}
		s.Apply(e)
		page = page[size:]
	}
}

func TestStagedValueIsOutOfSightUntilItIsPublished(t *testing.T) {
	s, name, key, other := New(1), []byte("name"), []byte("key"), []byte("other")
	s.Apply(Mutation{Kind: Set, Slot: slots.Of(other), Key: other, Value: other})
	s.Apply(StageOf(name, &Mutation{Kind: Set, Value: []byte("value"), ExpireAt: 5}))
	for _, policy := range []EvictionPolicy{VolatileTTL, VolatileRandom, VolatileLRU} {
		s.SetEviction(Eviction{Policy: policy})
		if _, victim, found := s.Victim(); found {
			t.Errorf("policy %v evicts %q", policy, victim)
		}
	}
	s.Apply(Mutation{Kind: FlushSlot, Slot: slots.Of(other)})
	expired := slices.Collect(s.Expirations(10, 10))
	got := fmt.Sprint(s.Len(), s.Expiring(), s.Occupied().Empty(), expired, s.StagedNames(), s.Check())
	if got != "0 0 true [] [name] <nil>" {
		t.Errorf("while it is staged: %s", got)
	}
	for s.Working() {
		s.Work()
	}
	s.Apply(Mutation{Kind: Publish, Slot: slots.Of(key), Key: key, Value: name, ExpireAt: 5})
	expired = slices.Collect(s.Expirations(10, 1))
	if got := fmt.Sprint(s.Len(), s.Expiring(), expired, s.StagedNames(), s.Check()); got != `1 1 [delete "key"] [] <nil>` {
		t.Errorf("once it is published: %s", got)
	}
}

func TestStageContainsOnlyChangesOfOneKey(t *testing.T) {
	name := []byte("name")
	for _, inner := range []Mutation{
		{Kind: FlushAll}, {Kind: Rename, Key: name, Value: name}, {Kind: Publish}, {Kind: SetFloor}, {Kind: ExpireAt},
		{Kind: Delete, Standalone: true}, StageOf(name, &Mutation{Kind: Delete}),
	} {
		stage := StageOf(name, &inner)
		if _, _, err := DecodeMutation(stage.Append(nil)); err == nil {
			t.Errorf("a Stage of %v is accepted", inner)
		}
	}
}

// A replica logs each mutation of a page with its slot, and standalone mode has fewer slots.
func TestCopyOfAStagedValueCanBeLoggedInStandaloneMode(t *testing.T) {
	s := New(1)
	s.SetStandalone()
	s.Apply(StageOf([]byte("a"), &Mutation{Kind: Set, Value: []byte("v")}))
	cursor := s.CopyAll()
	defer cursor.Close()
	e, _, err := DecodeMutation(cursor.Page(nil, 1000))
	if err != nil || e.Kind != Stage {
		t.Fatalf("the page begins with %v: %v", e, err)
	}
	e.Standalone = true
	if _, _, err := DecodeMutation(e.Append(nil)); err != nil {
		t.Error(err)
	}
}
