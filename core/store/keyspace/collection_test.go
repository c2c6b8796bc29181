package keyspace

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
)

// add puts numbered elements into a collection.
func add(s *Space, key string, kind Type, from, to int) {
	e := Mutation{Kind: Add, Key: []byte(key), Slot: slots.Of([]byte(key)), Value: BeginAdd(nil, kind)}
	for i := from; i < to; i++ {
		if kind == SortedSet {
			e.Value = AppendScore(e.Value, ScoreOf(float64(i)))
		}
		e.Value = AppendElement(e.Value, fmt.Appendf(nil, "element %d", i))
		if kind == Hash {
			e.Value = AppendElement(e.Value, fmt.Appendf(nil, "%d", i))
		}
	}
	s.Apply(e)
}

// Deleting a large collection takes no longer than deleting a small one, because its nodes are
// freed lazily.
func TestLargeCollectionsAreFreedLazily(t *testing.T) {
	for _, kind := range []Type{Hash, PlainSet, SortedSet} {
		s := New(1)
		for i := 0; i < 100_000; i += 1000 {
			add(s, "large", kind, i, i+1000)
		}
		before := s.Memory().Live
		s.Apply(Mutation{Kind: Delete, Key: []byte("large"), Slot: slots.Of([]byte("large"))})
		if freed := before - s.Memory().Live; s.Len() != 0 || s.Bytes() != 0 || freed > before/50 {
			t.Errorf("%v: %d bytes of %d are freed at once, %d counted", kind, freed, before, s.Bytes())
		}
		steps := 0
		for ; s.Working(); steps++ {
			last := s.Memory().Live
			s.Work()
			if freed := last - s.Memory().Live; freed > 256*maxClass*unitBytes {
				t.Errorf("%v: %d bytes are freed by one call of Work", kind, freed)
			}
		}
		if live := s.Memory().Live; live > unitBytes || steps < 10 {
			t.Errorf("%v: %d bytes are left after %d calls of Work", kind, live, steps)
		}
		if err := s.Check(); err != nil {
			t.Error(err)
		}
	}
}

// An element takes little more memory than its bytes and its value.
func TestCollectionsAreCompact(t *testing.T) {
	for kind, most := range map[Type]int64{Hash: 30, PlainSet: 22, SortedSet: 55} {
		s := New(1)
		for i := 0; i < 100_000; i += 1000 {
			add(s, "large", kind, i, i+1000)
		}
		if each := s.Bytes() / 100_000; each > most {
			t.Errorf("%v: %d bytes for an element of 13", kind, each)
		}
	}
}

func TestScoresPreserveOrder(t *testing.T) {
	numbers := []float64{
		math.Inf(-1), -math.MaxFloat64, -1e300, -1 << 53, -2.5, -2, -1, -math.SmallestNonzeroFloat64, 0, math.SmallestNonzeroFloat64, 1, 1.5, 2, 47, 48,
		127, 128, 1 << 31, 1<<53 - 1, 1 << 53, 1e300, math.MaxFloat64, math.Inf(1),
	}
	for i, number := range numbers {
		score := ScoreOf(number)
		kept := scoreCell(score)
		if score.Float() != number || kept.score() != score || !score.valid() {
			t.Errorf("%v came back as %v, or as %v", number, score.Float(), kept.score().Float())
		}
		if i > 0 && score <= ScoreOf(numbers[i-1]) {
			t.Errorf("the score %v is not above %v", number, numbers[i-1])
		}
	}
	if ScoreOf(math.Copysign(0, -1)) != ScoreOf(0) {
		t.Error("there are two zeros")
	}
	for _, bits := range []Score{0, math.MaxUint64, ^scoreSign} {
		if bits.valid() {
			t.Errorf("%#x is a score", uint64(bits))
		}
	}
}

// Texts agrees with Rows for every collection size and starting index.
func TestTextsAgreesWithRows(t *testing.T) {
	for _, kind := range []Type{Hash, PlainSet, SortedSet} {
		for _, size := range []int{1, 30, 3000} {
			s, slot := New(1), slots.Of([]byte("key"))
			add(s, "key", kind, 0, size)
			s.Apply(Mutation{Kind: Remove, Key: []byte("key"), Slot: slot, Value: AppendElement(nil, []byte("absent"))})
			value, _ := s.Peek(slot, []byte("key"))
			var scratch [MaxIntegerLength]byte
			var all []string
			for row := range value.Rows(0) {
				all = append(all, string(row.Text(&scratch)))
			}
			for _, first := range []int{0, size / 2, size - 1, size} {
				for _, count := range []int{0, 1, size / 3, size} {
					var got []string
					value.Texts(first, count, &scratch, func(text []byte) { got = append(got, string(text)) })
					if want := all[first:min(first+count, size)]; !slices.Equal(got, want) {
						t.Errorf("%v of %d, %d from %d on: got %d texts, want %d", kind, size, count, first, len(got), len(want))
					}
				}
			}
		}
	}
}

