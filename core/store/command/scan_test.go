package command

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

func TestSiftedScanHasTheSameKeysAndCursors(t *testing.T) {
	r, n := rand.New(rand.NewPCG(2, 6)), newTestNode()
	wanted, skipped := func(key []byte) bool { return key[len(key)-1] == '7' }, 0
	scan := func(cursor uint64, limit int, sieve func([]byte) bool) (keys []string, visited int, next uint64) {
		next = n.context.Space.ScanMatching(0, cursor, limit, sieve, func(key []byte, _ keyspace.Value) {
			if visited++; wanted(key) {
				keys = append(keys, string(key))
			}
		})
		return keys, visited, next
	}
	for range 30 {
		for range 200 {
			n.runf(t, "SET {%d}%d 1", r.IntN(2), r.Uint32())
		}
		for cursor, done := uint64(0), false; !done; done = cursor == 0 {
			limit := 1 + r.IntN(1<<r.IntN(10))
			got, few, next := scan(cursor, limit, wanted)
			want, all, wantNext := scan(cursor, limit, nil)
			if !slices.Equal(got, want) || next != wantNext {
				t.Fatalf("%d keys from %d: %v and %d, want %v and %d", limit, cursor, got, next, want, wantNext)
			}
			cursor, skipped = next, skipped+all-few
		}
	}
	if skipped == 0 {
		t.Error("no key was skipped")
	}
}
