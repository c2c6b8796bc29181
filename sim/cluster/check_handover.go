package cluster

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// Invariant: a node that is shutting down, or whose disk has failed, gives up its roles as the
// primary, as an in-sync replica and as the raft leader, if its peers' messages show that it can.
// No client waits for a failed disk without bound. A failover in one shard does not make the other
// shards refuse commands.

// handoverAccount is the monitor's account of the roles that the node must give up.
type handoverAccount struct {
	// stopAt is when the node executed the first SHUTDOWN, if stops is set.
	stops  bool
	stopAt time.Duration
	// urged is set once an operator has sent CLUSTER FAILOVER FORCE.
	urged bool
	// retryAt is when the last handover and the pause after it have certainly ended.
	retryAt time.Duration
	// soundAt is the last time at which the node did not have to hand over, and keptAt the last at
	// which it did not have to remove a replica. Both are readings of monitor.ran. checkHandover
	// fails if either falls more than half a lease behind.
	soundAt, keptAt time.Duration
	// stalled is set if writes have waited since the data log failed at stalledAt, with the commit
	// position at committed.
	stalled   bool
	stalledAt time.Duration
	committed uint64
	// served is set if the node served after the last step. coveredAt is a time at which it
	// considered no primary failed.
	served    bool
	coveredAt time.Duration
}

// heardStanding sums up a replica's Standing messages in one epoch. With those, a replica tells its
// primary how fit it is to take over, or that it wants to leave the in-sync set.
type heardStanding struct {
	// unfit is set once any such message has arrived. The monitor then no longer expects the
	// primary to hand over to this replica.
	unfit bool
	// leftAt is monitor.ran when it last asked to leave the in-sync set, if leaves is set.
	leaves bool
	leftAt time.Duration
	// last is the latest message.
	last tap.Message
}

func (m *monitor) recordOperatorCommand(r *request) {
	a := &m.handover
	a.urged = a.urged || r.urges
	if r.name() == "shutdown" && !a.stops {
		a.stops = true
		a.stopAt = m.d.host.Now()
	}
}

func (m *monitor) receiveStanding(message *tap.Message) {
	s := &m.peer(message.Sender, message.Epoch).standing
	s.unfit = true
	s.last = *message
	if message.Code >= tap.Stopping {
		s.leaves = true
		s.leftAt = m.ran
	}
}

// askedToLeave reports whether a replica has recently asked to leave the in-sync set.
func (m *monitor) askedToLeave(p *peer) bool {
	return p.standing.leaves && m.ran-p.standing.leftAt <= 2*m.options.Lease
}

// mayBeStalled reports whether a failed log can keep the node from storing entries.
func (m *monitor) mayBeStalled() bool {
	return m.d.nodeLog.failure != nil || m.d.data.failure != nil || m.d.node.DataLog().Repairing()
}

// checkStanding checks a Standing message that the node sends. The node may ask to leave the
// in-sync set only if it is stopping or its log has failed. It may send the message only once the
// cluster has enabled labels, because an earlier release closes the stream on receiving it.
func (m *monitor) checkStanding(message *tap.Message) {
	switch {
	case !m.d.node.State().Labeled():
		m.fail("standing", "sent its standing before the cluster has enabled labels")
	case message.Code == tap.Stopping && !m.handover.stops, message.Code == tap.Stalled && !m.mayBeStalled():
		m.fail("standing", "asks to leave the in-sync set with fitness %d, but has no such reason", message.Code)
	}
}

// checkHandover is called after each step.
func (m *monitor) checkHandover(effects []core.Effect) {
	a, lease := &m.handover, m.options.Lease
	logFailed := m.d.data.failure != nil && m.d.data.failureReported && m.knowsLogFailed()
	if !logFailed || !m.couldHandOver() || m.needsEveryMember() {
		a.soundAt = m.ran
	} else if m.ran-a.soundAt > lease/2 {
		m.fail("failed disk", "remains the primary with a failed data log, although a healthy replica is in sync")
	}
	if !m.keepsLeaver() {
		a.keptAt = m.ran
	} else if m.ran-a.keptAt > lease/2 {
		m.fail("planned stop", "keeps a replica in the in-sync set that has asked to leave it")
	}
	m.checkStalledWrite()
	m.checkCoverage()
	for i := range effects {
		e := &effects[i]
		stopsAsPlanned := e.Kind == core.Stop && a.stops && e.Err == nil && !e.Stop.Now
		if stopsAsPlanned && !m.d.node.ScriptSuspended() {
			m.checkStop()
		}
	}
	if m.hit(marks.HandoverBegun) {
		a.retryAt = m.ran + 12*lease
	}
}

// knowsLogFailed reports whether the node knows of its data log's failure. It ignores one after
// appendonly was turned off.
func (m *monitor) knowsLogFailed() bool { return m.d.node.DataLog().Failure() != "" }

func (m *monitor) decisionTimeout() time.Duration {
	return max(time.Duration(m.settings.NodeTimeout)*time.Millisecond, 2*m.options.Grace)
}

func (m *monitor) considersLive(id wire.NodeID) bool { return m.d.node.Health(id) != topology.Failed }

// canDecide reports whether the node has to expect that raft would commit its proposal: a majority
// of the voters looks alive to it, counting itself only if its node log works.
func (m *monitor) canDecide() bool {
	node := m.d.node
	return node.State().Labeled() && node.BootDurable() && node.State().HasQuorum(func(id wire.NodeID) bool {
		return m.considersLive(id) && (id != node.ID() || m.d.nodeLog.failure == nil)
	})
}