// A Remove deletes its members in any order, and keeps the members between them.
func TestMembersAreRemovedTogether(t *testing.T) {
	const members = 3000
	for step, name := range map[int]string{1: "in order", 7: "over all leaves", members - 1: "backwards"} {
		s, slot := New(1), slots.Of([]byte("key"))
		add(s, "key", SortedSet, 0, members)
		gone := map[int]bool{}
		remove := Mutation{Kind: Remove, Key: []byte("key"), Slot: slot}
		for i, number := 0, 100; i < members/2; i++ {
			gone[number] = true
			remove.Value = AppendElement(remove.Value, fmt.Appendf(nil, "element %d", number))
			number = (number + step) % members
		}
		s.Apply(remove)
		if err := s.Check(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		value, _ := s.Peek(slot, []byte("key"))
		if value.Count() != members-len(gone) {
			t.Errorf("%s: %d members are left, want %d", name, value.Count(), members-len(gone))
		}
		for number := range members {
			if _, found := value.Find(fmt.Appendf(nil, "element %d", number)); found == gone[number] {
				t.Errorf("%s: member %d is there: %v", name, number, found)
			}
		}
	}
}

// Adding adjacent, distant, fractional and large scores gives the same result with and without a
// preceding LocateScore.
func TestLocateScoreDoesNotChangeResults(t *testing.T) {
	draws := random.New(7)
	plain, located := New(1), New(1)
	key := []byte("scores")
	slot := slots.Of(key)
	number := func() float64 {
		return []float64{float64(draws.IntN(60) - 5), float64(draws.IntN(100)) / 4, -1e15, float64(draws.IntN(9)) * 1e12, 0}[draws.IntN(5)]
	}
	for i := range 6000 {
		names := 20 + i/10 // first it is a run, then a tree
		member, score := fmt.Appendf(nil, "%d", draws.IntN(names)), ScoreOf(number())
		if i%2 == 0 {
			member = append(member, " is a member"...)
		}
		e := Mutation{Kind: Add, Slot: slot, Key: key, Value: AppendElement(AppendScore(BeginAdd(nil, SortedSet), score), member)}
		if i%5 == 0 {
			e = Mutation{Kind: Remove, Slot: slot, Key: key, Value: AppendElement(nil, member)}
		}
		before, _ := plain.Peek(slot, key)
		row, there := before.Find(member)
		value, _ := located.Peek(slot, key)
		other := member
		if i%7 == 0 { // locate one member but change another
			other = []byte("3 is a member")
		}
		if found, ok := value.LocateScore(other); i%7 != 0 && (ok != there || ok && found != row.Score()) {
			t.Fatalf("change %d: %q is located %t", i, member, ok)
		}
		plain.Apply(e)
		located.Apply(e)
		if i%100 == 0 && (plain.Digest() != located.Digest() || located.Check() != nil) {
			t.Fatalf("after %d changes the sorted sets differ, or %v", i, located.Check())
		}
	}
}

// The skipScores fast path finds the same position as a row-by-row search.
func TestBoundsAmongScores(t *testing.T) {
	draws := random.New(3)
	for range 300 {
		s := New(1)
		r := run{store: &s.store, kind: SortedSet}
		r.clear()
		scores := make([]float64, draws.IntN(12))
		for i := range scores {
			scores[i] = []float64{float64(draws.IntN(99) - 9), float64(draws.IntN(20)) / 2, -1e18, 1e10, -70_000, 1 << 40}[draws.IntN(6)]
		}
		slices.Sort(scores)
		for _, score := range scores {
			member, second := cellOf([]byte("m")), scoreCell(ScoreOf(score))
			r.insertRow(len(r.data), &member, &second)
		}
		for _, limit := range append(scores, -5, 0, 47, 48, 0.5, 1e17) {
			first := slices.IndexFunc(scores, func(score float64) bool { return score >= limit })
			if first < 0 {
				first = len(scores)
			}
			bound := BeforeScore(ScoreOf(limit))
			if at, before := r.toBound(&bound); before != first || at != r.offset(first) {
				t.Fatalf("%d of %v come before %v", before, scores, limit)
			}
		}
	}
}

// Garbage from a growing collection stays resident until it is collected, and inflates the
// process's memory usage.
func TestLeafSplitsLeaveNoGarbage(t *testing.T) {
	for _, kind := range []Type{Hash, PlainSet, SortedSet, List} {
		s := New(1)
		mutations := make([]Mutation, 20_000)
		for i := range mutations {
			mutations[i] = Mutation{Kind: Add, Key: benchmarkKey, Value: appendBenchmarkRow(BeginAdd(nil, kind), kind, i)}
			if kind == List {
				mutations[i].Kind, mutations[i].Value = Insert, mutations[i].Value[1:]
			}
		}
		allocations := testing.AllocsPerRun(1, func() {
			for _, e := range mutations[:10_000] {
				s.Apply(e)
			}
			mutations = mutations[10_000:]
		})
		if allocations > 20 {
			t.Errorf("%v: 10,000 more elements take %v allocations", kind, allocations)
		}
	}
}
