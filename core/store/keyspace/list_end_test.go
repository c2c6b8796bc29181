package keyspace

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// The fast path for list ends produces the same elements in the same blocks as an editor.
func TestChangeEndMatchesEditor(t *testing.T) {
	for seed := range longtest.Pick[uint64](2, 4) {
		draws := random.New(seed)
		quick, edited := New(1), New(1)
		atEnds := 0
		for step := range 8000 {
			e := drawListMutation(draws, quick, step/2000%2 == 0)
			_, at, found := quick.find(e.Slot, e.Key)
			if found && e.Kind == Cut { // a command may read the end first
				checkEnds(t, quick.store.value(*at.reference()))
			}
			if found && (e.Kind == Insert || e.Kind == Cut) && quick.changeEnd(&e, at) {
				atEnds++
				quick.upkeep()
				quick.store.lastLookup.ref = noReference
			} else {
				quick.Apply(e)
			}
			if _, at, found = edited.find(e.Slot, e.Key); e.Kind == Insert || e.Kind == Cut {
				edited.editList(&e, at, found)
				edited.upkeep()
			} else {
				edited.Apply(e)
			}
			if quick.Bytes() != edited.Bytes() || step%40 == 0 && !sameBlocks(&quick.store.arena, &edited.store.arena) {
				t.Fatalf("seed %d, step %d: %v leaves %d bytes, by an editor %d, or other blocks", seed, step, e, quick.Bytes(), edited.Bytes())
			}
		}
		compareCollections(t, quick, edited)
		if err := quick.Check(); err != nil || atEnds < 5000 {
			t.Errorf("seed %d: %d changes at ends, %v", seed, atEnds, err)
		}
	}
}

// drawListMutation draws a mutation of one of three lists. Most push or pop a single element. grow
// selects whether the lists tend to grow or shrink.
func drawListMutation(draws *random.Stream, s *Space, grow bool) Mutation {
	key := func() []byte { return []byte{'{', 'a', '}', byte('1' + draws.IntN(3))} }
	e := Mutation{Kind: Insert, Key: key()}
	e.Slot = slots.Of(e.Key)
	list, _ := s.Peek(e.Slot, e.Key)
	last := list.Count()
	switch insert := draws.IntN(3) > 0 == grow; {
	case draws.Chance(5000):
		return Mutation{Kind: Copy, Slot: e.Slot, Key: e.Key, Value: key()}
	case draws.Chance(5000):
		return Mutation{Kind: ExpireAt, Slot: e.Slot, Key: e.Key, ExpireAt: 1000}
	case !insert && last > 0:
		e.Kind, e.Count = Cut, 1
		last--
	default:
		length := []int{0, 1, 8, 20, 20, 60, maxShortText + 1}[draws.IntN(7)]
		if draws.IntN(2500) == 0 {
			length = maxElementText + 1
		}
		e.Value = AppendElement(nil, bytes.Repeat([]byte{byte('0' + draws.IntN(20))}, length))
	}
	switch draws.IntN(20) {
	case 0:
		e.Offset = uint32(last / 2)
	case 1:
		e.Count *= 3
	case 2, 3, 4, 5, 6, 7, 8, 9, 10:
		e.Offset = uint32(last)
	}
	return e
}

// checkEnds compares EndText with a full iteration.
func checkEnds(t *testing.T, list Value) {
	t.Helper()
	var scratch, other [MaxIntegerLength]byte
	for _, front := range []bool{true, false} {
		number := 0
		if !front {
			number = list.Count() - 1
		}
		if text, want := list.EndText(front, &scratch), list.Row(number).Text(&other); !bytes.Equal(text, want) {
			t.Fatalf("%q is at an end, front %t, of which element %d is %q", text, front, number, want)
		}
	}
}

// compareCollections compares three collections changed by the fast path with those changed by an
// editor.
func compareCollections(t *testing.T, quick, edited *Space) {
	t.Helper()
	for _, key := range []string{"{a}1", "{a}2", "{a}3"} {
		var texts [2][]byte
		for i, s := range []*Space{quick, edited} {
			value, _ := s.Peek(slots.Of([]byte(key)), []byte(key))
			for row := range value.Rows(0) {
				texts[i] = fmt.Appendf(texts[i], "%q %q ", row.Element().Append(nil), row.Value().Append(nil))
			}
		}
		if !bytes.Equal(texts[0], texts[1]) {
			t.Errorf("%s has %s, by an editor %s", key, texts[0], texts[1])
		}
	}
}

// sameBlocks reports whether two arenas have the same blocks in the same places, with the same
// headers.
func sameBlocks(a, b *arena) bool {
	if len(a.chunks) != len(b.chunks) || a.lists != b.lists {
		return false
	}
	for i := range a.chunks {
		if a.chunks[i].used != b.chunks[i].used {
			return false
		}
		for unit := uint32(0); unit < a.chunks[i].used; {
			ref := makeReference(i, unit)
			h := a.header(ref)
			if h != b.header(ref) {
				return false
			}
			unit += h.blockUnits()
		}
	}
	return true
}
