package replication

import (
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// Busy records that a boot of another member is alive but in the middle of a long step, so that it
// can neither send nor answer beacons. A replica then postpones its takeover, and a primary keeps
// the replica in the in-sync set. Busy promises nothing and extends no lease, so a late or
// duplicated signal can only delay a failover. It reports whether the signal was accepted.
//
// The node also passes its own signals, so that a primary does not count that step as a pause.
func (m *Machine) Busy(now time.Duration, from wire.NodeID, boot uint64) bool {
	m.Tick(now)
	if m.primary == nil {
		primary, _ := m.shard.InSyncReplica(m.shard.Primary)
		if from != m.shard.Primary || boot != primary.Boot {
			return false
		}
		m.hearPrimary()
		return true
	}
	if from == m.start.Self {
		m.primary.health.OnLongStep()
		return true
	}
	f := m.primary.follower(from)
	if f == nil || boot != f.boot {
		return false
	}
	f.health.OnBusy(m.clock())
	f.steady = 0 // if the replica is not in sync, commits stop waiting for it at the next beat
	return true
}
