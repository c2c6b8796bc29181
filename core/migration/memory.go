package migration

import (
	"errors"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
)

// outOfMemory takes the place of the offset in a state message with flagFailed. It says that the
// keys do not fit into the target's maxmemory.
const outOfMemory = math.MaxUint64

const reasonOutOfMemory = "OOM The keys do not fit into the target's maxmemory"

// Needs reports whether a key belongs to an unfinished import or transfer.
func (m *Machine) Needs(slot slots.Slot, key []byte) bool {
	return m.isHeld(slot, key) || slices.ContainsFunc(m.imports, func(i *incoming) bool {
		return i.phase < importSealed && !i.failed && i.record.Slots.Contains(slot)
	})
}

// checkMemory fails an import whose keys have taken the node over its memory limit. It deletes them
// at once, because the node refuses its own clients' writes for as long as it is over the limit.
func (m *Machine) checkMemory(i *incoming) {
	hasKeys := i.staged.exists || i.record.Slots.Overlaps(m.space.Occupied())
	if hasKeys && (!m.node.MakeRoom() || i.full) {
		i.failed = true
		i.full = true
		m.dropStaged(i.staged.name)
		m.clear(i)
	}
}

// overflows reports whether the keys of a transfer have taken the node over its memory limit, and
// if so deletes and refuses them. The sender still has them all.
func (m *Machine) overflows(a *arrival) bool {
	if !a.isWhole() {
		m.holdArrived(a) // so that the eviction of one of them is noticed
	}
	err := m.node.Room()
	if err == nil && a.phase == arrivalBroken { // only its own keys were left to evict
		err = errors.New(reasonOutOfMemory)
	}
	if err != nil {
		a.setPhase(arrivalBroken) // no client has seen the keys yet, so drop may delete them
		m.dropStaged(a.staged.name)
		m.drop(a)
		m.decline(a.from, keysAnswer{number: a.number, outcome: refused, reason: err.Error()})
	}
	return err != nil
}
