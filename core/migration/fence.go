package migration

import (
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
)

// fence invalidates what an earlier boot of this node may have proposed: assigning an open slot to
// its target (SETSLOT NODE). Such a proposal can commit long after the crash. If the target had
// returned or purged its keys in the meantime, both nodes would consider their copies stale. The
// proposal names the epochs of both shards, so the fence bumps one of them.
type fence struct {
	state fenceState
	// proposeAt is when a source in sourceFencing may propose it again.
	proposeAt time.Duration
}

type fenceState uint8

const (
	fenceNone     fenceState = iota // was never proposed, or the outcome is unknown
	fenceProposed                   // waits for the outcome
	fenceDone                       // the epoch has changed
)

// ensureFenced reports whether an outgoing open slot is safe from proposals of earlier boots. If it
// is not, it proposes the fence.
func (m *Machine) ensureFenced(s *sourceSlot) bool {
	openSlot := s.openSlot
	if openSlot.Version > m.known { // no earlier boot knew that the slot is open
		return true
	}
	if s.fence.state != fenceNone {
		return s.fence.state == fenceDone
	}
	shard, _ := m.state.Shard(openSlot.Source)
	if target, _ := m.state.Shard(openSlot.Target); target.Epoch < shard.Epoch {
		shard = target // a bump leaves the cluster's highest epoch unchanged
	}
	s.fence.state = fenceProposed
	err := m.node.Propose(topology.BumpEpoch{Shard: shard.ID, Epoch: shard.Epoch}, func(_ topology.Result, err error) {
		m.onFenceDone(openSlot, err)
	})
	if err != nil {
		m.onFenceDone(openSlot, err)
	}
	return false
}

// hasOwnEpoch reports whether the shard's epoch began with this boot as its primary, which fences
// all that was proposed before. A shard that was never replicated keeps its epoch over a restart.
func (m *Machine) hasOwnEpoch() bool {
	own, _ := m.state.ShardOf(m.self)
	listed, _ := own.InSyncReplica(m.self)
	return own.Revision > 0 && listed.Boot == m.boot
}

// awaitsFence reports whether a transfer is a purge that must not be sent yet.
func (m *Machine) awaitsFence(t *transfer) bool {
	return t.kind == purging && m.sourceOf(t.openSlot.Slot).phase == sourceFencing
}

// advanceFence is Advance in sourceFencing. The source may have lost the end of its log, and with it
// the deletions that let an earlier boot give the slot away. The fence needs a configuration with
// this boot, because the earlier one may have known later epochs.
func (m *Machine) advanceFence(s *sourceSlot) {
	if m.known == 0 {
		return
	}
	fenced := m.hasOwnEpoch() || s.fence.state == fenceDone
	if !fenced && s.fence.proposeAt <= m.at.Now {
		fenced = m.ensureFenced(s)
		s.fence.proposeAt = m.at.Now + proposePause
	}
	if fenced {
		s.setPhase(sourcePurging)
		m.released = true
	}
}

// onFenceDone records the outcome. A rejection also fences, because it means that the epoch has
// already changed. If the outcome is unknown, the next ensureFenced proposes again.
func (m *Machine) onFenceDone(openSlot topology.OpenSlot, err error) {
	switch s := m.sourceOf(openSlot.Slot); {
	case s.openSlot != openSlot || s.fence.state == fenceNone: // the record that proposed it is gone
	case err != nil:
		s.fence.state = fenceNone
	default:
		m.marks.Hit(marks.AssignmentRevoked)
		s.fence.state = fenceDone
	}
}
