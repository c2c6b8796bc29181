package session

import (
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"
)

// An ordered map behaves like a plain list of pairs.
func TestOrderedAgreesWithAList(t *testing.T) {
	type pair struct {
		key   int64
		value int
	}
	rapid.Check(t, func(rt *rapid.T) {
		var o ordered[int64, int]
		var list []pair
		for range rapid.IntRange(0, 300).Draw(rt, "steps") {
			// Keys that differ only in the upper half have the same hash.
			key := rapid.Int64Range(0, 13).Draw(rt, "hash") | rapid.Int64Range(0, 2).Draw(rt, "upper")<<32
			at := slices.IndexFunc(list, func(p pair) bool { return p.key == key })
			switch rapid.IntRange(0, 2).Draw(rt, "action") {
			case 0:
				value := rapid.Int().Draw(rt, "value")
				o.put(key, value)
				if at < 0 {
					list = append(list, pair{key, value})
				} else {
					list[at].value = value
				}
			case 1:
				if o.remove(key) != (at >= 0) {
					rt.Fatalf("remove of %d", key)
				}
				if at >= 0 {
					list = slices.Delete(list, at, at+1)
				}
			case 2:
				if value, ok := o.get(key); ok != (at >= 0) || ok && value != list[at].value || ok != o.has(key) {
					rt.Fatalf("get of %d: %d, %t", key, value, ok)
				}
			}
			var walked []pair
			for key, value := range o.all() {
				walked = append(walked, pair{key, value})
			}
			oldest, _, any := o.oldest()
			if !slices.Equal(walked, list) || o.len() != len(list) || any != (len(list) > 0) || any && oldest != list[0].key {
				rt.Fatalf("%v, want %v", walked, list)
			}
			if o.entries.len() > sparseness*(len(list)+1) {
				rt.Fatalf("%d entries for %d keys", o.entries.len(), len(list))
			}
		}
	})
}

// A map of several pages keeps its keys and their order when it is rebuilt.
func TestLargeOrdered(t *testing.T) {
	var o ordered[string, int]
	const count = 8 * pageSize
	for i := range count {
		o.put(strconv.Itoa(i), i)
	}
	var kept []string
	for i := range count {
		if key := strconv.Itoa(i); i > pageSize && i%50 == 0 {
			kept = append(kept, key)
		} else if !o.remove(key) || o.has(key) {
			t.Fatalf("%s was not removed", key)
		}
	}
	if !slices.Equal(o.keys(), kept) {
		t.Fatalf("the keys are %v, want %v", o.keys(), kept)
	}
	if o.entries.len() == count {
		t.Error("the map has not shrunk")
	}
	for _, key := range kept {
		if value, _ := o.get(key); strconv.Itoa(value) != key {
			t.Fatalf("%s has the value %d", key, value)
		}
	}
}
