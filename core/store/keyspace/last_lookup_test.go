package keyspace

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
)

// Cached positions and prefetched paths change no result, whichever element the mutation names.
func TestCachedLookupsDoNotChangeResults(t *testing.T) {
	key := []byte("{a}1")
	slot := slots.Of(key)
	for _, kind := range []Type{Hash, PlainSet, SortedSet} {
		draws, plain, cached := random.New(uint64(kind)), New(1), New(1)
		plain.SetSmallCollections()
		cached.SetSmallCollections()
		for window := range 300 {
			elements := make([][]byte, 12)
			for i := range elements {
				elements[i] = drawElementAmong(draws, 4+window)
				cached.ExpectElement(slot, key, elements[i])
			}
			cached.Prefetch()
			for _, element := range elements {
				want, _ := plain.Peek(slot, key)
				got, _ := cached.Peek(slot, key)
				wantRow, wanted := want.Find(element)
				gotRow, found := got.Locate(element)
				if found != wanted || found && !bytes.Equal(gotRow.codes, wantRow.codes) {
					t.Fatalf("%v, window %d: %q is located: %t, want %t", kind, window, element, found, wanted)
				}
				if got.FieldExpireAt(element) != want.FieldExpireAt(element) {
					t.Fatalf("window %d: %q has another expiry time", window, element)
				}
				e := drawChangeOf(draws, kind, element, elements[draws.IntN(len(elements))])
				e.Slot, e.Key = slot, key
				plain.Apply(e)
				cached.Apply(e)
			}
			cached.EndWindow()
			if err := cached.Check(); err != nil || plain.Digest() != cached.Digest() {
				t.Fatalf("%v, window %d: the data differ, or %v", kind, window, err)
			}
		}
	}
}

// drawElementAmong draws an integer, a short string or an external one.
func drawElementAmong(draws *random.Stream, count int) []byte {
	if draws.IntN(30) == 0 {
		return fmt.Appendf(nil, "%0*d", maxElementText+1, draws.IntN(4))
	}
	return fmt.Append(nil, []string{"", "element "}[draws.IntN(2)], draws.IntN(count))
}

// drawChangeOf draws a mutation of an element, of another one, or of both. It has no key.
func drawChangeOf(draws *random.Stream, kind Type, element, other []byte) Mutation {
	e := Mutation{Kind: []MutationKind{Add, Add, Remove, ExpireFields, ExpireFields, Copy}[draws.IntN(6)]}
	switch e.Kind {
	case Add:
		e.Value = BeginAdd(nil, kind)
	case Copy:
		e.Value = []byte("{a}2")
		return e
	default:
	}
	for _, text := range [][][]byte{{element}, {element}, {other}, {element, other}, {other, element}}[draws.IntN(5)] {
		number := draws.IntN(1 << draws.IntN(12))
		switch {
		case e.Kind == ExpireFields:
			e.AddFieldTime(int64(number), text)
		case e.Kind == Add && kind == SortedSet:
			e.Value = AppendElement(AppendScore(e.Value, IntegerScore(int32(number))), text)
		case e.Kind == Add && kind == Hash:
			e.Value = AppendElement(AppendElement(e.Value, text), fmt.Append(nil, number))
		default:
			e.Value = AppendElement(e.Value, text)
		}
	}
	return e
}
