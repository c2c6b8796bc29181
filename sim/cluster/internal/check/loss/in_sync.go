package loss

import (
	"cmp"
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: every in-sync member has all committed entries, and no entry that the serving primary
// lacks. This makes a failover safe, because any in-sync member can become the primary at any
// moment:
//
//	primary   … 98  99  100  101  102    100 is committed, so every in-sync member has it
//	replica   … 98  99  100  101
//	replica   … 98  99  100  101'        an old primary's entry: must go before the new one serves
//
// Clients would notice a violation only if that member took over and they then read the affected
// key.

// checkInSync checks a node after its step, and the nodes that are compared with it if it is a
// primary. It uses the newest committed configuration, even if the nodes do not know it yet.
func (c *cluster) checkInSync(b *boot) error {
	repl := b.Replication()
	if repl == nil || repl.PrimaryTerm() == 0 {
		return c.checkInSyncNode(b)
	}
	// A change of the configuration can concern any shard. After `recover`, so can a node's step,
	// because the nodes may be in different generations.
	if c.recordAcknowledged(b) && (c.reconfigured || c.generation > 1) {
		c.reconfigured = false
		for _, other := range c.boots {
			if err := c.checkInSyncNode(other); err != nil {
				return err
			}
		}
		return nil
	}
	// The primary may have left its shard without knowing it.
	shard, _ := b.Newest().Shard(b.Shard().ID)
	for _, id := range shard.InSync {
		if other := c.latest(id); other != b {
			if err := c.checkInSyncNode(other); err != nil {
				return err
			}
		}
	}
	return c.checkInSyncNode(b)
}

// recordAcknowledged records a primary's commit position, and reports whether it has advanced.
func (c *cluster) recordAcknowledged(b *boot) bool {
	own := b.Shard()
	at, losses := b.Replication().Status().CommittedAt, c.shard(own.ID)
	// A shard that was never replicated has no positions. Its primary may still have one from the
	// shard that it has left.
	if own.Revision == 0 || at.Epoch <= losses.lostEpoch || at.Number <= losses.acknowledged.Number {
		return false
	}
	// A sole member's commit point may pass entries that its failed log has rejected. No client
	// gets a reply for those, so they do not count as acknowledged.
	if b.Driver.LogFailed(core.DataLog) && len(own.InSync) == 1 {
		return false
	}
	losses.acknowledged = at
	return true
}

// checkInSyncNode checks a node that is in the in-sync set and claims to have lost nothing since it
// was added. It passes a node that is nil or down.
func (c *cluster) checkInSyncNode(b *boot) error {
	if b == nil || !b.Host.Up() {
		return nil
	}
	repl := b.Replication()
	if repl == nil || b.Driver.Loads() {
		return nil
	}
	shard := b.NewestShard()
	replica, inSync := shard.InSyncReplica(b.ID())
	if !inSync || !repl.Status().IntactSince(replica) {
		return nil
	}
	n := &c.nodes[b.Index]
	// A restored copy that reuses a boot number learns of its loss only from another member.
	restored := spec.OlderCopy.If(repl.Status().BootReused || n.undetected || b.Boot() < n.intactSince)
	// A sole member remains the primary, because no other node has more. The table of losses
	// decides what it may have lost.
	alone := spec.SoleMemberLost.If(len(shard.InSync) == 1 && replica.Boot < n.intactSince)
	// After `recover`, the new generation may remove a member that has not heard of it yet.
	outdated := spec.Recovered.If(c.hasLaterGeneration(b.State()))
	if c.Oracle.Excuses(spec.InSync, spec.Case{Under: cmp.Or(restored, alone, outdated)}) {
		return nil
	}
	// A member that was chosen as the primary for its dump has an empty log until it applies that
	// configuration. Until then, the position of the dump counts.
	end, acknowledged := repl.End(), c.shard(shard.ID).acknowledged
	if dumped := b.OrDump(end); dumped != end && !facts.Precedes(dumped, acknowledged) {
		return nil
	}
	if !repl.Passed(acknowledged) {
		return fmt.Errorf("%s is in sync in epoch %d, but its log ends at %v and lacks the committed entry %v",
			b.Name, shard.Epoch, end, acknowledged)
	}
	primary := c.Running(shard.Primary)
	replicates := primary != nil && primary != b.Monitor && primary.Replication() != nil
	if replicates && !primary.Replication().Passed(end) && primary.HasLease() {
		return fmt.Errorf("%s is in sync in epoch %d and has entry %v, which the serving primary %s lacks",
			b.Name, shard.Epoch, end, primary.Name)
	}
	return nil
}

// hasLaterGeneration reports whether a running node is in a later generation of the same cluster.
func (c *cluster) hasLaterGeneration(state *topology.State) bool {
	if c.generation <= state.Generation {
		return false
	}
	for other := range c.Up {
		if theirs := other.State(); theirs.Generation > state.Generation && theirs.Cluster == state.Cluster {
			return true
		}
	}
	return false
}
