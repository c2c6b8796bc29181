package migration

import (
	"slices"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/topology"
)

// fence invalidates what an earlier boot of this node may have proposed: assigning an open slot to
// its target (SETSLOT NODE). Such a proposal can commit long after the crash. If the target had
// returned or purged its keys in the meantime, both nodes would consider their copies stale. The
// proposal names the epochs of both shards, so the fence bumps one of them.
type fence struct {
	openSlot topology.OpenSlot
	// done is set once the epoch has changed.
	done bool
}

// ensureFenced reports whether an outgoing open slot is safe from proposals of earlier boots. If it
// is not, it proposes the fence.
func (m *Machine) ensureFenced(openSlot topology.OpenSlot) bool {
	if openSlot.Version > m.known { // no earlier boot knew that the slot is open
		return true
	}
	if i := slices.IndexFunc(m.fences, func(r fence) bool { return r.openSlot == openSlot }); i >= 0 {
		return m.fences[i].done
	}
	shard, _ := m.state.Shard(openSlot.Source)
	if target, _ := m.state.Shard(openSlot.Target); target.Epoch < shard.Epoch {
		shard = target // a bump leaves the cluster's highest epoch unchanged
	}
	m.fences = append(m.fences, fence{openSlot: openSlot})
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

// awaitsFence reports whether a restarted source's purge must still wait. The source may have lost
// the end of its log, and with it the deletions that let an earlier boot give the slot away. The
// fence needs a configuration with this boot, because the earlier one may have known later epochs.
func (m *Machine) awaitsFence(t *transfer) bool {
	if !t.unfenced {
		return false
	}
	if m.known > 0 {
		fenced := m.hasOwnEpoch() || slices.Contains(m.fences, fence{openSlot: t.openSlot, done: true})
		if !fenced && t.fenceAt <= m.at.Now {
			fenced = m.ensureFenced(t.openSlot)
			t.fenceAt = m.at.Now + proposePause
		}
		t.unfenced = !fenced
		m.released = m.released || fenced
	}
	return t.unfenced
}

// onFenceDone records the outcome. A rejection also fences, because it means that the epoch has
// already changed. If the outcome is unknown, the next ensureFenced proposes again.
func (m *Machine) onFenceDone(openSlot topology.OpenSlot, err error) {
	i := slices.IndexFunc(m.fences, func(r fence) bool { return r.openSlot == openSlot })
	switch {
	case i < 0: // the slot is no longer open
	case err != nil:
		m.fences = slices.Delete(m.fences, i, i+1)
	default:
		m.marks.Hit(marks.AssignmentRevoked)
		m.fences[i].done = true
	}
}
