package keyspace

import (
	"fmt"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

// BenchmarkCopy copies a million keys, and one equally large key of each type, in 64 KiB pages. The
// slowest page determines how long clients wait.
func BenchmarkCopy(b *testing.B) {
	const size = 1_000_000
	for name, fill := range map[string]func(*Space){
		"keys of 64 B": func(s *Space) {
			value := make([]byte, 64)
			for i := range size {
				key := fmt.Appendf(nil, "key:%d", i)
				s.Apply(Mutation{Kind: Set, Slot: slots.Of(key), Key: key, Value: value})
			}
		},
		"integers": func(s *Space) {
			for i := range size {
				key := fmt.Appendf(nil, "%d", i)
				s.Apply(Mutation{Kind: Set, Slot: slots.Of(key), Key: key, Value: key})
			}
		},
		"a hash":       func(s *Space) { fillOne(s, Hash, size) },
		"a set":        func(s *Space) { fillOne(s, PlainSet, size) },
		"a sorted set": func(s *Space) { fillOne(s, SortedSet, size) },
		"a list":       func(s *Space) { fillOne(s, List, size) },
		"a string": func(s *Space) {
			s.Apply(Mutation{Kind: Set, Slot: slots.Of([]byte("key")), Key: []byte("key"), Value: make([]byte, 64*size)})
		},
	} {
		b.Run(name, func(b *testing.B) {
			s := New(1)
			fill(s)
			var all slots.Set
			all.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
			var longest time.Duration
			pages, bytes := 0, 0
			var page []byte
			b.ResetTimer()
			for range b.N {
				c := s.Copy(all)
				for !c.Done() {
					start := time.Now()
					page = c.Page(page[:0], 64<<10)
					longest = max(longest, time.Since(start))
					pages++
					bytes += len(page)
				}
				c.Close()
			}
			b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(pages), "us/page")
			b.ReportMetric(float64(longest.Microseconds()), "us-longest")
			b.ReportMetric(float64(bytes/b.N)/(1<<20), "MiB")
		})
	}
}

// fillOne creates a key with count elements.
func fillOne(s *Space, kind Type, count int) {
	key := []byte("key")
	for i := range count {
		e := Mutation{Kind: Insert, Slot: slots.Of(key), Key: key, Offset: uint32(i)}
		if kind != List {
			e.Kind, e.Offset, e.Value = Add, 0, BeginAdd(nil, kind)
		}
		if kind == SortedSet {
			e.Value = AppendScore(e.Value, IntegerScore(int32(i)))
		}
		e.Value = AppendElement(e.Value, fmt.Appendf(nil, "member:%d", i))
		if kind == Hash {
			e.Value = AppendElement(e.Value, fmt.Appendf(nil, "%d", i))
		}
		s.Apply(e)
	}
}
