package keyspace

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
)

// An Add of many rows has the same result as an Add of each, and does not change a copy that shares
// leaves with the collection.
func TestBatchesAgreeWithSingleRows(t *testing.T) {
	source := random.New(1)
	shapes := []struct {
		name string
		row  func(i int) (element string, score float64)
	}{
		{"ascending", func(i int) (string, float64) { return fmt.Sprint("element ", i), float64(i) }},
		{"descending", func(i int) (string, float64) { return fmt.Sprint(i), -float64(i) / 4 }},
		{"interleaved", func(i int) (string, float64) { return fmt.Sprint(i), float64(i%400*4 + i/400) }},
		{"repeated", func(int) (string, float64) { return fmt.Sprint(source.IntN(900)), float64(source.IntN(200)-100) / 2 }},
		{"long", func(i int) (string, float64) {
			return fmt.Sprint(source.IntN(900)) + strings.Repeat("x", []int{0, 1, 2, 300, 1020, 2000}[i%97%12%7%6]), float64(i % 3)
		}},
	}
	key, other := []byte("{k}"), []byte("{k}copy")
	for _, kind := range []Type{Hash, PlainSet, SortedSet} {
		for _, shape := range shapes {
			for _, small := range []bool{false, true} {
				batched, single := New(1), New(1)
				if small {
					batched.SetSmallCollections()
				}
				next := 0
				for _, count := range []int{400, 60, 1100} {
					e := Mutation{Kind: Add, Slot: slots.Of(key), Key: key}
					all := BeginAdd(nil, kind)
					for end := next + count; next < end; next++ {
						element, score := shape.row(next)
						e.Value = BeginAdd(e.Value[:0], kind)
						if kind == SortedSet {
							e.Value = AppendScore(e.Value, ScoreOf(score))
						}
						if e.Value = AppendElement(e.Value, []byte(element)); kind == Hash {
							e.Value = AppendElement(e.Value, fmt.Append(nil, next))
						}
						single.Apply(e)
						all = append(all, e.Value[1:]...)
					}
					e.Value = all
					if batched.Apply(e); count == 60 {
						clone := Mutation{Kind: Copy, Slot: e.Slot, Key: key, Value: other}
						batched.Apply(clone)
						single.Apply(clone)
					}
				}
				if err := batched.Check(); err != nil || batched.Digest() != single.Digest() {
					t.Errorf("%v, %s, small %t: the content differs, or %v", kind, shape.name, small, err)
				}
			}
		}
	}
}

// An Add that creates a small collection stores the same bytes as an Add of each row.
func TestNewCollectionsAgreeWithSingleRows(t *testing.T) {
	key := []byte("key")
	for seed := range uint64(600) {
		whole, single, source := New(1), New(1), random.New(seed)
		kind := []Type{Hash, PlainSet, SortedSet}[seed%3]
		e, all := Mutation{Kind: Add, Slot: slots.Of(key), Key: key}, BeginAdd(nil, kind)
		var elements [][]byte
		for i := range 1 + source.IntN(45) {
			prefix := []string{"", "", "e", "the same start and "}[source.IntN(1+int(seed/3%4))]
			element := fmt.Append(nil, prefix, source.IntN(200), strings.Repeat(" end", len(prefix)/9))
			e.Value = BeginAdd(e.Value[:0], kind)
			if kind == SortedSet {
				e.Value = AppendScore(e.Value, IntegerScore(int32(i-source.IntN(3))))
			}
			if e.Value = AppendElement(e.Value, element); kind == Hash {
				e.Value = AppendElement(e.Value, fmt.Append(nil, i))
			}
			single.Apply(e)
			all, elements = append(all, e.Value[1:]...), append(elements, element)
		}
		e.Value = all
		whole.Apply(e)
		got, _ := whole.Peek(e.Slot, key)
		want, _ := single.Peek(e.Slot, key)
		if err := whole.Check(); err != nil || string(got.runData()) != string(want.runData()) {
			t.Fatalf("seed %d: the runs differ, or %v", seed, err)
		}
		if _, distinct := whole.Arrange(PlainSet, elements); distinct != (want.Count() == len(elements)) {
			t.Fatalf("seed %d: %d elements make %d rows, but distinct is %t", seed, len(elements), want.Count(), distinct)
		}
	}
}

// leafNear finds the leaf that leafOfHash does, also at the ends of the previous leaf.
func TestLeafNearAgreesWithLeafOfHash(t *testing.T) {
	s, key, source := New(1), []byte("key"), random.New(1)
	s.SetSmallCollections()
	add(s, "key", PlainSet, 0, 100)
	hash := uint64(0)
	for i := range 1000 {
		add(s, "key", PlainSet, 100+i, 101+i)
		value, _ := s.Peek(slots.Of(key), key)
		root := value.meta().root
		r := new(leafRange)
		s.store.leafNear(r, root, hash)
		hash = []uint64{r.low, r.high, r.low - 1, r.high + 1, source.Uint64()}[source.IntN(5)]
		if got, want := s.store.leafNear(r, root, hash), s.store.leafOfHash(root, hash); &got[0] != &want[0] {
			t.Fatalf("step %d: the hash %#x leads to another leaf", i, hash)
		}
	}
}

// Sorting is stable, also if the keys are far from evenly spread.
func TestRowSorter(t *testing.T) {
	source := random.New(1)
	var z rowSorter
	for _, count := range []int{0, 1, crowdedBin, crowdedBin + 1, 500} {
		for _, key := range []func() uint64{
			source.Uint64, func() uint64 { return 7 }, func() uint64 { return source.Uint64() >> source.IntN(64) },
		} {
			var rows []keyedRow
			for i := range count {
				rows = append(rows, keyedRow{key: key(), from: uint32(i)})
			}
			want := slices.Clone(rows)
			slices.SortStableFunc(want, func(a, b keyedRow) int { return cmp.Compare(a.key, b.key) })
			if z.sort(rows); !slices.Equal(rows, want) {
				t.Errorf("got %v, want %v", rows, want)
			}
		}
	}
}

// An integer and the string of its eight bytes have the same hash, but are distinct members.
func TestEqualHashesAreNotDuplicates(t *testing.T) {
	s, key := New(1), []byte("key")
	members := [][]byte{[]byte("1"), []byte("\x01\x00\x00\x00\x00\x00\x00\x00")}
	if _, distinct := s.Arrange(PlainSet, members); !distinct {
		t.Error("they are reported as duplicates")
	}
	if _, distinct := s.Arrange(PlainSet, append(members, members[0])); distinct {
		t.Error("a duplicate is not reported")
	}
	add(s, "key", PlainSet, 0, 300)
	e := Mutation{Kind: Add, Slot: slots.Of(key), Key: key, Value: BeginAdd(nil, PlainSet)}
	for i := range 300 {
		e.Value = AppendElement(e.Value, members[i%2])
	}
	s.Apply(e)
	if value, _ := s.Peek(e.Slot, key); value.Count() != 302 || s.Check() != nil {
		t.Errorf("%d members, %v", value.Count(), s.Check())
	}
}
