package migration

import (
	"iter"
	"maps"
	"slices"

	"github.com/ember-cluster/ember/core/keyspace"
	slotset "github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// suspects are the keys of an outgoing open slot of which the target may have had a stale copy. A
// purge deletes such copies, but the target can lose the purge with the end of its log. So every
// new boot or primary of the target must purge all suspects, even those that clients have deleted
// here since, before it gets a key, an answer to a lookup, or the slot.
//
// A key stops being a suspect when this node gives it up: when it has migrated, or the target has
// claimed it. A key that is absent here stays one even after the target has adopted it, because the
// target can lose the adoption together with the purge. A target that has not lost them claims the
// key. Below format level 6 it cannot, so the key is cleared when the target is told that it is
// absent.
//
// The list is logged with the keys, as a staged set, so that the source's next boot or primary has
// it too.
type suspects struct {
	openSlot topology.OpenSlot
	keys     map[string]bool
	// logged is set if the staged set has had all keys.
	logged bool
}

func (s *suspects) name() []byte { return listName(suspectsPrefix, s.openSlot) }

// suspectsOf returns the suspects of a slot, or nil if it has never had any.
func (m *Machine) suspectsOf(slot slotset.Slot) *suspects {
	if i := slices.IndexFunc(m.suspects, func(s *suspects) bool { return s.openSlot.Slot == slot }); i >= 0 {
		return m.suspects[i]
	}
	return nil
}

// HasSuspects reports whether the target of a MIGRATING slot would have stale keys if it had lost
// the end of its log.
func (m *Machine) HasSuspects(slot slotset.Slot) bool {
	s := m.suspectsOf(slot)
	return s != nil && len(s.keys) > 0
}

func (m *Machine) addSuspect(openSlot topology.OpenSlot, key []byte) {
	s := m.suspectsOf(openSlot.Slot)
	if s == nil {
		s = &suspects{openSlot: openSlot, keys: map[string]bool{}}
		m.suspects = append(m.suspects, s)
	}
	if !s.keys[string(key)] {
		s.keys[string(key)] = true
		s.logged = false
	}
}

// loadSuspects reads the suspects that an earlier boot or primary has logged.
func (m *Machine) loadSuspects(openSlot topology.OpenSlot) {
	for _, key := range readList(m.space, listName(suspectsPrefix, openSlot)) {
		m.addSuspect(openSlot, []byte(key))
	}
	if s := m.suspectsOf(openSlot.Slot); s != nil {
		s.logged = true
	}
}

// keysAndSuspects yields the local keys of a slot, and then the suspects that are not among them.
func (m *Machine) keysAndSuspects(slot slotset.Slot) iter.Seq[[]byte] {
	var gone [][]byte
	if s := m.suspectsOf(slot); s != nil {
		for _, name := range slices.Sorted(maps.Keys(s.keys)) {
			if _, here := m.space.Peek(slot, []byte(name)); !here {
				gone = append(gone, []byte(name))
			}
		}
	}
	return func(yield func([]byte) bool) {
		for key := range m.space.Keys(slot, m.space.Count(slot)) {
			if !yield(key) {
				return
			}
		}
		slices.Values(gone)(yield)
	}
}

// logSuspects logs the lists that have grown, or that FLUSHALL has deleted.
func (m *Machine) logSuspects() {
	for _, s := range m.suspects {
		if len(s.keys) == 0 || !m.stagesKeys() {
			continue
		}
		if _, exists := m.space.Staged(s.name()); !exists || !s.logged {
			m.changeList(s.name(), keyspace.Add, slices.Sorted(maps.Keys(s.keys)))
			s.logged = true
		}
	}
}

// clearSuspects makes the target responsible for some keys. It reports whether that has changed
// the log, which must then be durable before the target learns of it: a later purge would delete
// what clients have written there.
func (m *Machine) clearSuspects(slot slotset.Slot, keys []string) (logged bool) {
	s := m.suspectsOf(slot)
	if s == nil {
		return false
	}
	var cleared []string
	for _, key := range keys {
		if s.keys[key] {
			delete(s.keys, key)
			cleared = append(cleared, key)
		}
	}
	if _, exists := m.space.Staged(s.name()); !exists || cleared == nil {
		return false
	}
	m.changeList(s.name(), keyspace.Remove, cleared)
	return true
}

// suspectsMatching returns the suspects that a lookup may be about.
func (m *Machine) suspectsMatching(request *lookupRequest) []string {
	if request.size == uint64(len(request.prefix)) {
		return []string{request.prefix}
	}
	s := m.suspectsOf(request.slot)
	if s == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.keys)), func(key string) bool { return !request.matches(key) })
}

// mayHaveLostPurge reports whether a message from a slot's target is from another boot than the one
// that was last asked to purge. The configuration will show that boot, and the purge be repeated.
func (m *Machine) mayHaveLostPurge(slot slotset.Slot, from wire.NodeID, boot uint64) bool {
	return slices.ContainsFunc(m.outdated, func(o outdated) bool {
		return o.openSlot.Slot == slot && (o.node != from || o.boot != boot)
	})
}

// targetAdopts reports whether a slot's target would claim the keys that it has served, if it were
// asked to purge them.
func (m *Machine) targetAdopts(slot slotset.Slot) bool {
	return slices.ContainsFunc(m.outdated, func(o outdated) bool { return o.openSlot.Slot == slot && o.adopts })
}
