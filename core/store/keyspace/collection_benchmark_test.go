package keyspace

import (
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

// benchmarkElements is the size of a large collection.
const benchmarkElements = 1_000_000

var benchmarkKey = []byte("collection")

// largeCollection holds one collection of many elements of 10 bytes, each with a value of 10, a
// score, or nothing.
func largeCollection(b *testing.B, kind Type) *Space {
	b.Helper()
	s := New(1)
	var value []byte
	for i := 0; i < benchmarkElements; {
		value = value[:0]
		e := Mutation{Kind: Add, Key: benchmarkKey, Slot: slots.Of(benchmarkKey)}
		if kind == List {
			e.Kind, e.Offset = Insert, uint32(i)
		} else {
			value = BeginAdd(value, kind)
		}
		for range 100 {
			value = appendBenchmarkRow(value, kind, i)
			i++
		}
		e.Value = value
		s.Apply(e)
	}
	return s
}

func appendBenchmarkRow(value []byte, kind Type, i int) []byte {
	element := fmt.Appendf(nil, "e%09d", i*611953%benchmarkElements)
	if kind == SortedSet {
		value = AppendScore(value, ScoreOf(float64(i*7919%benchmarkElements)))
	}
	value = AppendElement(value, element)
	if kind == Hash {
		value = AppendElement(value, []byte("v123456789"))
	}
	return value
}

func BenchmarkLargeCollections(b *testing.B) {
	for _, kind := range []Type{Hash, PlainSet, SortedSet, List} {
		s := largeCollection(b, kind)
		slot := slots.Of(benchmarkKey)
		b.Run(kind.String()+"/find", func(b *testing.B) {
			if kind == List {
				return // lists have no lookup by element
			}
			b.ReportAllocs()
			b.ReportMetric(float64(s.Bytes())/benchmarkElements, "B/element")
			element := []byte("e000000000")
			for i := range b.N {
				number := i * 611953 % benchmarkElements
				for place := 9; place > 0; place-- {
					element[place] = byte('0' + number%10)
					number /= 10
				}
				value, _ := s.Peek(slot, benchmarkKey)
				if _, found := value.Find(element); !found {
					b.Fatalf("%q is not there", element)
				}
			}
		})
		b.Run(kind.String()+"/row", func(b *testing.B) {
			b.ReportAllocs()
			for i := range b.N {
				value, _ := s.Peek(slot, benchmarkKey)
				value.Row(i * 611953 % benchmarkElements)
			}
		})
		b.Run(kind.String()+"/add", func(b *testing.B) {
			b.ReportAllocs()
			b.ReportMetric(float64(s.Bytes())/benchmarkElements, "B/element")
			var value []byte
			for i := range b.N {
				e := Mutation{Kind: Add, Key: benchmarkKey, Slot: slot}
				if kind == List {
					e.Kind, value = Insert, value[:0]
				} else {
					value = BeginAdd(value[:0], kind)
				}
				e.Value = appendBenchmarkRow(value, kind, i+benchmarkElements/2+i%2*benchmarkElements)
				s.ApplyBorrowed(&e)
			}
		})
	}
}
