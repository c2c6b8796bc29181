package migration

import (
	"slices"

	"github.com/ember-cluster/ember/core/topology"
)

// primaries identifies the terms of the primaries at both ends of an open slot. A transfer from an
// earlier term may have been repeated by or to another primary, and clients may have changed its
// keys since. A delayed message of it must not be accepted, even if the same nodes are the
// primaries again.
type primaries struct {
	openSlot                 topology.OpenSlot
	sourceEpoch, targetEpoch uint64
	// since is the configuration version in which this node first saw both epochs.
	since uint64
}

// updatePrimaries records the current epochs of the open slots at which this node is one end.
func (m *Machine) updatePrimaries() {
	before := m.primaries
	m.primaries = nil
	for _, openSlot := range m.state.OpenSlots() {
		if !m.isOpen(openSlot, true) && !m.isOpen(openSlot, false) {
			continue
		}
		source, _ := m.state.Shard(openSlot.Source)
		target, _ := m.state.Shard(openSlot.Target)
		now := primaries{openSlot, source.Epoch, target.Epoch, m.state.Version}
		for _, p := range before {
			if p.openSlot == openSlot && p.sourceEpoch == source.Epoch && p.targetEpoch == target.Epoch {
				now.since = min(now.since, p.since)
			}
		}
		m.primaries = append(m.primaries, now)
	}
}

// predatesPrimaries reports whether a message may have been sent in an earlier term of either end.
func (m *Machine) predatesPrimaries(keys *keysMessage) bool {
	return slices.ContainsFunc(m.primaries, func(p primaries) bool {
		return p.openSlot.Slot == keys.slot && keys.version < p.since
	})
}
