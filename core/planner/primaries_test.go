package planner

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/topology"
)

// If the second and third handovers came first, the first would move a primary from 8 to 7.
func TestAHandoverWaitsIfItCouldSpoilAnEarlierOne(t *testing.T) {
	t.Parallel()
	a, b, c, d := topology.Domain{Zone: "a"}, topology.Domain{Zone: "b"}, topology.Domain{Zone: "c"}, topology.Domain{Zone: "d"}
	candidates := []Handover{
		{Primary: topology.NodeID{1}, From: a, To: c},
		{Primary: topology.NodeID{2}, From: b, To: c},
		{Primary: topology.NodeID{3}, From: a, To: d},
	}
	got := SpreadPrimaries(map[topology.Domain]int{a: 9, b: 9, c: 6, d: 6}, candidates)
	if !slices.Equal(got, candidates[:2]) {
		t.Errorf("got %v, want the first two", got)
	}
}

// Whichever handovers of a round fail, each of the others makes the counts more even. The rounds end
// only when no candidate would.
func TestEveryHandoverSpreadsThePrimaries(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		domain := rapid.Map(rapid.IntRange(0, 3), func(i int) topology.Domain { return topology.Domain{Zone: fmt.Sprint(i)} })
		primaries := map[topology.Domain]int{}
		var candidates []Handover
		for shard := range rapid.IntRange(1, 30).Draw(t, "shards") {
			from := domain.Draw(t, "primary")
			primaries[from]++
			for replica, to := range rapid.SliceOfN(domain, 0, 2).Draw(t, "replicas") {
				primary, successor := topology.NodeID{byte(shard)}, topology.NodeID{byte(shard), byte(replica + 1)}
				candidates = append(candidates, Handover{primary, successor, from, to})
			}
		}
		helps := func(h Handover) bool { return primaries[h.From] >= primaries[h.To]+2 }
		for round := SpreadPrimaries(primaries, candidates); round != nil; round = SpreadPrimaries(primaries, candidates) {
			if len(round) > maxHandovers {
				t.Fatalf("%d handovers run together", len(round))
			}
			for _, h := range rapid.Permutation(round).Draw(t, "order") {
				if !helps(h) || !slices.Contains(candidates, h) {
					t.Fatalf("%v does not help, or its shard has just had a handover: %v", h, primaries)
				}
				if rapid.Bool().Draw(t, "succeeds") {
					primaries[h.From]--
					primaries[h.To]++
				}
				candidates = slices.DeleteFunc(candidates, func(other Handover) bool { return other.Primary == h.Primary })
			}
		}
		if slices.ContainsFunc(candidates, helps) {
			t.Fatalf("a candidate would still help: %v", primaries)
		}
	})
}
