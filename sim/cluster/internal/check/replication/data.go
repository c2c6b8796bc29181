package replication

import (
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Invariant: a replica that has applied the log up to a position has exactly the data that the
// primary had at that position, and a promoted replica keeps every entry that it had. No position
// lies within the mutations of one command. A failover therefore rolls back to a prefix of the
// history, or not at all.

// replicaCheckInterval is how many times a replica's position may advance between two comparisons.
// The data are also compared after a restart, a full sync and a change of role.
const replicaCheckInterval = 32

// replicaData checks the data of one boot.
type replicaData struct {
	*monitor.Monitor
	// writers has the primary of each epoch. All boots share it.
	writers map[facts.ShardEpoch]*replicaData
	// applied and end are the node's positions, or zero unless it was a replica with complete data.
	applied, end replication.Position
	advances     int
}

func watchReplicaData(m *monitor.Monitor, writers map[facts.ShardEpoch]*replicaData) {
	b := &replicaData{Monitor: m, writers: writers}
	if m.Run.Reconfigures {
		m.Effect.Subscribe(func(effect *core.Effect) { m.Violates("replica data", b.checkReplicable(effect)) })
	}
	m.StepEnds.Subscribe(func(*facts.Step) {
		if m.Replication() != nil {
			m.Violates("replica data", b.checkReplicaData())
		}
	})
	m.EpochBegins.Subscribe(func(epoch facts.ShardEpoch) {
		writers[epoch] = b
		m.Report("replica data", b.checkPromoted())
	})
	m.Continued.Subscribe(func(previous int) {
		if all := m.Entries.All; len(all) > 0 && all[len(all)-1].Until > previous {
			m.Failf("replica data", "replicated only a part of a command's mutations in entry %v", all[len(all)-1].At)
		}
	})
}

// checkReplicaData checks a node after its step.
func (b *replicaData) checkReplicaData() error {
	repl := b.Replication()
	if !b.IsReplica() || repl.Incomplete() {
		b.applied = replication.Position{}
		b.end = replication.Position{}
		b.advances = 0
		return nil
	}
	b.end = repl.End()
	if b.applied == repl.Applied() {
		return nil
	}
	b.applied = repl.Applied()
	if err := b.compareMetadata(b.applied); err != nil {
		return err
	}
	b.advances++
	if b.advances%replicaCheckInterval != 1 {
		return nil
	}
	return b.compareWithPrimary(b.applied)
}

// compareMetadata compares the metadata and the number of keys with the primary's, if that is at
// the same position. That is cheap enough for every position.
func (b *replicaData) compareMetadata(at replication.Position) error {
	primary := b.Cluster.Running(b.Replication().Shard().Primary)
	if primary == nil || at.Epoch == 0 {
		return nil
	}
	samePosition := primary.Now.Applied == at && primary.History == b.History
	if !samePosition || primary.Withholds() || !b.Trusted() {
		return nil
	}
	own, other := b.Space(), primary.Space()
	if facts.MetadataOf(own) != facts.MetadataOf(other) || own.Len() != other.Len() {
		return fmt.Errorf("at entry %v, %s has %d keys, %v, but %s has %d keys, %v",
			at, b.Name, own.Len(), facts.MetadataOf(own), primary.Name, other.Len(), facts.MetadataOf(other))
	}
	return nil
}

// checkPromoted checks a node that has become a primary, before its first mutation.
func (b *replicaData) checkPromoted() error {
	origin := b.Replication().Origin()
	if had := b.end; facts.Precedes(origin, had) {
		return fmt.Errorf("%s had the entries up to %v, but continues from %v as the primary",
			b.Name, had, origin)
	}
	if b.end.Epoch == 0 {
		return nil
	}
	return b.compareWithPrimary(origin)
}

// compareWithPrimary compares the node's data with those of the primary that wrote a position.
func (b *replicaData) compareWithPrimary(at replication.Position) error {
	primary := b.writers[facts.ShardEpoch{Shard: b.Shard().ID, Epoch: at.Epoch}]
	if primary == nil {
		return nil // the position is from before the shard had replicas, or from another shard
	}
	entry, written := primary.Entries.Reaching(b.Shard().ID, at)
	offset, exact := entry.Until, entry.At == at
	// A step may write several records, so a primary may recover a part of its last entry. The
	// check on loaded data covers that.
	if written && !exact && primary.Index == b.Index {
		return nil
	}
	if !written {
		return fmt.Errorf("%s has applied entry %v, which %s never wrote", b.Name, at, primary.Name)
	}
	if err := primary.Ledger.At(offset).Compare(b.Space()); err != nil {
		return fmt.Errorf("%s differs from what %s had at entry %v: %w", b.Name, primary.Name, at, err)
	}
	if own := facts.MetadataOf(b.Space()); exact && entry.Metadata != nil && own != *entry.Metadata {
		return fmt.Errorf("at entry %v, %s has %v, but %s had %v", at, b.Name, own, primary.Name, entry.Metadata)
	}
	return nil
}

// checkReplicable checks that a member of a replicated shard logs no mutation before it has resumed
// replication. A restart would count that mutation as an entry that no other member has.
func (b *replicaData) checkReplicable(effect *core.Effect) error {
	if effect.Kind != core.Append || effect.Log != core.DataLog || b.Replication() != nil ||
		shard.Kind(effect.Bytes[0]) != shard.KindMutations {
		return nil
	}
	if own := b.Shard(); own.Revision > 0 && !b.ScriptSuspended() {
		return fmt.Errorf("%s logged mutations in record %d before it resumed replication",
			b.Name, effect.Position)
	}
	return nil
}
