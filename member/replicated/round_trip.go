package replicated

import (
	"bytes"
	"fmt"

	"github.com/ember-cluster/ember/member/internal/engine"
)

// roundTrips tests Export and Import in a simulation, which is too short for a rewrite of the data log.
//
// After a write, it replaces the slot's value by an import of its export, so reads and later writes
// see whatever those lose. It also applies each entry to the original value, and compares the results.
type roundTrips[T any, P State[T]] struct {
	fail  func(check string, cause error)
	slots [engine.Slots]roundTrip[T]
}

type roundTrip[T any] struct {
	// original is nil until the first write after the slot was imported, loaded or dropped.
	original *T
	// skips is the number of writes before the next export.
	skips int
}

// bytesPerWrite bounds the mean size of the exports, so that a large state does not slow a run down.
const bytesPerWrite = 16 << 10

const roundTripCheck = "Export and Import"

// apply applies an entry to a slot's value, which is nil if it is empty, and returns the value that replaces it.
func (r *roundTrips[T, P]) apply(slot int, value *T, entry []byte) (next *T, result []byte) {
	trip := &r.slots[slot]
	switch {
	case value == nil: // a member never exports an empty slot
		trip.original, value = new(T), new(T)
	case trip.original == nil:
		trip.original = value
		value = r.copy(slot, value)
	}
	result = P(trip.original).Apply(bytes.Clone(entry))
	if other := P(value).Apply(entry); !bytes.Equal(other, result) {
		r.fail(roundTripCheck, fmt.Errorf("in slot %d, Apply returns %.100q, but %.100q after Export and Import: "+
			"those lose a part of the state, or Apply is not deterministic", slot, result, other))
	}
	if trip.skips > 0 {
		trip.skips--
		return value, result
	}
	return r.copy(slot, value), result
}

// copy returns an import of a value's export.
func (r *roundTrips[T, P]) copy(slot int, value *T) *T {
	var export bytes.Buffer
	fresh := new(T)
	if err := exportValue[T, P](value, &export); err != nil {
		r.fail(roundTripCheck, fmt.Errorf("Export of slot %d: %w", slot, err))
		return fresh
	}
	r.slots[slot].skips = export.Len() / bytesPerWrite
	if export.Len() == 0 {
		return fresh
	}
	if err := P(fresh).Import(&export); err != nil {
		r.fail(roundTripCheck, fmt.Errorf("Import of slot %d cannot read what Export has written: %w", slot, err))
	}
	return fresh
}

// forget is called when a slot's value is replaced. r may be nil.
func (r *roundTrips[T, P]) forget(slot int) {
	if r != nil {
		r.slots[slot] = roundTrip[T]{}
	}
}
