package slotload

import (
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

// Load is what the commands on one slot have cost.
type Load struct {
	Time time.Duration
	// In and Out are the bytes of the requests, and of the replies and published messages.
	In, Out int64
}

// Meter has the load of each slot. The zero Meter is off, and counts nothing.
type Meter struct {
	// loads is nil while the meter is off.
	loads *[slots.Count]Load
	// Untimed has the slot of each counted command in the stopwatch's open group.
	Untimed []slots.Slot
}

// On reports whether the meter counts.
func (m *Meter) On() bool { return m.loads != nil }

// Switch turns the meter on or off. Turning it off discards the counts.
func (m *Meter) Switch(on bool) {
	switch {
	case !on:
		*m = Meter{}
	case m.loads == nil:
		m.loads = new([slots.Count]Load)
	}
}

// Of returns the load of a slot. The meter must be on.
func (m *Meter) Of(slot slots.Slot) *Load { return &m.loads[slot%slots.Count] } // saves a bounds check

// Add adds to the load of a slot, if the meter is on.
func (m *Meter) Add(slot slots.Slot, more Load) {
	if m.On() {
		load := m.Of(slot)
		load.Time += more.Time
		load.In += more.In
		load.Out += more.Out
	}
}

// EndGroup charges each of the untimed commands with its share of a group's time.
func (m *Meter) EndGroup(share time.Duration) {
	loads := m.loads
	for _, slot := range m.Untimed {
		loads[slot%slots.Count].Time += share
	}
	m.Untimed = m.Untimed[:0]
}

// Reset clears the counts of some slots.
func (m *Meter) Reset(set slots.Set) {
	if !m.On() {
		return
	}
	for _, r := range set.Ranges() {
		clear(m.loads[r.First : r.Last+1])
	}
}
