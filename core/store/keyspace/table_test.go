package keyspace

import (
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

func tagged(i int) Mutation { return set(fmt.Sprintf("{x}%d", i), "", 0) }

func remove(key []byte) Mutation { return Mutation{Kind: Delete, Slot: slots.Of(key), Key: key} }

// A table grows, splits and merges during a scan, which still visits each remaining key exactly
// once.
func TestLargeTableGrowsAndShrinksUnderAScan(t *testing.T) {
	s := New(1)
	slot := slots.Of([]byte("{x}"))
	const staying, passing = 2_000, 60_000
	for i := range staying {
		s.Apply(tagged(i))
	}
	met := make([]int, staying)
	var cursor uint64
	started := false
	scan := func() {
		if started && cursor == 0 {
			return
		}
		started = true
		cursor = s.Scan(cursor, 3, func(key []byte, _ Value) {
			var i int
			if _, err := fmt.Sscanf(string(key), "{x}%d", &i); err != nil {
				t.Fatal(err)
			}
			if i < staying {
				met[i]++
			}
		})
	}
	observe := func(i int) {
		if i%200 == 0 {
			scan()
		}
		if i%20_000 == 0 {
			if err := s.Check(); err != nil {
				t.Fatal(err)
			}
		}
	}
	for i := range passing {
		s.Apply(tagged(staying + i))
		observe(i)
	}
	for i := range passing {
		s.Apply(remove(tagged(staying + i).Key))
		observe(i)
	}
	for cursor != 0 {
		scan()
	}
	for i, times := range met {
		if times != 1 {
			t.Fatalf("key %d was met %d times", i, times)
		}
	}
	if err := s.Check(); err != nil {
		t.Fatal(err)
	}
	if held := s.Memory().Tables; held > 24*staying || s.Count(slot) != staying {
		t.Errorf("%d bytes of tables are left for %d keys", held, s.Count(slot))
	}
}

// The thresholds for growing and shrinking are far apart, so adding and removing one key does not
// resize the table repeatedly.
func TestTableResizesRarely(t *testing.T) {
	s := New(1)
	slot := slots.Of([]byte("{x}"))
	resizes, homes, branched := 0, 0, false
	step := func(e Mutation) {
		s.Apply(e)
		if table := s.tables[slot]; table != nil && (table.homes != homes || table.branch != nil != branched) {
			resizes, homes, branched = resizes+1, table.homes, table.branch != nil
		}
	}
	const keys = 3000
	for i := range keys {
		step(tagged(i))
		step(tagged(keys))
		step(remove(tagged(keys).Key))
	}
	for i := range keys - 1 {
		step(remove(tagged(i).Key))
		step(tagged(keys))
		step(remove(tagged(keys).Key))
	}
	if resizes > 50 { // by quarters from 1 to 64 homes, then a split, and back
		t.Errorf("%d resizes for %d keys that came and went", resizes, keys)
	}
	if homes != 1 {
		t.Errorf("%d homes left for one key", homes)
	}
}

// Long probe sequences would indicate a bad hash or load factor.
func TestSearchesAreShort(t *testing.T) {
	s := New(3)
	const keys = 60_000
	for i := range keys {
		s.Apply(tagged(i))
	}
	if displaced := displacement(&s.tables[slots.Of([]byte("{x}"))].segment); displaced > keys/4 {
		t.Errorf("%d keys lie %d buckets from their homes in all", keys, displaced)
	}
}

// displacement returns the total distance of a segment's keys from their homes, in buckets. It
// equals the sum of the overflow counts.
func displacement(a *segment) (sum int) {
	if a.branch != nil {
		for i := range a.branch {
			sum += displacement(&a.branch[i])
		}
	}
	for i := range a.buckets {
		sum += int(a.buckets[i].overflow)
	}
	return sum
}
