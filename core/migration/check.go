package migration

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
)

// Check verifies the invariants. It must be called between steps, and not while the node holds back
// Advance.
func (m *Machine) Check() error {
	if m.state == nil {
		return nil
	}
	return errors.Join(m.checkAtomic(), m.checkOpenSlots(), m.checkTransfers(), m.checkArrivals(), m.checkHeld())
}

// checkAtomic checks that the exports and imports are the configuration's, and that each waits for
// something that will happen.
func (m *Machine) checkAtomic() error {
	for _, e := range m.exports {
		record, _ := m.state.MigrationNamed(e.record.Name)
		switch {
		case record.Attempt != e.record.Attempt || m.primaryOf(record.Source).ID != m.self:
			return fmt.Errorf("migration: attempt %d of the export %v is over", e.record.Attempt, e.record.Name)
		case e.isRunning() && m.primaryOf(record.Target).ID != e.target:
			return fmt.Errorf("migration: the export %v goes to a former primary", e.record.Name)
		case e.isRunning() != (e.cursor != nil):
			return fmt.Errorf("migration: the export %v has a cursor without an attempt, or the reverse", e.record.Name)
		case e.isRunning() && e.frozen != (e.phase >= exportSealed), e.frozen && !m.Frozen.Overlaps(record.Slots):
			return fmt.Errorf("migration: the export %v is sealed but not frozen, or the reverse", e.record.Name)
		case e.phase == exportSealed && e.resendAt == 0:
			return fmt.Errorf("migration: the export %v waits for its target without a timeout", e.record.Name)
		}
	}
	for _, i := range m.imports {
		record, _ := m.state.MigrationNamed(i.record.Name)
		switch {
		case record.Attempt != i.record.Attempt || m.primaryOf(record.Target).ID != m.self:
			return fmt.Errorf("migration: attempt %d of the import %v is over", i.record.Attempt, i.record.Name)
		case max(i.pages, i.seal) > m.node.Logged().Newest:
			return fmt.Errorf("migration: the import %v waits for a position after the end of the data log",
				i.record.Name)
		case i.flushed && !i.failed, i.phase == importReady && !m.Awaited.Overlaps(record.Slots):
			return fmt.Errorf("migration: the import %v goes on although it is cancelled, or is ready but not awaited",
				i.record.Name)
		}
	}
	return nil
}

// checkOpenSlots checks what the machine remembers about open slots against the configuration.
func (m *Machine) checkOpenSlots() error {
	for _, open := range m.state.OpenSlots() {
		switch source, target := m.isOpen(open, true), m.isOpen(open, false); {
		case source != m.leaving.Contains(open.Slot) || (source && m.sourceOf(open.Slot).phase == sourceWaiting):
			return fmt.Errorf("migration: the source of slot %d is this node: %t, but the machine has missed that",
				open.Slot, source)
		case target && m.targetOf(open.Slot).emptySource == nil && !m.Unsure.Contains(open.Slot):
			return fmt.Errorf("migration: the source of slot %d may have keys, but would not be asked", open.Slot)
		}
	}
	for _, s := range m.sources {
		if s.phase != sourceServing && !m.purges(s.openSlot.Slot) {
			return fmt.Errorf("migration: the source of slot %d neither serves nor purges", s.openSlot.Slot)
		}
	}
	for _, t := range m.targets {
		if o := t.emptySource; o != nil && !m.isCurrentOrigin(*o) {
			return fmt.Errorf("migration: slot %d counts as empty on the word of a former source", o.openSlot.Slot)
		}
	}
	for i := range m.lookups {
		if q := &m.lookups[i]; !m.isCurrentOrigin(q.origin) {
			return fmt.Errorf("migration: a lookup in slot %d is for a former source", q.openSlot.Slot)
		}
	}
	for i := range m.owed {
		if openSlot := m.owed[i].openSlot; !m.isOpen(openSlot, true) {
			return fmt.Errorf("migration: a lookup reply waits for slot %d, which no longer migrates from here",
				openSlot.Slot)
		}
	}
	for _, r := range m.removals {
		if r.position > m.node.Logged().Newest || !m.Doubtful.Contains(r.slot) {
			return fmt.Errorf("migration: a removal in slot %d blocks nothing, or is after the end of the data log",
				r.slot)
		}
	}
	return nil
}

