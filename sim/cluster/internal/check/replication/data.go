package replication

import (
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Invariant: a replica that has applied the log up to a position has exactly the data and labels
// that the primary had at that position, and a promoted replica keeps every entry that it had. No
// position lies within the mutations of one command. A failover therefore rolls back to a prefix of
// the history, or not at all.

// replicaCheckInterval is how many times a replica's position may advance between two comparisons
// of all keys. They are also compared after a restart, a full sync and a change of role.
const replicaCheckInterval = 32

// replicaData checks the data of one boot.
type replicaData struct {
	*monitor.Monitor
	// writers has the primary of each epoch. All boots share it.
	writers map[facts.ShardEpoch]*monitor.Monitor
	// applied and end are the node's positions, or zero unless it was a replica with complete data.
	applied, end replication.Position
	advances     int
}

func watchReplicaData(m *monitor.Monitor, writers map[facts.ShardEpoch]*monitor.Monitor) {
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
		writers[epoch] = m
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
	b.advances++
	if b.advances%replicaCheckInterval == 1 {
		return b.compareWithPrimary(b.applied)
	}
	if err := b.compareSummary(b.applied); err != nil && b.Trusted() {
		return err
	}
	return nil
}

// writerOf returns the primary that wrote a position. It returns nil if the position is from before
// the shard had replicas, or from another shard.
func (b *replicaData) writerOf(at replication.Position) *monitor.Monitor {
	return b.writers[facts.ShardEpoch{Shard: b.Shard().ID, Epoch: at.Epoch}]
}

// compareSummary is the part of compareWithPrimary that is cheap enough for every position: the
// metadata, and the number of keys if the primary is still at that position.
func (b *replicaData) compareSummary(at replication.Position) error {
	primary := b.writerOf(at)
	if primary == nil {
		return nil
	}
	isThere := primary.IsUp() && primary.Now.Epoch == at.Epoch && primary.Now.Applied == at && !primary.Withholds()
	if own, other := b.Space().Len(), primary.Space().Len(); isThere && primary.History == b.History && own != other {
		return fmt.Errorf("at entry %v, %s has %d keys, but %s has %d", at, b.Name, own, primary.Name, other)
	}
	entry, _ := primary.Entries.Reaching(b.Shard().ID, at)
	return b.compareMetadata(b.Ledger.Metadata(), at, &entry)
}

// compareMetadata compares the node's metadata with those of an entry, if that ends at its
// position.
func (b *replicaData) compareMetadata(own *facts.Metadata, at replication.Position, entry *facts.Entry) error {
	if entry.At != at || own == nil || entry.Metadata == nil || *own == *entry.Metadata {
		return nil
	}
	return fmt.Errorf("at entry %v, %s has %v, but %s had %v", at, b.Name, own, b.writerOf(at).Name, entry.Metadata)
}

// checkPromoted checks a node that has become a primary, before its first mutation.
func (b *replicaData) checkPromoted() error {
	origin := b.Replication().Status().Origin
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
	primary := b.writerOf(at)
	if primary == nil {
		return nil
	}
	entry, written := primary.Entries.Reaching(b.Shard().ID, at)
	// A step may write several records, so a primary may recover a part of its last entry. The
	// check on loaded data covers that.
	if written && entry.At != at && primary.Index == b.Index {
		return nil
	}
	if !written {
		return fmt.Errorf("%s has applied entry %v, which %s never wrote", b.Name, at, primary.Name)
	}
	if err := primary.Ledger.At(entry.Until).Compare(b.Space()); err != nil {
		return fmt.Errorf("%s differs from what %s had at entry %v: %w", b.Name, primary.Name, at, err)
	}
	return b.compareMetadata(new(facts.MetadataOf(b.Space())), at, &entry)
}

// checkReplicable checks that a member of a replicated shard logs no mutation before it has resumed
// replication. A restart would count that mutation as an entry that no other member has.
func (b *replicaData) checkReplicable(effect *core.Effect) error {
	if effect.Kind != core.Append || effect.Log != core.DataLog || b.Replication() != nil ||
		datalog.Kind(effect.Bytes[0]) != datalog.KindMutations {
		return nil
	}
	if own := b.Shard(); own.Revision > 0 && !b.ScriptSuspended() {
		return fmt.Errorf("%s logged mutations in record %d before it resumed replication",
			b.Name, effect.Position)
	}
	return nil
}
