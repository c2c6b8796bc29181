package replication

import (
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/wire"
)

// After a whole shard has lost power, any member may have the longest log, so the shard waits for
// all of them (restart.go). With a timeout, it gives up those that have failed, and takes the
// longest log of the rest. (R9)
//
// Only a primary compares logs. If the primary is the one that is missing, an in-sync replica first
// takes its place under its own earlier boot, and leaves the set unchanged. That loses nothing: the
// replica does not own the new epoch, and so is in the state of a primary that has restarted.
//
// A replica outside the in-sync set never does that. It may lack any number of writes, and the
// primary may be serving without it.

// givesUp reports whether the node no longer waits for a member's log.
func (m *Machine) givesUp(member wire.NodeID) bool {
	return m.settings.LongestLogTimeout > 0 && m.silence() >= m.settings.LongestLogTimeout && m.hasFailed(member)
}

// replaceLostPrimary runs at each beat of a replica that would take over if its log were intact.
func (m *Machine) replaceLostPrimary() {
	listed, inSync := m.shard.InSyncReplica(m.start.Self)
	restarted := inSync && m.shard.Revision > 0 && listed.Boot < m.start.Boot
	if !restarted || !m.givesUp(m.shard.Primary) {
		return
	}
	m.proposeTakeover(takeoverAfterRestart, listed, m.inSyncSet(), nil)
}

// reportGivenUp names the members without which a restarted primary chooses the longest log.
func (m *Machine) reportGivenUp() {
	for _, f := range m.primary.others {
		if f.boot == 0 && m.givesUp(f.id) {
			m.report(step.MemberGivenUp, f.id)
			m.estimateLoss()
		}
	}
}