func (m *Machine) isCurrentOrigin(o origin) bool {
	source := m.primaryOf(o.openSlot.Source)
	return m.isOpen(o.openSlot, false) && source.ID == o.node && source.Boot == o.boot
}

func (m *Machine) checkTransfers() error {
	for _, t := range m.transfers {
		slot, receiver := t.openSlot.Slot, m.receiverOf(t)
		switch {
		case !m.isOpen(t.openSlot, t.kind != returning):
			return fmt.Errorf("migration: a transfer has outlived the open slot %d", slot)
		case !t.isTaken() && (receiver.ID != t.to || receiver.Boot != t.boot):
			return fmt.Errorf("migration: a transfer in slot %d goes to a former primary or boot", slot)
		case t.deletion > m.node.Logged().Newest:
			return fmt.Errorf("migration: a transfer in slot %d waits for a position after the end of the data log",
				slot)
		case t.kind == migrating && !(m.holdsAll(slot, t.keys) && m.HeldKeys.Contains(slot)):
			return fmt.Errorf("migration: commands on the keys that leave slot %d do not wait", slot)
		case t.kind == purging && !(m.Copied.Contains(slot) && m.Doubtful.Contains(slot)):
			return fmt.Errorf("migration: commands do not wait for the purge of slot %d", slot)
		case t.out.acknowledged+uint64(len(t.out.bytes)) > 0 && !t.copied:
			return fmt.Errorf("migration: a transfer in slot %d has forgotten that it has sent keys", slot)
		}
	}
	return nil
}

func (m *Machine) checkArrivals() error {
	for _, a := range m.arrivals {
		slot, sender := a.openSlot.Slot, m.senderOf(a)
		switch {
		case !m.isOpen(a.openSlot, a.kind == returning) || sender.ID != a.from || sender.Boot > a.boot:
			return fmt.Errorf("migration: an arrival in slot %d has outlived the open slot or its sender", slot)
		case a.end > m.node.Logged().Newest:
			return fmt.Errorf("migration: an arrival in slot %d waits for a position after the end of the data log",
				slot)
		case a.mustHold() && !(m.holdsAll(slot, a.keys) && m.HeldKeys.Contains(slot)),
			a.kind == returning && !m.Doubtful.Contains(slot):
			return fmt.Errorf("migration: commands on the keys that arrive in slot %d do not wait", slot)
		}
	}
	return nil
}

// mustHold reports whether commands must wait for the keys that have arrived.
func (a *arrival) mustHold() bool {
	return a.kind == returning || (a.kind == migrating && !a.isWhole())
}

func (m *Machine) holdsAll(slot slots.Slot, keys []string) bool {
	return !slices.ContainsFunc(keys, func(key string) bool { return !m.held[heldKey{slot, key}] })
}

// checkHeld checks that no key stays blocked after its transfer.
func (m *Machine) checkHeld() error {
	needed := 0
	for _, t := range m.transfers {
		needed += len(t.keys)
	}
	for _, a := range m.arrivals {
		needed += len(a.keys)
	}
	for _, h := range m.holds {
		needed += len(h.keys)
	}
	if len(m.held) > needed {
		return fmt.Errorf("migration: commands on %d keys wait, but only %d are in transit", len(m.held), needed)
	}
	return nil
}

// AwaitsProposal reports whether the machine waits for the outcome of a proposal.
func (m *Machine) AwaitsProposal() bool {
	return slices.ContainsFunc(m.exports, func(e *export) bool { return e.proposing }) ||
		slices.ContainsFunc(m.imports, func(i *incoming) bool { return i.proposing }) ||
		slices.ContainsFunc(m.sources, func(s *sourceSlot) bool { return s.fence.state == fenceProposed })
}
