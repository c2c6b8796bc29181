package replication

import (
	"slices"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// AutoMinimum is the value of Settings.Minimum for two members in a shard that can spare a third, and
// one in a smaller shard.
const AutoMinimum = 0

// shardSize tells a shard of three from one of two whose replica is being replaced, which has three
// members for a while too. A restart forgets it, and then counts all members.
type shardSize struct {
	// adapts is set under AutoMinimum.
	adapts bool
	// newcomers are the members that have joined since this node did, and have not been in sync yet.
	newcomers []wire.NodeID
	// needsTwo is set from when two members of a shard of three are in sync. It stays set if the in-sync
	// set shrinks, until the shard does too, or an operator makes a member go on alone.
	needsTwo bool
}

func (m *Machine) adaptMinimum() {
	switch {
	case !m.size.adapts:
	case m.size.needsTwo:
		m.options.Minimum = 2
	default:
		m.options.Minimum = 1
	}
}

// followSize is called for each configuration, while the node still has its role from the one before.
func (m *Machine) followSize(before *topology.Shard) {
	size := &m.size
	if m.shard.ID != before.ID {
		*size = shardSize{adapts: size.adapts}
		before = &m.shard
	}
	var newcomers []wire.NodeID
	for _, id := range m.shard.Members {
		isNew := slices.Contains(size.newcomers, id) || !slices.Contains(before.Members, id)
		if isNew && !slices.Contains(m.shard.InSync, id) {
			newcomers = append(newcomers, id)
		}
	}
	size.newcomers = newcomers
	members := len(m.shard.Members)
	if wanted := m.config.Policy().Members; wanted > 0 {
		members = min(members, wanted)
	}
	switch {
	case members < 3:
		size.needsTwo = false
	case len(m.shard.InSync) < 2:
		size.needsTwo = size.needsTwo && !m.takesOverByForce()
	case len(m.shard.Members)-len(newcomers) >= 3:
		size.needsTwo = true
	}
	m.adaptMinimum()
}

// takesOverByForce reports whether an operator's TakeOver is under way.
func (m *Machine) takesOverByForce() bool {
	if m.primary != nil {
		return m.primary.phase == primaryChoosing
	}
	return m.replica.takeover == takeoverUnclean
}
