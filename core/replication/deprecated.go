package replication

import (
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Tenure identifies the node's current spell as primary.
//
// Deprecated: Use PrimaryTerm.
//
//go:fix inline
func (m *Machine) Tenure() uint64 { return m.PrimaryTerm() }

// Vouches reports whether this boot has what an earlier one acknowledged.
//
// Deprecated: Use IntactSince.
//
//go:fix inline
func (m *Machine) Vouches(listed topology.InSyncReplica) bool { return m.IntactSince(listed) }

// Vouch sets whether the node may acknowledge entries.
//
// Deprecated: Use SetCanAck.
//
//go:fix inline
func (m *Machine) Vouch(canAck bool) { m.SetCanAck(canAck) }

// Shows reports whether a replica may serve reads.
//
// Deprecated: Use Readable.
//
//go:fix inline
func (m *Machine) Shows() bool { return m.Readable() }

// Void reports whether a full sync is running or needed.
//
// Deprecated: Use Incomplete.
//
//go:fix inline
func (m *Machine) Void() bool { return m.Incomplete() }

// Doubt gives up the lease.
//
// Deprecated: Use ExpireLease.
//
//go:fix inline
func (m *Machine) Doubt(now time.Duration) { m.ExpireLease(now) }

// Held reports whether writes must wait.
//
// Deprecated: Use WritesPaused.
//
//go:fix inline
func (m *Machine) Held() bool { return m.WritesPaused() }

// Counts reports whether commits wait for other members.
//
// Deprecated: Use NeedsAcks.
//
//go:fix inline
func (m *Machine) Counts() bool { return m.NeedsAcks() }

// Receipts counts replicas for WAIT and WAITAOF.
//
// Deprecated: Use Acks.
//
//go:fix inline
func (m *Machine) Receipts(number uint64) (have, synced int) { return m.Acks(number) }

// Relieve proposes moving this replica to an orphaned shard.
//
// Deprecated: Use MaybeMigrateReplica.
//
//go:fix inline
func (m *Machine) Relieve(now time.Duration, state *topology.State, healths Healths, keep int) bool {
	return m.MaybeMigrateReplica(now, state, healths, keep)
}

// SetPatience configures automatic takeover.
//
// Deprecated: Use SetTakeover.
//
//go:fix inline
func (m *Machine) SetPatience(beats int, takesOver bool) { m.SetTakeover(beats, takesOver) }

// CallAnswered records that a boot of a node has answered Start.Call.
//
// Deprecated: Use ReceiveReport.
func (m *Machine) CallAnswered(from wire.NodeID, boot, number uint64) {
	m.hearing.Answered(m.now, from, boot, time.Duration(number), nil)
}
