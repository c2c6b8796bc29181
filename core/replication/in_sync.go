package replication

import (
	"slices"

	"github.com/ember-cluster/ember/core/replication/internal/health"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
)

// reviewInSync proposes a new in-sync set if one is needed. It runs at each beat.
func (m *Machine) reviewInSync() {
	p := m.primary
	givesUpRole := p.hasYielded() || p.offers()
	if p.proposing || givesUpRole || (len(p.others) == 0 && p.entitled()) {
		return
	}
	if !m.ownsEpoch() {
		m.choosePrimary()
		return
	}
	next, joining := m.wanted()
	switch {
	case slices.ContainsFunc(p.others, m.doubtsRemoval):
	case m.allSilent() && !p.quorumSeen:
		m.checkQuorum()
	// Proposing the same set fences off earlier proposals whose outcome is unknown.
	case !slices.Equal(next, m.inSyncSet()) || len(p.adding) > 0:
		p.quorumSeen = false
		p.keepsReviewing = false
		m.proposeInSync(next, joining)
	}
}

// checkQuorum proposes the unchanged set to test whether the primary still receives raft's commits.
// A primary that can send but not receive must not remove its replicas: the removal would commit,
// and no member could take over.
func (m *Machine) checkQuorum() {
	m.Marks.Hit(marks.QuorumChecked)
	p := m.primary
	p.proposing = m.propose(m.self(), m.inSyncSet(), false, func(bool) { p.proposing = false })
}

// renewed returns the current set with this node's entry updated to this boot.
func (m *Machine) renewed() []topology.InSyncReplica {
	next := m.inSyncSet()
	for i := range next {
		if next[i].Node == m.start.Self {
			next[i] = m.self()
		}
	}
	return next
}

// wanted returns the desired in-sync set: the members that keep up, plus those that have caught up,
// which it also returns as joining.
func (m *Machine) wanted() (next, joining []topology.InSyncReplica) {
	next = []topology.InSyncReplica{m.self()}
	var slow, out []topology.InSyncReplica
	for _, f := range m.primary.others {
		listed, ok := m.shard.InSyncReplica(f.id)
		switch {
		case !ok:
			if m.canJoin(f) && len(joining)+len(m.shard.InSync) < topology.MaxInSync {
				listed = topology.InSyncReplica{Node: f.id, Boot: f.boot}
				joining = append(joining, listed)
				next = append(next, listed)
			}
		// R8: it lacks entries that it should have, so it leaves the set however few remain.
		case f.lacksEntries() || (f.boot > 0 && listed.Boot < f.since):
		default:
			switch m.caseOf(f).Verdict() {
			case health.Keep:
				next = append(next, f.renew(listed))
			case health.Slow:
				slow = append(slow, f.renew(listed))
			case health.Out:
				out = append(out, f.renew(listed))
			}
		}
	}
	missing := max(m.fewestMembers()-len(next), 0)
	next = append(next, slow[:min(missing, len(slow))]...) // slow writes are better than none
	if len(next) < m.options.Minimum {
		// R2: without them too few would remain to commit anything. Removing them gains nothing,
		// and in the set they stay eligible to take over.
		next = append(next, out...)
	}
	slices.SortFunc(next, func(a, b topology.InSyncReplica) int { return a.Node.Compare(b.Node) })
	return next, joining
}

func (m *Machine) lags(f *follower) bool { return f.matched && m.log.lag(f.match) > m.options.Lag }

// hasSubstitute reports whether the shard would survive its primary as well without a replica.
func (m *Machine) hasSubstitute(f *follower) bool {
	return slices.ContainsFunc(m.primary.others, func(other *follower) bool { return m.substitutes(other, f) })
}

