package migration

import (
	"slices"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/topology"
)

// revocation is the end of what earlier starts of this node may have proposed: that a slot is its target's (SETSLOT NODE). That may be decided long behind the crash. If the
// target brought its keys back meanwhile, both nodes would take their copies for void. Such a proposal names the epochs of both shards, so one of them gets another.
type revocation struct {
	mark topology.Mark
	// done says that the configuration has another epoch by now.
	done bool
}

// isRevoked reports whether no earlier start can give a slot away any more, which leaves this node by a mark, and else sees to it.
func (m *Machine) isRevoked(mark topology.Mark) bool {
	if mark.Version > m.known { // no earlier start has known of the mark
		return true
	}
	if i := slices.IndexFunc(m.revocations, func(r revocation) bool { return r.mark == mark }); i >= 0 {
		return m.revocations[i].done
	}
	shard, _ := m.state.Shard(mark.Source)
	if target, _ := m.state.Shard(mark.Target); target.Epoch < shard.Epoch {
		shard = target // the highest epoch of all would stay as it is
	}
	m.revocations = append(m.revocations, revocation{mark: mark})
	err := m.node.Propose(topology.BumpEpoch{Shard: shard.ID, Epoch: shard.Epoch}, func(_ topology.Result, err error) { m.revoked(mark, err) })
	if err != nil {
		m.revoked(mark, err)
	}
	return false
}

// revoked takes the outcome. A refusal says that the epoch is another one already. If the outcome is not known, the next message of the target has it tried again.
func (m *Machine) revoked(mark topology.Mark, err error) {
	i := slices.IndexFunc(m.revocations, func(r revocation) bool { return r.mark == mark })
	switch {
	case i < 0: // the slot is not on its way any more
	case err != nil:
		m.revocations = slices.Delete(m.revocations, i, i+1)
	default:
		m.marks.Hit(marks.AssignmentRevoked)
		m.revocations[i].done = true
	}
}
