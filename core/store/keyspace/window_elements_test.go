package keyspace

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/slots"
)

func TestExpectedElementsAreSearchedOnce(t *testing.T) {
	for _, kind := range []Type{Hash, PlainSet, SortedSet} {
		s, key, element := New(1), []byte("key"), []byte("element 7")
		add(s, "key", kind, 0, 20_000)
		if !s.ExpectsElements() {
			t.Fatalf("%v: elements of %d bytes are not expected", kind, s.Bytes())
		}
		s.ExpectElement(slots.Of(key), key, element)
		s.Prefetch()
		value, _ := s.Peek(slots.Of(key), key)
		if _, found := value.Find(element); !found {
			t.Errorf("%v: the element is not found", kind)
		}
		members, way := tree{store: &s.store}, &s.store.pathCache.paths[0].path
		if !members.next(way) { // a fresh search would hide this change
			members.previous(way)
		}
		if _, found := value.Find(element); found {
			t.Errorf("%v: the element was searched again", kind)
		}
	}
}

// Between Prefetch and the commands, leaves split and merge, and keys are deleted and recreated
// with other types.
func TestExpectedElementsDoNotChangeResults(t *testing.T) {
	const elements = 200
	rapid.Check(t, func(t *rapid.T) {
		plain, windowed := New(1), New(1)
		windowed.SetSmallCollections()
		keys := [][]byte{[]byte("{k}a"), []byte("{k}b")}
		slot := slots.Of(keys[0])
		kinds := rapid.SampledFrom([]Type{Hash, PlainSet, SortedSet})
		for range 10 {
			numbers := rapid.SliceOfN(rapid.IntRange(0, elements), 1, windowKeys+5).Draw(t, "expected")
			for i, number := range numbers {
				windowed.ExpectElement(slot, keys[i%2], fmt.Appendf(nil, "element %d", number))
			}
			windowed.Prefetch()
			for i, number := range numbers {
				key, kind, count := keys[i%2], kinds.Draw(t, "type"), rapid.IntRange(1, 40).Draw(t, "count")
				change := rapid.IntRange(0, 30).Draw(t, "change")
				var found [2]bool
				for j, s := range []*Space{plain, windowed} {
					if value, there := s.Peek(slot, key); there && value.Type() != String {
						_, found[j] = value.Find(fmt.Appendf(nil, "element %d", number))
					}
					e := Mutation{Kind: Remove, Slot: slot, Key: key}
					switch {
					case change == 29:
						s.Apply(remove(key))
					case change == 30:
						s.Apply(Mutation{Kind: Copy, Slot: slot, Key: key, Value: keys[1-i%2]})
					case change%3 == 1:
						for n := range count {
							e.Value = AppendElement(e.Value, fmt.Appendf(nil, "element %d", number+n))
						}
						s.Apply(e)
					default:
						add(s, string(key), kind, number, number+count)
					}
				}
				if found[0] != found[1] {
					t.Fatalf("element %d of %s is found: %v, want %v", number, key, found[1], found[0])
				}
			}
			windowed.EndWindow()
			if err := windowed.Check(); err != nil || plain.Digest() != windowed.Digest() {
				t.Fatalf("the data differ, or %v", err)
			}
		}
	})
}
