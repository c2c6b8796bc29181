package topology

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func party(digit string, nodes int) Party {
	return Party{Node: nodeNamed(digit), Cluster: ClusterID{digit[0]}, Nodes: nodes}
}

func withSlots(p Party) Party {
	p.Slots = true
	return p
}

func joining(digit, host string) Party {
	p := party(digit, 1)
	p.Joining, p.Host = true, nodeNamed(host)
	return p
}

func TestMeet(t *testing.T) {
	for _, c := range []struct {
		receiver, target Party
		want             Meeting
	}{
		{party("a", 1), party("b", 1), ReceiverJoins},
		{party("b", 1), party("a", 1), ReceiverJoins},
		{party("a", 1), party("b", 5), ReceiverJoins},
		{party("a", 5), party("b", 1), TargetJoins},
		{withSlots(party("a", 1)), party("b", 1), ReceiverJoins},
		{withSlots(party("a", 2)), withSlots(party("b", 2)), Refused},
		{withSlots(party("a", 1)), withSlots(party("b", 2)), ReceiverJoins},
		{withSlots(party("a", 2)), withSlots(party("b", 1)), TargetJoins},
		// The side with slots stays, whichever gets the command and whatever the sizes.
		{withSlots(party("a", 1)), party("b", 2), TargetJoins},
		{withSlots(party("a", 2)), party("b", 5), TargetJoins},
		{party("a", 5), withSlots(party("b", 2)), ReceiverJoins},
		{party("a", 5), withSlots(party("b", 1)), ReceiverJoins},
		// Without slots, the lower ID stays.
		{party("a", 2), party("b", 5), TargetJoins},
		{party("b", 5), party("a", 2), ReceiverJoins},
		{party("a", 2), party("a", 2), Together},
		// Each is sent CLUSTER MEET for the other: both conclude that the lower ID stays.
		{joining("a", "b"), joining("b", "a"), TargetJoins},
		{joining("b", "a"), joining("a", "b"), ReceiverJoins},
		{joining("a", "c"), party("b", 1), ReceiverWaits},
		{party("a", 1), joining("b", "c"), TargetRedirects},
		{party("a", 4), joining("b", "a"), TargetJoins},
	} {
		if got := Meet(c.receiver, c.target); got != c.want {
			t.Errorf("%v meets %v: %v, want %v", c.receiver, c.target, got, c.want)
		}
	}
	if text := fmt.Sprint(Meeting(99)); text != "unknown meeting" {
		t.Error(text)
	}
}

// Two single nodes that meet each other simultaneously agree on which one stays. So does a cycle,
// from any starting point.
func TestCrossingMeetings(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		digits := rapid.Permutation([]string{"1", "2", "3", "4", "5"}).Draw(t, "ids")[:rapid.IntRange(2, 5).Draw(t, "nodes")]
		a, b := joining(digits[0], digits[1]), joining(digits[1], digits[0])
		if Meet(a, b) == Meet(b, a) {
			t.Fatalf("%v and %v both say %v", a, b, Meet(a, b))
		}
		var ring []NodeID
		lowest := nodeNamed(digits[0])
		for _, digit := range digits {
			ring = append(ring, nodeNamed(digit))
			if nodeNamed(digit).Compare(lowest) < 0 {
				lowest = nodeNamed(digit)
			}
		}
		for range ring {
			ring = append(ring[1:], ring[0])
			if host := StaysHost(ring); host != lowest {
				t.Fatalf("of %v stays %v", ring, host)
			}
		}
	})
}

// ChooseVoters returns the right number of nodes, gives no vote to one that does not respond, never
// prefers an unfit node to a fit one, and is stable.
func TestChosenVoters(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawState(t)
		for i := range s.nodes {
			s.nodes[i].Zone = rapid.SampledFrom([]string{"", "", "x", "y"}).Draw(t, "zone")
		}
		fitness := map[NodeID]Fitness{}
		for _, n := range s.Nodes() {
			fitness[n.ID] = Fitness(rapid.IntRange(int(Fit), int(Replaced)).Draw(t, "fitness"))
		}
		choose := func(s *State) []NodeID {
			return ChooseVoters(s, func(id NodeID) Fitness { return fitness[id] })
		}
		chosen := choose(s)
		able, inDomain := 0, map[Domain]int{}
		for _, n := range s.Nodes() {
			if fitness[n.ID] == Fit || fitness[n.ID] == Doubtful && contains(s.voters, n.ID) {
				able++
				inDomain[n.Domain()]++
			}
		}
		if able == 0 {
			t.Skip("no node can propose a choice")
		}
		for _, id := range chosen {
			if fitness[id] != Fit && !contains(s.voters, id) || fitness[id] >= Unfit && able >= 3 {
				t.Fatalf("%v is chosen and is %d, with %d able nodes", id, fitness[id], able)
			}
		}
		want := VoterCount(able)
		unfitVoters := len(slices.DeleteFunc(slices.Clone(s.voters), func(id NodeID) bool { return fitness[id] < Unfit }))
		sizes := slices.Sorted(maps.Values(inDomain))
		// Of five voters, the largest domain would have a majority.
		lopsided := len(sizes) == 3 && sizes[1] == 1
		if lopsided || able < 3 && able+unfitVoters >= 3 {
			want = 3
		}
		if count := len(chosen); count != want || count%2 == 0 {
			t.Fatalf("%d voters of %d nodes", count, len(s.Nodes()))
		}
		next, result := s.Apply(SetVoters{Voters: chosen})
		if result.Err != nil {
			t.Fatal(result.Err)
		}
		for _, n := range s.Nodes() {
			for _, voter := range chosen {
				if !contains(chosen, n.ID) && fitness[n.ID] < fitness[voter] && fitness[n.ID] == Fit {
					t.Fatalf("%v votes and is %d, %v is %d", voter, fitness[voter], n.ID, fitness[n.ID])
				}
			}
		}
		settled, _ := next.Apply(SetVoters{Epoch: 1, Voters: choose(next)})
		if again := choose(settled); fmt.Sprint(again) != fmt.Sprint(settled.Voters()) {
			t.Fatalf("%v, and then %v", settled.Voters(), again)
		}
	})
}

func TestJoinerKeepsUnassignedSlotsWithoutKeys(t *testing.T) {
	join := Join{Token: JoinToken{1}.WithNewestFormat(), Node: testNode("e"), Shard: shardNamed("e"), Claims: slotSet(t, "5-14")}
	if got := mustApply(t, testState(t), join).SlotsOf(join.Shard); got != slotSet(t, "10-14") {
		t.Errorf("the new shard owns %v", got)
	}
}
