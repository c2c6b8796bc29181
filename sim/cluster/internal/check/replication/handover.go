package replication

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// Invariant: a node that is shutting down, or whose disk has failed, gives up its roles as the
// primary, as an in-sync replica and as the raft leader, if its peers' messages show that it can.
// A failover in one shard does not make the other shards refuse commands.

// handover checks that one boot gives up its roles.
type handover struct {
	*monitor.Monitor
	primary *primary
	// retryAt is when the last handover and the pause after it have certainly ended.
	retryAt time.Duration
	// soundAt is the last time at which the node did not have to hand over, and keptAt the last at
	// which it did not have to remove a replica. Both are readings of Monitor.Ran. checkHandover
	// fails if either falls more than half a lease behind.
	soundAt, keptAt time.Duration
	// served is set if the node served after the last step. coveredAt is a time at which it
	// considered no primary failed.
	served    bool
	coveredAt time.Duration
}

// checkStanding checks a Standing message that the node sends. The node may ask to leave the
// in-sync set only if it is stopping or its log has failed. It may send the message only once the
// cluster has enabled labels, because an earlier release closes the stream on receiving it.
func (b *handover) checkStanding(message *tap.Message) {
	switch {
	case !b.State().Labeled():
		b.Failf("standing", "sent its standing before the cluster has enabled labels")
	case message.Code == tap.Stopping && !b.Orders.Stops, message.Code == tap.Stalled && !b.primary.mayBeStalled():
		b.Failf("standing", "asks to leave the in-sync set with fitness %d, but has no such reason", message.Code)
	}
}

// checkHandover is called after each step.
func (b *handover) checkHandover(effects []core.Effect) {
	lease := b.Limits.Lease
	logFailed := b.Driver.LogFailed(core.DataLog) && b.Driver.DataFiles().FailureReported && b.KnowsLogFailed()
	if !logFailed || !b.couldHandOver() || b.needsEveryMember() {
		b.soundAt = b.Ran
	} else if b.Ran-b.soundAt > lease/2 {
		b.Failf("failed disk", "remains the primary with a failed data log, although a healthy replica is in sync")
	}
	if !b.keepsLeaver() {
		b.keptAt = b.Ran
	} else if b.Ran-b.keptAt > lease/2 {
		b.Failf("planned stop", "keeps a replica in the in-sync set that has asked to leave it")
	}
	b.checkCoverage()
	for i := range effects {
		e := &effects[i]
		stopsAsPlanned := e.Kind == core.Stop && b.Orders.Stops && e.Err == nil && !e.Stop.Now
		if stopsAsPlanned && !b.ScriptSuspended() {
			b.checkStop()
		}
	}
	if b.Hit(marks.HandoverBegun) {
		b.retryAt = b.Ran + 12*lease
	}
}

func (b *handover) considersLive(id wire.NodeID) bool { return b.Health(id) != topology.Failed }

// canDecide reports whether the node has to expect that raft would commit its proposal: a majority
// of the voters looks alive to it, counting itself only if its node log works.
func (b *handover) canDecide() bool {
	return b.State().Labeled() && b.BootDurable() && b.State().HasQuorum(func(id wire.NodeID) bool {
		return b.considersLive(id) && (id != b.ID() || !b.Driver.LogFailed(core.NodeLog))
	})
}

// couldHandOver reports whether the node is a serving primary that has just heard an ordinary
// in-sync replica, and is not between two attempts.
func (b *handover) couldHandOver() bool {
	now := &b.Now
	if now.Epoch == 0 || !now.Repl.Serves() {
		return false
	}
	if b.Ran < b.retryAt || b.AwaitsScript() || b.ShardChanged() || !b.canDecide() {
		return false
	}
	return slices.ContainsFunc(now.Shard.InSync, func(id wire.NodeID) bool {
		p := b.Peer(id, now.Epoch)
		follows := p.Last.Matched && p.Last.Boot == facts.ListedBoot(&now.Shard, id) && !p.Diverged
		justHeard := b.Clock-p.HeardAt < b.Limits.Lease/2
		return follows && !p.Standing.Unfit && justHeard && b.considersLive(id)
	})
}

