package replication

import (
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
)

// Invariant: under min-in-sync auto, a write needs two members from when three are in sync, for as long as the
// shard has three and no operator makes one go on alone. In a smaller shard it needs one.

// minimum checks what one boot states as its minimum, on which the checks of commits and replies rely.
type minimum struct {
	*monitor.Monitor
	// wasFullIn is the shard in which the node has seen three members in sync, or zero.
	wasFullIn topology.ShardID
}

func (b *minimum) check() {
	repl := b.Replication()
	if repl == nil {
		return
	}
	shard := repl.Shard()
	wanted := b.State().Policy().Members
	isSmall := len(shard.Members) < 3 || (wanted > 0 && wanted < 3)
	switch {
	case isSmall, b.Takeover:
		b.wasFullIn = topology.ShardID{}
	case len(shard.InSync) >= 3:
		b.wasFullIn = shard.ID
	case b.wasFullIn != shard.ID: // a node that returns to a shard has not seen what happened there
		b.wasFullIn = topology.ShardID{}
	}
	if !b.Settings.AdaptsMinInSync() || b.Limits.Minimum > 1 || shard.Revision != b.Shard().Revision || shard.ID.IsZero() {
		return
	}
	switch stated := repl.Status().Minimum; {
	case stated > 2, stated > 1 && isSmall:
		b.Failf("minimum", "needs %d members for a write under min-in-sync auto, in a shard of %d", stated, len(shard.Members))
	case stated < 2 && b.wasFullIn == shard.ID:
		b.Failf("minimum", "would acknowledge a write alone under min-in-sync auto, in a shard of %d", len(shard.Members))
	}
}
