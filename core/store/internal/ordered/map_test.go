package ordered

import (
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"
)

// A Map behaves like a plain list of pairs.
func TestMapAgreesWithAList(t *testing.T) {
	type pair struct {
		key   int64
		value int
	}
	rapid.Check(t, func(rt *rapid.T) {
		var m Map[int64, int]
		var list []pair
		for range rapid.IntRange(0, 300).Draw(rt, "steps") {
			// Keys that differ only in the upper half have the same hash.
			key := rapid.Int64Range(0, 13).Draw(rt, "hash") | rapid.Int64Range(0, 2).Draw(rt, "upper")<<32
			at := slices.IndexFunc(list, func(p pair) bool { return p.key == key })
			switch rapid.IntRange(0, 2).Draw(rt, "action") {
			case 0:
				value := rapid.Int().Draw(rt, "value")
				Put(&m, key, value)
				if at < 0 {
					list = append(list, pair{key, value})
				} else {
					list[at].value = value
				}
			case 1:
				if Remove(&m, key) != (at >= 0) {
					rt.Fatalf("remove of %d", key)
				}
				if at >= 0 {
					list = slices.Delete(list, at, at+1)
				}
			case 2:
				if value, ok := Get(&m, key); ok != (at >= 0) || ok && value != list[at].value || ok != Has(&m, key) {
					rt.Fatalf("get of %d: %d, %t", key, value, ok)
				}
			}
			var walked []pair
			for key, value := range All(&m) {
				walked = append(walked, pair{key, value})
			}
			oldest, _, any := Oldest(&m)
			if !slices.Equal(walked, list) || Len(&m) != len(list) || any != (len(list) > 0) || any && oldest != list[0].key {
				rt.Fatalf("%v, want %v", walked, list)
			}
			if itemCount(&m.entries) > sparseness*(len(list)+1) {
				rt.Fatalf("%d entries for %d keys", itemCount(&m.entries), len(list))
			}
		}
	})
}

// A map of several pages keeps its keys and their order when it is rebuilt.
func TestLargeMap(t *testing.T) {
	var m Map[string, int]
	const count = 8 * pageSize
	for i := range count {
		Put(&m, strconv.Itoa(i), i)
	}
	var kept []string
	for i := range count {
		if key := strconv.Itoa(i); i > pageSize && i%50 == 0 {
			kept = append(kept, key)
		} else if !Remove(&m, key) || Has(&m, key) {
			t.Fatalf("%s was not removed", key)
		}
	}
	if !slices.Equal(Keys(&m), kept) {
		t.Fatalf("the keys are %v, want %v", Keys(&m), kept)
	}
	if itemCount(&m.entries) == count {
		t.Error("the map has not shrunk")
	}
	for _, key := range kept {
		if value, _ := Get(&m, key); strconv.Itoa(value) != key {
			t.Fatalf("%s has the value %d", key, value)
		}
	}
}
