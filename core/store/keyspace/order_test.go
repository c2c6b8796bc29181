package keyspace

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"pgregory.net/rapid"
)

// orders lists the orders in which a client might revisit the keys that it inserted into a slot.
var orders = []struct {
	name    string
	arrange func(s *Space, inserted [][]byte) [][]byte
}{
	{"insertion", func(_ *Space, inserted [][]byte) [][]byte { return inserted }},
	{"reverse insertion", func(_ *Space, inserted [][]byte) [][]byte { return reversed(inserted) }},
	{"scan", func(s *Space, _ [][]byte) [][]byte { return scanned(s) }},
	{"reverse scan", func(s *Space, _ [][]byte) [][]byte { return reversed(scanned(s)) }},
	{"scan from the middle", func(s *Space, _ [][]byte) [][]byte {
		keys := scanned(s)
		return append(keys[len(keys)/2:], keys[:len(keys)/2]...)
	}},
	{"two scans at once", func(s *Space, _ [][]byte) [][]byte {
		keys := scanned(s)
		mixed, half := [][]byte{}, len(keys)/2
		for i := range half {
			mixed = append(mixed, keys[i], keys[half+i])
		}
		return append(mixed, keys[2*half:]...)
	}},
	{"any", func(_ *Space, inserted [][]byte) [][]byte {
		keys := slices.Clone(inserted)
		random.New(1).Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
		return keys
	}},
}

func reversed(keys [][]byte) [][]byte {
	keys = slices.Clone(keys)
	slices.Reverse(keys)
	return keys
}

func scanned(s *Space) (keys [][]byte) {
	for cursor := s.Scan(0, 1000, func(key []byte, _ Value) { keys = append(keys, bytes.Clone(key)) }); cursor != 0; {
		cursor = s.Scan(cursor, 1000, func(key []byte, _ Value) { keys = append(keys, bytes.Clone(key)) })
	}
	return keys
}

func taggedKeys(count int) [][]byte {
	keys := make([][]byte, count)
	for i := range keys {
		keys[i] = fmt.Appendf(nil, "{x}%d", i)
	}
	return keys
}

// Deleting and reinserting a slot's keys in any order loses no key and keeps the table valid.
func TestEveryOrderIsSound(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := New(rapid.Uint64().Draw(t, "seed"))
		s.store.maxHomes = rapid.SampledFrom([]int{1, 4, MaxTableHomes}).Draw(t, "homes")
		inserted := taggedKeys(rapid.IntRange(1, 2000).Draw(t, "keys"))
		slot := slots.Of(inserted[0])
		for _, key := range inserted {
			s.Apply(set(string(key), "", 0))
		}
		for range rapid.IntRange(1, 4).Draw(t, "rounds") {
			order := rapid.SampledFrom(orders).Draw(t, "order")
			keys := order.arrange(s, inserted)
			gone := rapid.IntRange(0, len(keys)).Draw(t, "gone")
			step := max(gone/5, 1)
			for i, key := range keys[:gone] {
				s.Apply(remove(key))
				if i%step == 0 && s.Check() != nil {
					t.Fatalf("%s, %d keys deleted: %v", order.name, i+1, s.Check())
				}
			}
			for _, key := range keys[gone:] {
				if _, there := s.Peek(slot, key); !there {
					t.Fatalf("%s: %q is lost", order.name, key)
				}
			}
			for i, key := range keys[:gone] {
				s.Apply(set(string(key), "", 0))
				if i%step == 0 && s.Check() != nil {
					t.Fatalf("%s, %d keys back: %v", order.name, i+1, s.Check())
				}
			}
			if s.Count(slot) != len(keys) {
				t.Fatalf("%s: %d keys, want %d", order.name, s.Count(slot), len(keys))
			}
		}
	})
}

// Deleting each page that SCAN or GETKEYSINSLOT returns does not make later pages more expensive.
func TestDeletingScannedPagesCostsLinearTime(t *testing.T) {
	const keys = 100_000
	for name, page := range map[string]func(s *Space, slot slots.Slot) [][]byte{
		"by slot": func(s *Space, slot slots.Slot) (page [][]byte) {
			for key := range s.Keys(slot, 10) {
				page = append(page, bytes.Clone(key))
			}
			return page
		},
		"by scan": func(s *Space, slot slots.Slot) (page [][]byte) {
			s.Scan(0, 10, func(key []byte, _ Value) { page = append(page, bytes.Clone(key)) })
			return page
		},
	} {
		s := New(1)
		for _, key := range taggedKeys(keys) {
			s.Apply(set(string(key), "", 0))
		}
		before := s.store.touched
		for s.Len() > 0 {
			for _, key := range page(s, slots.Of([]byte("{x}"))) {
				s.Apply(remove(key))
			}
		}
		if touched := s.store.touched - before; touched > 15*keys {
			t.Errorf("%s: %d entries were touched for %d keys", name, touched, keys)
		}
	}
}
