package migration

import (
	"slices"
	"time"

	slotset "github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// withheldEvents are the keyspace events of one IMPORTING slot that wait for its source. A key at
// the target is stale if the source crashes before it has deleted its own, and a target that has
// restarted does not know which keys those are. So the target shows nothing about a key until the
// source has said that it lacks it. Commands wait for that answer (see keyLookups), and so do the
// events of expiry and eviction. The deletion itself need not wait, because nobody can see it.
//
//	the source lacks the key, or the target gets the slot      the events are published
//	the key is purged or sent again, or the slot stays         they are dropped
type withheldEvents struct {
	openSlot topology.OpenSlot
	// byKey has the functions that publish each key's events, oldest first.
	byKey map[keyPrefix][]func()
	// asked are the keys that are being looked up, and unasked the others, oldest first. Both may
	// also have keys that have left byKey.
	asked, unasked []keyPrefix
	// askAt is when to repeat the lookups.
	askAt time.Duration
}

// maxAsked bounds the lookups for the events of one slot, to leave room for those of commands.
const maxAsked = maxLookups / 16

// Withhold calls publish once it is certain that this node's copy of a key was the only one, and
// never otherwise. Elsewhere must be true for the key.
func (m *Machine) Withhold(slot slotset.Slot, key []byte, publish func()) {
	w := m.withheldIn(slot)
	if w == nil {
		openSlot, _ := m.state.OpenSlotOf(slot)
		w = &withheldEvents{openSlot: openSlot, byKey: map[keyPrefix][]func(){}}
		m.withheld = append(m.withheld, w)
	}
	prefix := prefixOf(key)
	if w.byKey[prefix] == nil {
		w.unasked = append(w.unasked, prefix)
	}
	w.byKey[prefix] = append(w.byKey[prefix], publish)
}

// withheldIn returns the withheld events of a slot, or nil.
func (m *Machine) withheldIn(slot slotset.Slot) *withheldEvents {
	if i := slices.IndexFunc(m.withheld, func(w *withheldEvents) bool { return w.openSlot.Slot == slot }); i >= 0 {
		return m.withheld[i]
	}
	return nil
}

// publish publishes the events of some keys.
func (w *withheldEvents) publish(keys ...keyPrefix) {
	for _, key := range keys {
		for _, publish := range w.byKey[key] {
			publish()
		}
		delete(w.byKey, key)
	}
}

func (w *withheldEvents) publishAll() {
	w.publish(w.asked...)
	w.publish(w.unasked...)
}

// publishAbsent publishes the events that have waited for the answer to a lookup.
func (m *Machine) publishAbsent(q *lookup, result lookupResult) {
	switch w := m.withheldIn(q.openSlot.Slot); {
	case w == nil:
	case result == slotEmpty:
		w.publishAll()
	case result == absent:
		w.publish(q.keyPrefix)
	}
}

// dropWithheld drops the events of a key that the source has turned out to have.
func (m *Machine) dropWithheld(slot slotset.Slot, key []byte) {
	if w := m.withheldIn(slot); w != nil {
		delete(w.byKey, prefixOf(key))
	}
}

// updateWithheld publishes or drops the events of the slots that this node no longer imports.
func (m *Machine) updateWithheld() {
	m.withheld = slices.DeleteFunc(m.withheld, func(w *withheldEvents) bool {
		if m.isOpen(w.openSlot, false) {
			return false
		}
		if owner, _ := m.state.Owner(w.openSlot.Slot); owner.Primary == m.self {
			w.publishAll()
		}
		return true
	})
}

// advanceWithheld asks the sources about the keys with withheld events, one batch after another.
func (m *Machine) advanceWithheld() {
	m.withheld = slices.DeleteFunc(m.withheld, func(w *withheldEvents) bool { return len(w.byKey) == 0 })
	for _, w := range m.withheld {
		settled := func(key keyPrefix) bool { return w.byKey[key] == nil }
		w.asked = slices.DeleteFunc(w.asked, settled)
		for len(w.asked) == 0 {
			count := min(len(w.unasked), maxAsked)
			w.asked = slices.DeleteFunc(append(w.asked, w.unasked[:count]...), settled)
			w.unasked = w.unasked[count:]
			w.askAt = m.at.Now
		}
		if w.askAt <= m.at.Now {
			for _, key := range w.asked {
				m.locate(w.openSlot.Slot, key)
			}
			w.askAt = m.at.Now + firstWait
		}
	}
}