// couldHandOver reports whether the node is a serving primary that has just heard an ordinary
// in-sync replica, and is not between two attempts.
func (m *monitor) couldHandOver() bool {
	now := &m.now
	if now.epoch == 0 || !now.repl.Serves() {
		return false
	}
	if m.ran < m.handover.retryAt || m.awaitsScript() || m.reconfigured() || !m.canDecide() {
		return false
	}
	return slices.ContainsFunc(now.shard.InSync, func(id wire.NodeID) bool {
		p := m.peer(id, now.epoch)
		follows := p.last.Matched && p.last.Boot == facts.ListedBoot(&now.shard, id) && !p.diverged
		justHeard := m.d.host.Now()-p.heardAt < m.options.Lease/2
		return follows && !p.standing.unfit && justHeard && m.considersLive(id)
	})
}

// needsEveryMember reports whether min-in-sync keeps all in-sync members in the set. If one of them
// cannot store entries, a new primary could not even commit its first one.
func (m *monitor) needsEveryMember() bool {
	return len(m.now.shard.InSync) <= max(int(m.settings.MinInSync), m.options.Minimum)
}

// keepsLeaver reports whether the node is a primary that could propose to remove a replica that
// keeps asking for it, but has proposed nothing.
func (m *monitor) keepsLeaver() bool {
	now := &m.now
	if now.epoch == 0 || m.settings.MinInSync > 1 {
		return false
	}
	if m.primary.proposed || m.handover.stops || m.handsOver() || m.awaitsScript() {
		return false
	}
	return slices.ContainsFunc(now.shard.InSync, func(id wire.NodeID) bool {
		p := m.peer(id, now.epoch)
		return p.standing.last.Code >= tap.Stopping && p.standing.last.Boot >= p.last.Boot &&
			m.ran-p.standing.leftAt < m.options.Lease/4
	})
}

// checkStalledWrite checks that no write waits for a failing data log for longer than the node
// timeout. The log may be reopened meanwhile, so only a commit counts as progress.
func (m *monitor) checkStalledWrite() {
	a, node := &m.handover, m.d.node
	if !a.stalled && !m.knowsLogFailed() {
		return
	}
	waits := node.DataLog().Written() > 0 && !node.ScriptSuspended() &&
		slices.ContainsFunc(m.clients.connections, func(conn *tappedConnection) bool {
			return conn != nil && slices.ContainsFunc(conn.requests, func(r request) bool { return r.wrote })
		})
	switch committed := node.DataLog().Committed(); {
	case !waits || !a.stalled || committed != a.committed:
		a.stalled = waits && m.knowsLogFailed()
		a.stalledAt = m.ran
		a.committed = committed
	case m.ran-a.stalledAt > m.decisionTimeout()+m.options.Lease/2:
		m.fail("stalled write", "has kept a client waiting for its failed data log for %v", m.ran-a.stalledAt)
	}
}

// checkStop checks a node that stops after SHUTDOWN without NOW.
func (m *monitor) checkStop() {
	node, waited := m.d.node, m.d.host.Now()-m.handover.stopAt
	if waited >= time.Duration(m.settings.ShutdownTimeout)*time.Second || !m.canDecide() {
		return
	}
	others := func(id wire.NodeID) bool { return id != node.ID() && m.considersLive(id) }
	switch {
	case m.couldHandOver() && !(m.mayBeStalled() && m.needsEveryMember()):
		m.fail("planned stop", "stops as the primary, although a healthy replica is in sync")
	case m.couldLeaveInSyncSet():
		m.fail("planned stop", "stops while it is in the in-sync set, although its primary is alive")
	case waited < time.Second && node.Consensus().Role() == consensus.Leader && node.Consensus().Quorum(others):
		m.fail("planned stop", "stops as the raft leader, although the other voters have a majority")
	}
}

// checkCoverage checks that a node does not stop serving because of failovers that have just begun.
func (m *monitor) checkCoverage() {
	a, node, clock := &m.handover, m.d.node, m.d.host.Now()
	state, served := node.State(), a.served
	a.served = node.Serving()
	if a.served {
		if clock >= a.coveredAt+progressInterval &&
			!slices.ContainsFunc(state.Shards(), func(s topology.Shard) bool { return !m.considersLive(s.Primary) }) {
			a.coveredAt = clock
		}
		return
	}
	justCovered := served && a.coveredAt > 0 && clock < a.coveredAt+m.decisionTimeout()
	if !justCovered || node.Joining() || node.View().Outdated {
		return
	}
	if state.AssignedSlots() < slots.Count || !state.HasQuorum(m.considersLive) {
		return
	}
	if !slices.ContainsFunc(state.Shards(), func(s topology.Shard) bool { return !slices.ContainsFunc(s.InSync, m.considersLive) }) {
		m.fail("coverage", "refuses all commands, although every shard has a live in-sync member and a majority of the voters is alive")
	}
}

// couldLeaveInSyncSet reports whether the node is an in-sync replica that the set can spare, and
// whose primary is alive and would remove it on request.
func (m *monitor) couldLeaveInSyncSet() bool {
	now := &m.now
	inSyncReplica := now.repl != nil && now.term == 0 && slices.Contains(now.shard.InSync, m.d.node.ID())
	if !inSyncReplica || len(now.shard.InSync) <= int(m.settings.MinInSync) {
		return false
	}
	// A node may decide to stop and then propose a takeover in the same step. The proposal resets
	// its count of silent beats, so Hears is true although it has not heard its primary.
	hearsPrimary := now.repl.Hears() && !m.hit(marks.TakeoverProposed)
	return m.peer(now.shard.Primary, now.shard.Epoch).echoed > 0 && hearsPrimary && m.considersLive(now.shard.Primary)
}
