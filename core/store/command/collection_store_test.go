package command

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// A STORE command stores what the same command without STORE returns, also if that takes several
// mutations, and if the destination is a source.
func TestStoredResultsAgreeWithReplies(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 1))
	sortLines := func(reply string) string { return strings.Join(slices.Sorted(strings.SplitSeq(reply, "\r\n")), " ") }
	for _, size := range []int{3, 40, 4000} {
		n := newTestNode()
		for range size {
			for _, key := range []string{"a", "b"} {
				prefix := []string{"", "m", strings.Repeat("x", 1100)}[r.IntN(101)/50]
				number := r.IntN(size)
				n.runf(t, "SADD {k}s%s %s%d", key, prefix, number)
				n.runf(t, "ZADD {k}z%s %g %s%d", key, float64(r.IntN(size))/2, prefix, number)
			}
		}
		for _, test := range []struct{ read, store, stored string }{
			{"SINTER {k}sa {k}sb", "SINTERSTORE {k}to {k}sa {k}sb", "SMEMBERS {k}to"},
			{"SDIFF {k}sa {k}sb", "SDIFFSTORE {k}to {k}sa {k}sb", "SMEMBERS {k}to"},
			{"SUNION {k}sa {k}sb", "SUNIONSTORE {k}sb {k}sa {k}sb", "SMEMBERS {k}sb"},
			{"ZDIFF 2 {k}za {k}zb WITHSCORES", "ZDIFFSTORE {k}to 2 {k}za {k}zb", "ZRANGE {k}to 0 -1 WITHSCORES"},
			{"ZUNION 2 {k}za {k}sb WITHSCORES", "ZUNIONSTORE {k}to 2 {k}za {k}sb", "ZRANGE {k}to 0 -1 WITHSCORES"},
			{"ZRANGE {k}za 1 -3 REV WITHSCORES", "ZRANGESTORE {k}za {k}za 1 -3 REV", "ZRANGE {k}za 0 -1 REV WITHSCORES"},
		} {
			want := n.runf(t, "%s", test.read)
			n.runf(t, "%s", test.store)
			got := n.runf(t, "%s", test.stored)
			isUnordered := test.read[0] == 'S'
			if isUnordered {
				got, want = sortLines(got), sortLines(want)
			}
			if got != want {
				t.Errorf("size %d: %s stores %.100q, want %.100q", size, test.store, got, want)
			}
			if err := n.context.Space.Check(); err != nil {
				t.Fatalf("size %d: %s: %v", size, test.store, err)
			}
		}
	}
}
