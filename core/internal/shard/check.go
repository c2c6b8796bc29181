package shard

import (
	"errors"
	"fmt"
	"slices"
)

// CheckStep verifies the invariants that are cheap enough to check after every step.
func (s *Store) CheckStep() error {
	return errors.Join(s.log.CheckUnsent(), s.checkPositions(), s.checkRole())
}

// checkPositions checks that nothing refers to a record after the end of the data log, which may
// have continued from an earlier position.
func (s *Store) checkPositions() error {
	if !s.log.IsOpen() {
		return nil
	}
	awaited := max(s.synced, s.integrity.contentsEnd, s.Acks.syncing.record)
	for i := range s.Acks.waits {
		awaited = max(awaited, s.Acks.waits[i].position)
	}
	if last := len(s.entries.unsynced) - 1; last >= 0 {
		awaited = max(awaited, s.entries.unsynced[last].record)
	}
	if awaited > s.log.Last() {
		return fmt.Errorf("core: the store refers to record %d, but the data log ends at %d", awaited, s.log.Last())
	}
	return nil
}

// checkRole checks that the data log, the replication machine and the configuration agree.
func (s *Store) checkRole() error {
	m := s.machine
	if m == nil || s.script.termDeferred || m.Status().BootReused || !s.cluster.BootRegistered() {
		return nil
	}
	leads := m.PrimaryTerm() > 0
	switch {
	case leads != s.Status.Primary || leads != s.log.Replicates() || m.PrimaryTerm() != s.primaryTerm:
		return fmt.Errorf("core: replication is in term %d, and the store is %v in %d",
			m.PrimaryTerm(), s.role, s.primaryTerm)
	case s.cluster.BootDurable() && s.Commits.needsAcks() && !s.log.NeedsAcks():
		return errors.New("core: writes must wait for replicas, but the data log commits them at once")
	case s.log.HasUnsent() && !s.held:
		return errors.New("core: a step has ended with writes that are in no entry")
	case !leads && slices.ContainsFunc(s.Acks.waits, func(w ackWait) bool { return w.numbered && w.Replicas > 0 }):
		return errors.New("core: a client of a former primary still waits for replicas")
	}
	return m.CheckStep()
}
