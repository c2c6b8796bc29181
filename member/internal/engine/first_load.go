package engine

import (
	"github.com/ember-cluster/ember/core/topology"
)

// loadSetting is set from when a member with StartEmpty forms a replicated cluster until every slot's
// start is committed. Meanwhile a slot that has no state is not empty: its data has yet to be loaded.
// So a primary without StartEmpty lets such a slot wait.
const loadSetting = "member-loads"

func isInFirstLoad(state *topology.State) bool {
	_, isSet := state.Setting(loadSetting)
	return isSet
}

// lacksLoader reports whether the slots without a state must wait for a member with StartEmpty.
func (m *mover) lacksLoader() bool { return m.service.StartEmpty == nil && isInFirstLoad(m.view.state) }

// endFirstLoad clears loadSetting once all slots are loaded. After a failure, a later advance tries again.
func (m *mover) endFirstLoad() {
	if m.shard == nil || m.endingLoad || !isInFirstLoad(m.view.state) || !m.hasLoadedAll() {
		return
	}
	m.endingLoad = true
	m.shard.awaitEnd(false, func(err error) {
		if err == nil {
			err = m.local.node.Propose(topology.SetSetting{Name: loadSetting}, func(topology.Result, error) { m.endingLoad = false })
		}
		if err != nil {
			m.endingLoad = false
		}
	})
}

// hasLoadedAll reports whether each slot has a state here or has moved. Only a loaded slot can move.
func (m *mover) hasLoadedAll() bool {
	for _, placement := range m.view.state.Placements() {
		hasMoved := !placement.Home.Epoch.IsZero()
		if !hasMoved && placement.Home.Shard != m.holdings.shard.ID {
			return false
		}
	}
	return !m.holdings.owned.Empty() && !m.lacksSlots()
}
