package monitor

import (
	"slices"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/ancestry"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

type historyName struct {
	shard      topology.ShardID
	generation uint64
}

// ShardHistory is the account of one shard's log.
type ShardHistory struct {
	ancestry.Tree
	// Newest is the shard in the newest committed configuration.
	Newest topology.Shard
	// Epoch is the highest epoch in which entries were written, and Writer the boot that did.
	Epoch  uint64
	Writer *Monitor
	// MustSurvive is the last position that must survive. Only the primaries of lossEpoch and later
	// advance it, because that epoch began with an accepted loss.
	MustSurvive replication.Position
	lossEpoch   uint64
	// damaged is set once a member's disk may have lost synced records.
	damaged bool
}

// HistoryOf returns the account of a shard's log in a configuration's generation.
func (c *Cluster) HistoryOf(state *topology.State, shard topology.ShardID) *ShardHistory {
	histories, name := c.histories, historyName{shard, state.Generation}
	if histories[name] == nil {
		histories[name] = &ShardHistory{}
		// The shard has lived through `embernode recover`. Its members keep their logs, but the
		// account of the new generation starts empty, so it cannot compare their positions.
		if histories[historyName{shard, state.Generation - 1}] != nil {
			c.Distrust(shard, "embernode recover")
		}
	}
	return histories[name]
}

// ShardChange is a committed change of a shard's epoch or revision.
type ShardChange struct {
	Command topology.Command
	// Was is the shard before the change, and History.Newest the shard after it.
	Was     topology.Shard
	History *ShardHistory
}

// recordChange records a configuration change when the first node applies it.
func (c *Cluster) recordChange(change *facts.Change) {
	before, after := change.Before, change.After
	c.ready = slices.DeleteFunc(c.ready, func(ready readyAttempt) bool {
		record, ok := before.MigrationNamed(ready.commit.Name)
		_, sameCluster := before.Shard(ready.Target)
		return sameCluster && (!ok || record.Attempt != ready.commit.Attempt)
	})
	for _, shard := range after.Shards() {
		was, _ := before.Shard(shard.ID)
		if shard.Revision == 0 || (shard.Revision == was.Revision && shard.Epoch == was.Epoch) {
			continue
		}
		h := c.HistoryOf(after, shard.ID)
		h.Newest = shard
		reconfigure, ok := change.Command.(topology.Reconfigure)
		promoted := facts.Promotes(&was, &shard)
		// After this promotion the shard may lack committed entries, so the account starts again.
		// That is so if the promotion is unclean or is not a Reconfigure, or if the in-sync set had
		// one member, which acknowledges writes that a failure of its data log may lose.
		if promoted && (!ok || reconfigure.Unclean || len(was.InSync) == 1) {
			h.MustSurvive = replication.Position{}
			h.lossEpoch = shard.Epoch
		}
		c.ShardCommitted.Emit(&ShardChange{change.Command, was, h})
	}
}

// Trusted reports whether the positions in the shard's log are comparable. They are not once a disk
// of that shard may have lost synced records, because a member may then reuse an epoch or deny what
// it acknowledged.
func (m *Monitor) Trusted() bool {
	if m.Run.Oracle.Outside() != "" && m.Now.Repl != nil && !m.History.damaged && m.hasDamagedMember() {
		m.Distrust("a member's disk lost synced data")
	}
	here := m.Case()
	here.Shard = m.Now.Shard.ID
	return !m.Run.Oracle.Excuses(spec.LogPositions, here)
}

// hasDamagedMember reports whether a loss of synced records concerns the node's shard. A disk that
// has lied or rotted concerns all shards, because a voter may have forgotten a configuration.
func (m *Monitor) hasDamagedMember() bool {
	if m.DiskDamaged() {
		return true
	}
	if !m.Run.Oracle.Holds(spec.LostRecords, spec.Case{To: m.Run.Now()}) {
		return false
	}
	for i, id := range m.Run.IDs {
		if slices.Contains(m.Now.Shard.Members, id) && m.Run.LostSynced(i) {
			return true
		}
	}
	return m.Run.HasFault(sim.FaultDiskBitRot, sim.FaultDiskLyingSync)
}

// Distrust records that the positions in the shard's log are no longer comparable.
func (m *Monitor) Distrust(reason string) {
	m.History.damaged = true
	m.Cluster.Distrust(m.Now.Shard.ID, reason)
}

// Distrust records that the positions in a shard's log are no longer comparable.
func (c *Cluster) Distrust(shard topology.ShardID, reason string) {
	c.Oracle.Grant(&spec.Excuse{
		Ground: spec.LostHistory, Reason: reason, Shard: shard, From: c.Now(), To: sim.Never,
	})
}

// KeptKeys reports whether the node's shard has had no loss that can bring back a key whose removal
// was durable.
func (m *Monitor) KeptKeys() bool {
	own := m.Shard()
	return m.Trusted() &&
		!m.Run.Oracle.Excuses(spec.SoleCopy, spec.Case{Shard: own.ID, To: m.Run.Now()})
}

// readyAttempt is an attempt at an atomic migration whose target has said that it is ready.
type readyAttempt struct {
	// commit is the change that would commit it, and Migration its record at the target, or zero.
	commit topology.CommitMigration
	topology.Migration
}

// SaidReady reports whether a boot of the target has said that it is ready for a commit.
func (c *Cluster) SaidReady(commit topology.CommitMigration) bool {
	return slices.ContainsFunc(c.ready, func(ready readyAttempt) bool { return ready.commit == commit })
}

// recordReady records a message to the other end of a migration, if it says so.
func (m *Monitor) recordReady(message *tap.Message) {
	commit := topology.CommitMigration{Name: message.Name, Attempt: message.Number, TargetBoot: m.Boot()}
	if message.Kind != tap.MigrationState || message.Code&tap.Ready == 0 || m.Cluster.SaidReady(commit) {
		return
	}
	record, _ := m.State().MigrationNamed(commit.Name)
	m.Cluster.ready = append(m.Cluster.ready, readyAttempt{commit, record})
}

// MayHaveLeft reports whether the target of a slot's atomic migration has said that it is ready,
// and the commit would succeed now. The node must be the source if source is set, or else the
// target.
func (m *Monitor) MayHaveLeft(slot slots.Slot, source bool) bool {
	state := m.State()
	for i := range m.Cluster.ready {
		ready := &m.Cluster.ready[i]
		if !ready.Slots.Contains(slot) {
			continue
		}
		end, newest := ready.Target, m.Run.LastCommitted(state)
		if source {
			end = ready.Source
		}
		if newest == nil {
			continue
		}
		if shard, _ := newest.Shard(end); shard.Primary == m.ID() {
			if _, result := newest.Apply(ready.commit); result.Changed {
				return true
			}
		}
	}
	return false
}
