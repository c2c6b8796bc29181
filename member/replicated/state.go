package replicated

import (
	"context"
	"io"

	"github.com/ember-cluster/ember/member/internal/engine"
)

// State is the methods of a pointer to T, the state of one slot. The zero T is the state of an empty
// slot. A member creates and discards the values itself.
//
// A value needs no lock if it shares nothing with others: only Export and the function of
// [Member.Read] may run for it at once. Calls for different values may be concurrent.
type State[T any] interface {
	*T
	// Apply changes the state by an entry of [Member.Write], and returns the result of that call. It runs
	// at the primary, at each replica and again after a restart, and must do the same each time. So put the
	// time and any random choice into the entry. It may keep the entry, but not change a result later.
	//
	// Apply must be brief and not call the member, which does nothing else meanwhile. It cannot fail: report
	// a refusal in the result. A replica whose result differs from the primary's logs an error, leaves
	// the in-sync set and fetches the state again. A member whose replay differs does not start. In a simulation
	// either fails the run, and each entry is also applied to a value that has gone through Export and Import.
	Apply(entry []byte) (result []byte)
	// Export writes the whole state, and must not change it. Writes to the slot wait meanwhile.
	// It may write nothing for an empty state, but that counts as an error while a map or slice in the
	// value has an element that is not zero or empty.
	Export(w io.Writer) error
	// Import reads what Export has written into a zero value. The member uses that value only if
	// Import succeeds. Import is not called if Export has written nothing.
	Import(r io.Reader) error
}

// A table has the state of each slot. The engine keeps the calls for one slot apart.
type table[T any] [engine.Slots]cell[T]

type cell[T any] struct {
	// value is nil for an empty slot.
	value *T
	// changed is closed at the next change. It is nil unless a call of Wait has asked for it.
	changed chan struct{}
}

// get returns the value or, for an empty slot, a zero value that the cell does not keep.
func (c *cell[T]) get() *T {
	if c.value == nil {
		return new(T)
	}
	return c.value
}

func (c *cell[T]) set(value *T) {
	c.value = value
	if c.changed != nil {
		close(c.changed)
		c.changed = nil
	}
}

func (c *cell[T]) nextChange() <-chan struct{} {
	if c.changed == nil {
		c.changed = make(chan struct{})
	}
	return c.changed
}

// A service gives the engine access to a table.
type service[T any, P State[T]] struct {
	states *table[T]
	// load is Options.Load.
	load func(context.Context, int, *T) error
	// roundTrips is nil unless the member is simulated.
	roundTrips *roundTrips[T, P]
}

func (s *service[T, P]) functions() *engine.State {
	functions := &engine.State{Apply: s.apply, Export: s.export, Import: s.importSlot, Drop: s.drop}
	functions.CheckExport = func(r io.Reader) error { return P(new(T)).Import(r) }
	functions.Simulate = func(fail func(string, error)) { s.roundTrips = &roundTrips[T, P]{fail: fail} }
	if s.load != nil {
		functions.StartEmpty = s.loadSlot
	}
	return functions
}

func (s *service[T, P]) apply(slot int, entry []byte) []byte {
	if s.roundTrips != nil {
		next, result := s.roundTrips.apply(slot, s.states[slot].value, entry)
		s.states[slot].set(next)
		return result
	}
	value := s.states[slot].get()
	s.states[slot].set(value)
	return P(value).Apply(entry)
}

func (s *service[T, P]) export(_ context.Context, slot int, w io.Writer) error {
	if value := s.states[slot].value; value != nil {
		return exportValue[T, P](value, w)
	}
	return nil
}

func (s *service[T, P]) importSlot(_ context.Context, slot int, r io.Reader) error {
	return s.replace(slot, func(fresh *T) error { return P(fresh).Import(r) })
}

func (s *service[T, P]) loadSlot(ctx context.Context, slot int) error {
	return s.replace(slot, func(fresh *T) error { return s.load(ctx, slot, fresh) })
}

// replace keeps a slot's value until fill has completed a fresh one.
func (s *service[T, P]) replace(slot int, fill func(fresh *T) error) error {
	fresh := new(T)
	if err := fill(fresh); err != nil {
		return err
	}
	s.states[slot].set(fresh)
	s.roundTrips.forget(slot)
	return nil
}

func (s *service[T, P]) drop(_ context.Context, slot int) error {
	s.states[slot].set(nil)
	s.roundTrips.forget(slot)
	return nil
}
