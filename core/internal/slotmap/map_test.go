package slotmap

import (
	"reflect"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// A Map agrees with an array, has one form for one content, and survives encoding as a patch.
func TestMapAgreesWithArray(t *testing.T) {
	source, ends := random.New(1), []slots.Slot{0, 1, 2, 3, 70, 71, slots.Count - 2, slots.Count - 1}
	var m Map[uint8]
	var want [slots.Count]uint8
	for range 500 {
		var set slots.Set
		for range source.IntN(3) {
			a, b := ends[source.IntN(len(ends))], ends[source.IntN(len(ends))]
			set.AddRange(slots.Range{First: min(a, b), Last: max(a, b)})
		}
		factor, term, before := uint8(source.IntN(2)), uint8(source.IntN(2)), m
		change := func(v *uint8) { *v = (*v*factor + term) % 3 }
		m = Update(m, set, change)
		for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
			change(&want[slot])
		}
		next := slots.Slot(0)
		for r, v := range All(m) {
			if r.First != next || r.First > 0 && want[r.First-1] == v {
				t.Fatalf("run %v of value %d follows slot %d", r, v, next-1)
			}
			next = r.Last + 1
		}
		for _, slot := range ends {
			if At(m, slot) != want[slot] {
				t.Fatalf("slot %d has %d, want %d", slot, At(m, slot), want[slot])
			}
		}
		patch := Diff(m, before)
		reader := wire.NewReader(AppendPatch(&patch, nil, func(dst []byte, v uint8) []byte { return append(dst, v) }))
		if got := With(before, ReadPatch(&reader, reader.Uint8)); reader.Finish() != nil || !reflect.DeepEqual(got, m) {
			t.Fatalf("patch %v does not give the map: %v", patch, reader.Err())
		}
		if IsZero(m) != (want == [slots.Count]uint8{}) || Same(m, before) != (len(patch) == 0) {
			t.Fatalf("IsZero is %t and Same is %t after patch %v", IsZero(m), Same(m, before), patch)
		}
	}
}

func TestPatchBeyondTheLastSlotIsMalformed(t *testing.T) {
	for _, numbers := range [][]uint64{{1, slots.Count, 0, 0}, {1, 1, slots.Count - 1, 0}, {1, 1<<64 - 1, 1, 0}} {
		var data []byte
		for _, n := range numbers {
			data = wire.AppendUvarint(data, n)
		}
		if reader := wire.NewReader(data); ReadPatch(&reader, reader.Uint8) != nil || reader.Err() == nil {
			t.Errorf("%v was accepted", numbers)
		}
	}
}
