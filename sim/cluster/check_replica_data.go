package cluster

import (
	"bytes"
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/shard"
)

// Invariant: a replica that has applied the log up to a position has exactly the data that the
// primary had at that position, and a promoted replica keeps every entry that it had. No position
// lies within the mutations of one command. A failover therefore rolls back to a prefix of the
// history, or not at all.

// replicaCheckInterval is how many times a replica's position may advance between two comparisons.
// The data are also compared after a restart, a full sync and a change of role.
const replicaCheckInterval = 32

// replicaCheck is what the check remembers of a node's last step.
type replicaCheck struct {
	// applied and end are the node's positions, or zero unless it was a replica with complete data.
	applied, end replication.Position
	advances     int
}

// checkReplicaData checks a node after its step.
func (d *driver) checkReplicaData() error {
	repl, r := d.node.Replication(), &d.replica
	if !d.isReplica() || repl.Incomplete() {
		*r = replicaCheck{}
		return nil
	}
	if r.end = repl.End(); r.applied == repl.Applied() {
		return nil
	}
	r.applied = repl.Applied()
	if err := d.compareMetadata(r.applied); err != nil {
		return err
	}
	if r.advances++; r.advances%replicaCheckInterval != 1 {
		return nil
	}
	return d.compareWithPrimary(r.applied)
}

// compareMetadata compares what is in no ledger, if the primary is at the same position now.
func (d *driver) compareMetadata(at replication.Position) error {
	primary := d.cluster.driverOf(d.node.Replication().Shard().Primary)
	if primary == nil || at.Epoch == 0 || primary.monitor.now.applied != at || primary.monitor.history != d.monitor.history || primary.node.Withholds() || !d.monitor.trusted() {
		return nil
	}
	if own, other := d.node.Space(), primary.node.Space(); own.Floor() != other.Floor() || !bytes.Equal(own.Libraries(), other.Libraries()) || own.Len() != other.Len() {
		return fmt.Errorf("at entry %v, %s has %d keys and the expiry floor %d, and %s has %d and %d, or their function libraries differ",
			at, d.host.Name(), own.Len(), own.Floor(), primary.host.Name(), other.Len(), other.Floor())
	}
	return nil
}

// checkPromoted checks a node that has become a primary, before its first mutation.
func (d *driver) checkPromoted() error {
	origin := d.node.Replication().Origin()
	if had := d.replica.end; precedes(origin, had) {
		return fmt.Errorf("%s had the entries up to %v, but continues from %v as the primary", d.host.Name(), had, origin)
	}
	if d.replica.end.Epoch == 0 {
		return nil
	}
	return d.compareWithPrimary(origin)
}

// compareWithPrimary compares the node's data with those of the primary that wrote a position.
func (d *driver) compareWithPrimary(at replication.Position) error {
	self, _ := d.node.State().Node(d.node.ID())
	primary := d.cluster.epochs[shardEpoch{self.Shard, at.Epoch}]
	if primary == nil {
		return nil // the position is from before the shard had replicas, or from another shard
	}
	offset, written, exact := primary.logged.offsetAt(self.Shard, at)
	// A step may write several records, so a primary may recover a part of its last entry. The
	// check on loaded data covers that.
	if written && !exact && primary.index == d.index {
		return nil
	}
	// The ledger lacks the end of an entry if only metadata follow it in its step. The keys are
	// then the same as at the next known position.
	if !written {
		return fmt.Errorf("%s has applied entry %v, which %s never wrote", d.host.Name(), at, primary.host.Name())
	}
	if err := primary.ledger.at(offset).Compare(d.node.Space()); err != nil {
		return fmt.Errorf("%s differs from what %s had at entry %v: %w", d.host.Name(), primary.host.Name(), at, err)
	}
	return d.compareDatabaseSlots(primary, offset)
}

// checkWholeCommand checks that no log entry has ended since the first mutation of a command that
// makes another one.
func (d *driver) checkWholeCommand(previous int) error {
	if entries := d.logged.entries; len(entries) > 0 && entries[len(entries)-1].until > previous {
		return fmt.Errorf("%s replicated only a part of a command's mutations in entry %v", d.host.Name(), entries[len(entries)-1].at)
	}
	return nil
}

// checkReplicable checks that a member of a replicated shard logs no mutation before it has resumed
// replication. A restart would count that mutation as an entry that no other member has.
func (d *driver) checkReplicable(effect *core.Effect) error {
	if d.node.Replication() != nil || effect.Kind != core.Append || effect.Log != core.DataLog || shard.Kind(effect.Bytes[0]) != shard.KindMutations {
		return nil
	}
	if own, _ := d.node.State().ShardOf(d.node.ID()); own.Revision > 0 && !d.node.ScriptSuspended() {
		return fmt.Errorf("%s logged mutations in record %d before it resumed replication", d.host.Name(), effect.Position)
	}
	return nil
}
