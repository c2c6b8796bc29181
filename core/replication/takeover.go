package replication

import (
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
)

// takeover is why a replica's proposal to become the primary is pending. While one is, the replica
// takes only commit points from the old primary. (R6) It follows that primary again if the proposal
// fails, or another revision supersedes it.
type takeover uint8

const (
	noTakeover           takeover = iota
	takeoverAutomatic             // the primary is silent, or has yielded
	takeoverForced                // CLUSTER FAILOVER FORCE
	takeoverUnclean               // CLUSTER FAILOVER TAKEOVER
	takeoverOffered               // the primary cannot write, and has no in-sync replica (offer.go)
	takeoverAfterRestart          // the shard has restarted without its primary (give_up.go)
)

// yield is whether the primary has given up its role and its lease, as far as a replica knows.
type yield uint8

const (
	notYielded yield = iota
	yieldedIntact
	yieldedShortLog // it has restarted, and may have lost entries
)

// replacesFailedPrimary reports whether the node takes over after the grace period.
func (m *Machine) replacesFailedPrimary() bool { return !m.settings.Passive || m.observed.Replacing }

// proposes reports whether the node's proposal to take over is pending.
func (r *replica) proposes() bool { return r.takeover != noTakeover }

// proposeTakeover proposes a boot of this node as the primary of an in-sync set, and reports whether it
// could. It calls failed, unless that is nil, if the proposal does not commit.
func (m *Machine) proposeTakeover(why takeover, self topology.InSyncReplica, inSync []topology.InSyncReplica, failed func()) bool {
	r := &m.replica
	r.takeover = why
	proposed := m.propose(self, inSync, why == takeoverUnclean || why == takeoverOffered, func(committed bool) {
		r.takeover = noTakeover
		if !committed && failed != nil {
			failed()
		}
	})
	if !proposed {
		r.takeover = noTakeover
	}
	return proposed
}

// proposeAlone proposes a replica as the primary and the whole in-sync set, and reports whether it
// could.
func (m *Machine) proposeAlone(why takeover) bool {
	return m.proposeTakeover(why, m.self(), []topology.InSyncReplica{m.self()}, nil)
}

// handleYield processes a primary's offer to step down. The primary has given up the lease that
// this node's answers granted, so there is usually no grace period to wait for.
func (m *Machine) handleYield(boot uint64, message *message) {
	r := &m.replica
	serving, _ := m.shard.InSyncReplica(m.shard.Primary)
	if boot < serving.Boot || (boot == serving.Boot && message.stamp < r.stamp) {
		return // stale: this node has answered a later beacon
	}
	if m.revert("the primary has restarted, and may have lost writes") {
		return // an answer would let it choose a shorter log
	}
	if !m.complete() {
		r.oweAck() // the primary compares the logs of all members
		if !m.inSync() {
			m.estimateLoss() // this one may be the longest
		}
		return
	}
	// R6: a primary that restarted before it committed anything may not have waited for the lease
	// of its predecessor to end.
	if boot == serving.Boot || m.commitPosition().Epoch == m.shard.Epoch {
		m.promised = longAgo
	}
	r.yield = yieldedIntact
	if message.since > serving.Boot {
		m.Marks.Hit(marks.RestartYielded)
		r.yield = yieldedShortLog
	}
	r.beatAt = m.now
}

// takeOver proposes this node as the primary. The old primary stays in the set if it yielded with
// its log intact, or if too few members would remain. Commits then wait for it as for any in-sync
// replica. (R2, R6)
func (m *Machine) takeOver(why takeover) {
	if !m.complete() {
		m.panicf("a replica that may lack acknowledged writes takes over")
	}
	r := &m.replica
	var rest []topology.InSyncReplica
	all := m.inSyncSet()
	for i := range all {
		if all[i].Node == m.start.Self {
			all[i] = m.self()
		}
		if all[i].Node != m.shard.Primary {
			rest = append(rest, all[i])
		}
	}
	if r.yield == yieldedShortLog || (r.yield == notYielded && len(rest) >= m.options.Minimum) {
		all = rest
	}
	m.Marks.HitIf(why == takeoverAutomatic, marks.TakeoverProposed)
	r.abandoned = r.abandoned || r.quiet > beats
	r.quiet = 0
	m.estimateLoss()
	m.proposeTakeover(why, m.self(), all, func() {
		m.Marks.Hit(marks.TakeoverFailed)
		// Retry soon, but leave a whole beat to hear the primary.
		r.quiet = m.options.quietBeats() + m.delayBeats() - 2
	})
}
