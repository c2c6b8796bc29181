package cluster

import (
	"bytes"
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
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
	if !d.facts.IsReplica() || repl.Incomplete() {
		*r = replicaCheck{}
		return nil
	}
	r.end = repl.End()
	if r.applied == repl.Applied() {
		return nil
	}
	r.applied = repl.Applied()
	if err := d.compareMetadata(r.applied); err != nil {
		return err
	}
	r.advances++
	if r.advances%replicaCheckInterval != 1 {
		return nil
	}
	return d.compareWithPrimary(r.applied)
}

// compareMetadata compares the expiry floor, the function libraries and the number of keys with the
// primary's. Ledgers record neither of the first two, so the primary must be at the same position.
func (d *driver) compareMetadata(at replication.Position) error {
	primary := d.cluster.driverOf(d.node.Replication().Shard().Primary)
	if primary == nil || at.Epoch == 0 {
		return nil
	}
	samePosition := primary.monitor.now.applied == at && primary.monitor.history == d.monitor.history
	if !samePosition || primary.node.Withholds() || !d.monitor.trusted() {
		return nil
	}
	own, other := d.node.Space(), primary.node.Space()
	if own.Floor() != other.Floor() || !bytes.Equal(own.Libraries(), other.Libraries()) || own.Len() != other.Len() {
		return fmt.Errorf("at entry %v, %s has %d keys and the expiry floor %d, and %s has %d and %d, or their function libraries differ",
			at, d.host.Name(), own.Len(), own.Floor(), primary.host.Name(), other.Len(), other.Floor())
	}
	return nil
}

// checkPromoted checks a node that has become a primary, before its first mutation.
func (d *driver) checkPromoted() error {
	origin := d.node.Replication().Origin()
	if had := d.replica.end; facts.Precedes(origin, had) {
		return fmt.Errorf("%s had the entries up to %v, but continues from %v as the primary",
			d.host.Name(), had, origin)
	}
	if d.replica.end.Epoch == 0 {
		return nil
	}
	return d.compareWithPrimary(origin)
}

// compareWithPrimary compares the node's data with those of the primary that wrote a position.
func (d *driver) compareWithPrimary(at replication.Position) error {
	self, _ := d.node.State().Node(d.node.ID())
	primary := d.cluster.epochs[facts.ShardEpoch{Shard: self.Shard, Epoch: at.Epoch}]
	if primary == nil {
		return nil // the position is from before the shard had replicas, or from another shard
	}
	entry, written := primary.facts.Entries.Reaching(self.Shard, at)
	offset, exact := entry.Until, entry.At == at
	// A step may write several records, so a primary may recover a part of its last entry. The
	// check on loaded data covers that.
	if written && !exact && primary.index == d.index {
		return nil
	}
	// A position may be inexact, because the ledger does not mark the end of an entry that only
	// metadata follow in its step. The keys are then the same as at the next marked position.
	if !written {
		return fmt.Errorf("%s has applied entry %v, which %s never wrote", d.host.Name(), at, primary.host.Name())
	}
	if err := primary.ledger.At(offset).Compare(d.node.Space()); err != nil {
		return fmt.Errorf("%s differs from what %s had at entry %v: %w", d.host.Name(), primary.host.Name(), at, err)
	}
	return d.compareDatabaseSlots(primary, offset)
}

// checkReplicable checks that a member of a replicated shard logs no mutation before it has resumed
// replication. A restart would count that mutation as an entry that no other member has.
func (d *driver) checkReplicable(effect *core.Effect) error {
	if d.node.Replication() != nil || effect.Kind != core.Append || effect.Log != core.DataLog ||
		shard.Kind(effect.Bytes[0]) != shard.KindMutations {
		return nil
	}
	if own, _ := d.node.State().ShardOf(d.node.ID()); own.Revision > 0 && !d.node.ScriptSuspended() {
		return fmt.Errorf("%s logged mutations in record %d before it resumed replication",
			d.host.Name(), effect.Position)
	}
	return nil
}

// watchReplicaData subscribes the checks on the node's entries.
func (d *driver) watchReplicaData() {
	n := d.facts
	n.StepEnds.Subscribe(func(*facts.Step) { d.cluster.checkReplication(d) })
	n.EpochBegins.Subscribe(func(epoch facts.ShardEpoch) {
		d.cluster.epochs[epoch] = d
		n.Report("replica data", d.checkPromoted())
	})
	n.Continued.Subscribe(func(previous int) {
		if all := n.Entries.All; len(all) > 0 && all[len(all)-1].Until > previous {
			n.Failf("replica data", "replicated only a part of a command's mutations in entry %v", all[len(all)-1].At)
		}
	})
}
