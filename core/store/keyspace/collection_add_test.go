package keyspace

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// drawAdd returns the rows of an Add. Few are repeated, long, or out of order.
func drawAdd(draws *random.Stream, kind Type, count int) (rows [][]byte) {
	element := func(i int) []byte {
		if draws.IntN(4*count) == 0 {
			i = draws.IntN(count)
		}
		switch draws := random.New(uint64(i * count)); draws.IntN(6) {
		case 0:
			return fmt.Append(nil, (i+1)<<draws.IntN(50)*(1-2*draws.IntN(2)))
		case 1:
			return fmt.Appendf(nil, "0%d", i)
		case 2:
			return fmt.Appendf(bytes.Repeat([]byte{'x'}, draws.IntN(1+draws.IntN(70))), "%d", i)
		}
		if draws.IntN(8*count) == 0 {
			return fmt.Appendf(bytes.Repeat([]byte{'x'}, draws.IntN(2)*maxElementText), "%d", i)
		}
		return fmt.Appendf(nil, "e:%d", i)
	}
	for i := range count {
		var row []byte
		if kind == SortedSet {
			score := float64(i*i*i)/2 - 3
			if draws.IntN(2*count) == 0 {
				score = float64((i-1)*(i-1)*(i-1))/2 - 3 // that of the previous row
			}
			row = AppendScore(row, ScoreOf(score))
		}
		if row = AppendElement(row, element(i)); kind == Hash {
			row = AppendElement(row, element(draws.IntN(1000)))
		}
		rows = append(rows, row)
	}
	return rows
}

func addOf(kind Type, rows ...[]byte) Mutation {
	return Mutation{Kind: Add, Value: append(BeginAdd(nil, kind), bytes.Join(rows, nil)...)}
}

func TestNewCollectionIsAsAfterOneAddForEachRow(t *testing.T) {
	for seed := range longtest.Pick[uint64](300, 1500) {
		draws, kind := random.New(seed), []Type{PlainSet, Hash, SortedSet}[seed%3]
		rows := drawAdd(draws, kind, 1+draws.IntN(1+draws.IntN(60)))
		got, want := New(1), New(1)
		got.Apply(addOf(kind, rows...))
		for _, row := range rows {
			want.Apply(addOf(kind, row))
		}
		value, _ := got.Peek(0, nil)
		other, _ := want.Peek(0, nil)
		if value.Count() != other.Count() || !value.isLarge() && !bytes.Equal(value.runData(), other.runData()) {
			t.Fatalf("seed %d: the runs differ", seed)
		}
	}
}

func TestRemovingManyTimedFieldsIsAsRemovingEach(t *testing.T) {
	for seed := range uint64(100) {
		draws, got, want := random.New(seed), New(1), New(1)
		rows := drawAdd(draws, Hash, 50+draws.IntN(500))
		times, all := Mutation{Kind: ExpireFields}, Mutation{Kind: Remove}
		timed, removed := 1+draws.IntN(2), 1+draws.IntN(3)
		for i, row := range rows {
			if field, _ := cutElement(row); i%timed == 0 {
				times.AddFieldTime(int64(1+draws.IntN(3)), field)
			}
		}
		for _, s := range []*Space{got, want} {
			s.Apply(addOf(Hash, rows...))
			s.Apply(times)
			if seed%2 == 0 { // so that the leaves are shared
				s.Apply(Mutation{Kind: Copy, Value: []byte("copy{06S}")}) // in slot 0
			}
		}
		for i, row := range rows {
			if field, _ := cutElement(row); i%removed == 0 {
				all.Value = AppendElement(all.Value, field)
				want.Apply(Mutation{Kind: Remove, Value: AppendElement(nil, field)})
			}
		}
		all.Value = AppendElement(all.Value, []byte("missing"))
		got.Apply(all)
		if err := got.Check(); err != nil || got.Digest() != want.Digest() {
			t.Fatalf("seed %d: the hashes differ, or %v", seed, err)
		}
	}
}

func TestFirstTimesAreAsAfterOneMutationForEachField(t *testing.T) {
	for seed := range uint64(500) {
		draws, got, want := random.New(seed), New(1), New(1)
		rows := drawAdd(draws, Hash, 4+draws.IntN(40))
		got.Apply(addOf(Hash, rows...))
		want.Apply(addOf(Hash, rows...))
		all := Mutation{Kind: ExpireFields}
		for _, row := range rows[:min(len(rows), 4+draws.IntN(16))] {
			field, _ := cutElement(row)
			if draws.IntN(50) == 0 {
				field = []byte("missing")
			}
			at := int64(1+draws.IntN(4)) << (14 * draws.IntN(4))
			if draws.IntN(50) == 0 {
				at = 0
			}
			one := Mutation{Kind: ExpireFields}
			one.AddFieldTime(at, field)
			all.AddFieldTime(at, field)
			want.Apply(one)
		}
		got.Apply(all)
		if err := got.Check(); err != nil || got.Digest() != want.Digest() {
			t.Fatalf("seed %d: the hashes differ, or %v", seed, err)
		}
	}
}
