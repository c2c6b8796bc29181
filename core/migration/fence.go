package migration

import (
	"slices"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/topology"
)

// fence invalidates what an earlier boot of this node may have proposed: assigning an open slot to
// its target (SETSLOT NODE). Such a proposal can commit long after the crash. If the target had
// returned its keys in the meantime, both nodes would consider their copies stale. The proposal
// names the epochs of both shards, so the fence bumps one of them.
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
	err := m.node.Propose(topology.BumpEpoch{Shard: shard.ID, Epoch: shard.Epoch}, func(_ topology.Result, err error) { m.onFenceDone(openSlot, err) })
	if err != nil {
		m.onFenceDone(openSlot, err)
	}
	return false
}

// onFenceDone records the outcome. A rejection also fences, because it means that the epoch has
// already changed. If the outcome is unknown, the target's next message triggers a retry.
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