// needsEveryMember reports whether min-in-sync keeps all in-sync members in the set. If one of them
// cannot store entries, a new primary could not even commit its first one.
func (b *handover) needsEveryMember() bool {
	return len(b.Now.Shard.InSync) <= max(int(b.Settings.MinInSync), b.Limits.Minimum)
}

// keepsLeaver reports whether the node is a primary that could propose to remove a replica that
// keeps asking for it, but has proposed nothing.
func (b *handover) keepsLeaver() bool {
	now := &b.Now
	if now.Epoch == 0 || b.Settings.MinInSync > 1 {
		return false
	}
	if b.primary.proposed || b.Orders.Stops || b.primary.handsOver() || b.AwaitsScript() {
		return false
	}
	return slices.ContainsFunc(now.Shard.InSync, func(id wire.NodeID) bool {
		p := b.Peer(id, now.Epoch)
		return p.Standing.Last.Code >= tap.Stopping && p.Standing.Last.Boot >= p.Last.Boot &&
			b.Ran-p.Standing.LeftAt < b.Limits.Lease/4
	})
}

// checkStop checks a node that stops after SHUTDOWN without NOW.
func (b *handover) checkStop() {
	waited := b.Clock - b.Orders.StopAt
	if waited >= time.Duration(b.Settings.ShutdownTimeout)*time.Second || !b.canDecide() {
		return
	}
	others := func(id wire.NodeID) bool { return id != b.ID() && b.considersLive(id) }
	switch {
	case b.couldHandOver() && !(b.primary.mayBeStalled() && b.needsEveryMember()):
		b.Failf("planned stop", "stops as the primary, although a healthy replica is in sync")
	case b.couldLeaveInSyncSet():
		b.Failf("planned stop", "stops while it is in the in-sync set, although its primary is alive")
	case waited < time.Second && b.Consensus().Role() == consensus.Leader && b.Consensus().Quorum(others):
		b.Failf("planned stop", "stops as the raft leader, although the other voters have a majority")
	}
}

// coverageInterval is the time between two updates of coveredAt.
const coverageInterval = 100 * time.Millisecond

// checkCoverage checks that a node does not stop serving because of failovers that have just begun.
func (b *handover) checkCoverage() {
	clock := b.Clock
	state, served := b.State(), b.served
	b.served = b.Serving()
	if b.served {
		if clock >= b.coveredAt+coverageInterval &&
			!slices.ContainsFunc(state.Shards(), func(s topology.Shard) bool { return !b.considersLive(s.Primary) }) {
			b.coveredAt = clock
		}
		return
	}
	justCovered := served && b.coveredAt > 0 && clock < b.coveredAt+b.DecisionTimeout()
	if !justCovered || b.Joining() || b.ConfigOutdated() {
		return
	}
	if state.AssignedSlots() < slots.Count || !state.HasQuorum(b.considersLive) {
		return
	}
	if !slices.ContainsFunc(state.Shards(), func(s topology.Shard) bool { return !slices.ContainsFunc(s.InSync, b.considersLive) }) {
		b.Failf("coverage", "refuses all commands, although every shard has a live in-sync member and a majority of the voters is alive")
	}
}

// couldLeaveInSyncSet reports whether the node is an in-sync replica that the set can spare, and
// whose primary is alive and would remove it on request.
func (b *handover) couldLeaveInSyncSet() bool {
	now := &b.Now
	inSyncReplica := now.Repl != nil && now.Term == 0 && slices.Contains(now.Shard.InSync, b.ID())
	if !inSyncReplica || len(now.Shard.InSync) <= int(b.Settings.MinInSync) {
		return false
	}
	// A node may decide to stop and then propose a takeover in the same step. The proposal resets
	// its count of silent beats, so Hears is true although it has not heard its primary.
	hearsPrimary := now.Repl.Hears() && !b.Hit(marks.TakeoverProposed)
	return b.Peer(now.Shard.Primary, now.Shard.Epoch).Echoed > 0 && hearsPrimary && b.considersLive(now.Shard.Primary)
}
