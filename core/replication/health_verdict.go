package replication

import (
	"slices"

	"github.com/ember-cluster/ember/core/replication/internal/health"
	"github.com/ember-cluster/ember/core/wire"
)

// This file applies the verdicts of package health to a whole shard. It only answers questions.

// onProbation reports whether a replica must stay out of the in-sync set although it keeps up. It
// need not if the shard refuses writes without it, or if the primary wants a successor.
func (m *Machine) onProbation(f *follower) bool {
	needed := m.workingMembers() < m.fewestMembers() || m.observed.Fitness >= Stopping
	isSound := func(f *follower) bool { return !f.health.IsSlow() && !m.keepsFailing(f.id) }
	if isSound(f) || needed {
		return false
	}
	isBetter := func(other *follower) bool { return isSound(other) && !other.dropsOut() && m.couldReplace(other, f) }
	return f.health.IsOnProbation() || m.caseOf(f).LeavesEarly() || (!m.settings.Async && slices.ContainsFunc(m.primary.others, isBetter))
}

// dropsOut reports whether a replica has stalled, or has asked to leave the in-sync set.
func (f *follower) dropsOut() bool { return f.health.Stalls() || f.heard.leaves() }

// workingMembers counts the in-sync members that have not dropped out. The others stay in a set that would
// be too small without them. (R2)
func (m *Machine) workingMembers() int {
	working := len(m.shard.InSync)
	for _, f := range m.primary.others {
		if _, inSync := m.shard.InSyncReplica(f.id); inSync && f.dropsOut() {
			working--
		}
	}
	return working
}

// missesNeededReplicas reports whether this primary has too few working members to commit anything, while a
// successor would have enough. The successor is an in-sync replica that this primary cannot reach. The primary
// cannot remove that replica, so it does not wait for the voters' verdict on it.
//
// A member counts for the successor if this primary cannot reach it. If the voters find this primary at fault,
// a reachable one counts too, because beacons may arrive while the entries that it needs to catch up do not.
// Once that fault has lasted a window, so does one that is far behind, which can catch up only from a successor.
func (m *Machine) missesNeededReplicas() bool {
	if !m.ownsEpoch() || m.workingMembers() >= m.options.Minimum {
		return false
	}
	successor := slices.IndexFunc(m.primary.others, func(f *follower) bool {
		_, inSync := m.shard.InSyncReplica(f.id)
		return inSync && f.heard.rank != unranked && f.health.IsUnreachable() && m.wouldServeSuccessor(f)
	})
	if successor < 0 {
		return false
	}
	isAtFault := m.dispute().Prefers(m.primary.others[successor].id)
	faultLasts := isAtFault && m.primary.others[successor].health.Wait() >= health.WindowBeats
	gained := 0
	for _, f := range m.primary.others {
		servesSoon := m.wouldServeSuccessor(f) && (f.health.IsUnreachable() || isAtFault)
		if servesSoon || (faultLasts && m.couldCatchUp(f)) {
			gained++
		}
	}
	return gained >= m.options.Minimum
}

// wouldServeSuccessor reports whether a member would soon acknowledge the writes of another primary. One that
// answers no call of the hearing is probably down or cut off. One that is out of sync must also be nearly
// current, in the boot that answers, because a node answers calls while it loads its data.
//
// A wrong guess is costly. This primary may have entries that its successor lacks, and then needs a full sync
// before the shard has enough members again, although its own fault may have ended long before.
func (m *Machine) wouldServeSuccessor(f *follower) bool {
	if _, inSync := m.shard.InSyncReplica(f.id); inSync {
		return m.hearing.Silence(m.now, f.id) == 0
	}
	isCurrent := f.phase == followerStreaming && !m.lags(f)
	return isCurrent && m.couldCatchUp(f)
}

// couldCatchUp reports whether a member answers calls in the boot that has followed this primary, and wants to be in sync.
func (m *Machine) couldCatchUp(f *follower) bool {
	return f.boot > 0 && m.hearing.Boot(f.id) == f.boot && !f.heard.leaves()
}

// canSpareMember reports whether the shard would accept writes, and have a replica, with one member less.
// A replica that answers but is left out as failing counts too. Its failures may be this primary's fault,
// and a successor would admit it.
func (m *Machine) canSpareMember() bool {
	members := len(m.shard.InSync)
	for _, f := range m.primary.others {
		_, inSync := m.shard.InSyncReplica(f.id)
		if !inSync && m.isFailing(f) && f.hasSameHistory() && !f.dropsOut() {
			members++
		}
	}
	return members > max(m.fewestMembers(), 2)
}

// ownDiskSlowsShard reports whether this node is a primary for whose disk writes wait, and would not if it
// handed over to a replica and left the in-sync set. As the last replica it could not leave.
func (m *Machine) ownDiskSlowsShard() bool {
	p := m.primary
	if p == nil || !p.health.IsSlow() || !m.canSpareMember() {
		return false
	}
	return slices.ContainsFunc(p.others, func(f *follower) bool {
		return m.canSucceed(f) && p.health.IsDiskAtFault(m.clock(), &f.health.Member)
	})
}

// isBlamed reports whether writes wait, and the voters find this primary at fault.
func (m *Machine) isBlamed() bool {
	p := m.primary
	if m.settings.Async || m.now < m.trustedUntil || !m.canSpareMember() {
		return false
	}
	return slices.ContainsFunc(p.others, func(f *follower) bool {
		writesWait := p.health.IsStarvedNow() || f.health.IsSlowNow()
		return writesWait && m.canSucceed(f) && m.dispute().Prefers(f.id)
	})
}

// waitForPrimary returns for how many beats a replica has waited. It gives the primary the same head start
// as the grace period does. (R5)
func (m *Machine) waitForPrimary() int { return m.replica.unheard - (m.options.quietBeats() - beats) }

// AnswersProbes reports whether the node could do its part in a write, as far as it knows.
func (m *Machine) AnswersProbes() bool {
	if m.shard.ID.IsZero() || m.reverts() {
		return false
	}
	return m.primary == nil || (m.ownsEpoch() && !m.primary.givesWay())
}

// IgnoresCalls reports whether this node must not answer a member's calls, because it is a primary
// that wants to be replaced.
func (m *Machine) IgnoresCalls(from wire.NodeID) bool {
	p := m.primary
	return p != nil && p.follower(from) != nil && p.givesWay()
}

func (p *primaryState) givesWay() bool { return p.hasYielded() || p.health.AdmitsFault() }
