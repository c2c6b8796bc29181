package keyspace

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
)

// The in-place fast path produces the same rows in the same blocks as an editor.
func TestSetOneMatchesEditor(t *testing.T) {
	for _, kind := range []Type{Hash, SortedSet} {
		for seed := range uint64(3) {
			draws := random.New(seed)
			quick, edited := New(1), New(1)
			inPlace := 0
			for step := range 8000 {
				e := drawRowMutation(draws, kind, 20<<(step/2000))
				_, at, found := quick.find(e.Slot, e.Key)
				// a command may look the member up first
				if found && kind == SortedSet && draws.IntN(2) == 0 {
					quick.store.value(*at.reference()).LocateScore([]byte("member 7"))
				}
				if found && e.Kind == Add && quick.setOne(&e, at) {
					inPlace++
					quick.upkeep()
					quick.store.lastLookup.ref = noReference
				} else {
					quick.Apply(e)
				}
				if _, at, found = edited.find(e.Slot, e.Key); e.Kind == Add {
					edited.editElements(&e, at, found)
					edited.upkeep()
				} else {
					edited.Apply(e)
				}
				if quick.Bytes() != edited.Bytes() || step%40 == 0 && !sameBlocks(&quick.store.arena, &edited.store.arena) {
					t.Fatalf("%v, seed %d, step %d: %v leaves %d bytes, by an editor %d, or other blocks", kind, seed, step, e, quick.Bytes(), edited.Bytes())
				}
			}
			compareCollections(t, quick, edited)
			if err := quick.Check(); err != nil || inPlace < 1500 {
				t.Errorf("%v, seed %d: %d rows set in place, %v", kind, seed, inPlace, err)
			}
		}
	}
}

// drawRowMutation draws a mutation of one of three hashes or sorted sets. Most set a single field
// or member.
func drawRowMutation(draws *random.Stream, kind Type, elements int) Mutation {
	key := func() []byte { return []byte{'{', 'a', '}', byte('1' + draws.IntN(3))} }
	element := func() []byte { return fmt.Appendf(nil, "member %d", draws.IntN(elements)) }
	e := Mutation{Kind: Add, Key: key(), Value: BeginAdd(nil, kind)}
	e.Slot = slots.Of(e.Key)
	switch draw := draws.IntN(400); {
	case draw == 0:
		e.Kind, e.Value = Copy, key()
		return e
	case draw < 3:
		e.Kind, e.Value, e.ExpireAt = ExpireAt, nil, 1000
		return e
	case draw < 40:
		e.Kind, e.Value = Remove, AppendElement(nil, element())
		return e
	}
	for range 1 + draws.IntN(20)/19 {
		number := draws.IntN(1 << draws.IntN(30))
		if kind == SortedSet {
			e.Value = AppendElement(AppendScore(e.Value, ScoreOf(float64(number)/float64(1+draws.IntN(8)/7))), element())
			continue
		}
		value := fmt.Append(nil, number)
		if draws.IntN(2) == 0 {
			value = bytes.Repeat([]byte{byte('a' + draws.IntN(20))}, []int{0, 4, 8, 8, 8, 8, 60, maxShortText + 1}[draws.IntN(8)])
		}
		if draws.IntN(2500) == 0 {
			value = bytes.Repeat([]byte{'x'}, maxElementText+1)
		}
		e.Value = AppendElement(AppendElement(e.Value, element()), value)
	}
	return e
}

// Moving a member of a large sorted set in place produces the same blocks as an editor, whether
// scores are equal, leaves are shared or members are external.
func TestMoveMemberMatchesEditor(t *testing.T) {
	key := []byte("{a}1")
	slot := slots.Of(key)
	for seed := range uint64(6) {
		draws, quick, edited := random.New(seed), New(1), New(1)
		if seed%2 == 0 {
			quick.SetSmallCollections()
			edited.SetSmallCollections()
		}
		inPlace := 0
		for step := range 8000 {
			member := fmt.Append(nil, []string{"", "member "}[draws.IntN(2)], draws.IntN(500))
			if draws.IntN(100) == 0 {
				member = append(bytes.Repeat([]byte{'x'}, []int{maxShortText, maxElementText}[draws.IntN(2)]), member[0])
			}
			score := ScoreOf(float64(draws.IntN([]int{5, 300, 100_000}[seed/2])) / float64(1+draws.IntN(8)/7))
			e := Mutation{Kind: Add, Slot: slot, Key: key, Value: AppendElement(AppendScore(BeginAdd(nil, SortedSet), score), member)}
			_, at, found := quick.find(slot, key)
			if found {
				quick.store.value(*at.reference()).LocateScore(member)
			}
			if !found || !quick.setOne(&e, at) {
				quick.editElements(&e, at, found)
			} else if quick.store.value(*at.reference()).isLarge() {
				inPlace++
			}
			quick.store.lastLookup.ref = noReference
			edited.Apply(e)
			quick.upkeep()
			if step%2500 == 2499 {
				quick.Apply(Mutation{Kind: Copy, Slot: slot, Key: key, Value: []byte("{a}2")})
				edited.Apply(Mutation{Kind: Copy, Slot: slot, Key: key, Value: []byte("{a}2")})
			}
			if quick.Bytes() != edited.Bytes() || step%40 == 0 && !sameBlocks(&quick.store.arena, &edited.store.arena) {
				t.Fatalf("seed %d, step %d: %v leaves %d bytes, by an editor %d, or other blocks", seed, step, e, quick.Bytes(), edited.Bytes())
			}
		}
		if err := quick.Check(); err != nil || quick.Digest() != edited.Digest() || inPlace < 1500 {
			t.Errorf("seed %d: %d members moved in place, %v, or the digests differ", seed, inPlace, err)
		}
	}
}
