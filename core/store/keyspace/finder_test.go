package keyspace

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

// A Finder finds what Find does: with and without a filter, in runs and trees, and whichever
// encodings the two collections give a member.
func TestFinderAgreesWithFind(t *testing.T) {
	prefixes := map[string][]string{"integers": {""}, "mixed": {"", "-", "text ", strings.Repeat("x", 200), strings.Repeat("y", 1100)}}
	s := New(1)
	values := []Value{{}}
	var keys [][]byte
	for _, kind := range []Type{PlainSet, SortedSet} {
		for _, count := range []int{1, 12, 40, 1500} {
			for _, name := range []string{"integers", "mixed"} {
				key := fmt.Appendf(nil, "%v %d %s", kind, count, name)
				e := Mutation{Kind: Add, Slot: slots.Of(key), Key: key, Value: BeginAdd(nil, kind)}
				for i := range count {
					if kind == SortedSet {
						e.Value = AppendScore(e.Value, IntegerScore(int32(i)))
					}
					e.Value = AppendElement(e.Value, fmt.Append(nil, prefixes[name][i%len(prefixes[name])], i*int(kind)*count/10))
				}
				s.Apply(e)
				keys = append(keys, key)
			}
		}
	}
	for _, key := range keys {
		value, _ := s.Peek(slots.Of(key), key)
		values = append(values, value)
	}
	filters := 0
	for i, walked := range values {
		for j, searched := range values {
			var f Finder
			f.Reset(searched)
			f.Expect((i + j) % 2 * walked.Count())
			seen := map[string]bool{}
			for row := range walked.Members() {
				member := row.Element().Append(nil)
				seen[string(member)] = true
				want, wanted := searched.Find(member)
				if got, found := f.Find(row); found != wanted || found && &got.codes[0] != &want.codes[0] {
					t.Fatalf("%.20q of collection %d is in collection %d: %t, want %t", member, i, j, found, wanted)
				}
			}
			if len(seen) != walked.Count() {
				t.Fatalf("collection %d has %d members, of which %d are visited", i, walked.Count(), len(seen))
			}
			filters += min(len(f.filter), 1)
		}
	}
	if filters < len(values) {
		t.Errorf("only %d filters are built", filters)
	}
}