// hasPromptSubstitute reports whether a replica has a substitute for which no write has waited within the
// window, or far less than for the replica. A fault of the primary usually delays both alike, so that clears
// the primary as a verdict would. If it does so by chance, the primary still does not go on alone.
func (m *Machine) hasPromptSubstitute(f *follower) bool {
	return slices.ContainsFunc(m.primary.others, func(other *follower) bool {
		isPrompt := other.health.IsPrompt() || f.health.IsSlowBeside(&other.health.Window)
		return isPrompt && m.substitutes(other, f)
	})
}

// substitutes reports whether another replica could replace f, and stays in sync.
func (m *Machine) substitutes(other, f *follower) bool {
	keepsUp := other.health.Missed() <= 1 && !other.health.Stalls() && !m.lags(other)
	stays := keepsUp && !other.heard.leaves() && !other.lacksEntries() && !m.isFailing(other)
	return stays && m.couldReplace(other, f)
}

// couldReplace reports whether another replica is in sync, and could take over wherever f could.
func (m *Machine) couldReplace(other, f *follower) bool {
	return other != f && m.isIntact(other) && m.isPlacedAsWell(other, f)
}

// isPlacedAsWell reports whether the rank and the machine of another replica let it take over wherever
// f could.
func (m *Machine) isPlacedAsWell(other, f *follower) bool {
	takesOver := other.heard.rank != unranked || f.heard.rank == unranked
	return takesOver && (!m.sharesMachine(other) || m.sharesMachine(f))
}

// sharesMachine reports whether a replica has the address of this node.
func (m *Machine) sharesMachine(f *follower) bool {
	own, _ := m.config.Node(m.start.Self)
	other, _ := m.config.Node(f.id)
	return own.Host == other.Host
}

// doubtsRemoval reports whether the primary would remove a replica for a wait that may be its own
// fault. (R5)
func (m *Machine) doubtsRemoval(f *follower) bool {
	_, inSync := m.shard.InSyncReplica(f.id)
	if !inSync || !m.ownsEpoch() || !f.health.IsUnreachable() {
		return false
	}
	if m.hasPromptSubstitute(f) || m.dispute().Blames(f.id, f.health.Wait()) {
		return false
	}
	next, _ := m.wanted()
	return !slices.ContainsFunc(next, func(listed topology.InSyncReplica) bool { return listed.Node == f.id })
}

// doubtsLastRemoval is doubtsRemoval for any replica that has no substitute.
func (m *Machine) doubtsLastRemoval() bool {
	return slices.ContainsFunc(m.primary.others, func(f *follower) bool { return m.doubtsRemoval(f) && !m.hasSubstitute(f) })
}

// renew returns the entry of a member that has lost nothing, for the boot that answers now. (R8)
func (f *follower) renew(listed topology.InSyncReplica) topology.InSyncReplica {
	if f.matched && !f.silent() {
		listed.Boot = max(listed.Boot, f.boot)
	}
	return listed
}

// proposeInSync proposes a set. Joining members count from now on, because the proposal may commit
// at any moment. Leaving members count until it is applied. (R2)
func (m *Machine) proposeInSync(next, joining []topology.InSyncReplica) {
	if m.primary.proposing {
		m.panicf("an in-sync set is proposed while another is pending")
	}
	m.Marks.HitIf(len(joining) > 0, marks.InSyncJoinProposed)
	m.Marks.HitIf(len(next)-len(joining) < len(m.shard.InSync), marks.InSyncRemovalProposed)
	p := m.primary
	before := p.adding
	for _, listed := range joining {
		p.add(listed)
	}
	p.proposing = true
	if !m.propose(m.self(), next, false, func(bool) { p.proposing = false }) {
		p.proposing = false
		p.adding = before
	}
}

// add makes a member count until the next revision, in place of an earlier boot of it.
func (p *primaryState) add(listed topology.InSyncReplica) {
	isEarlier := func(c topology.InSyncReplica) bool { return c.Node == listed.Node }
	p.adding = append(slices.DeleteFunc(slices.Clone(p.adding), isEarlier), listed)
}
