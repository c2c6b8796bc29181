package replication

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/internal/hearing"
	"github.com/ember-cluster/ember/core/wire"
)

// When a member waits for a peer, either may be the sick one, so neither decides. The member calls the
// voters, which time both (package hearing), and it acts only if a majority finds the peer at fault by
// the rule of health.go.
//
// If only the path between the two fails, the voters find both prompt. A share of the wait therefore
// counts as the peer's delay. The primary begins to count first, and so usually stays. After a whole window the
// member needs no verdict, because a healthy peer would have had one first.
//
// A lossy card can stop one stream by chance, so the member waits almost three leases for such a verdict.
// One lease is enough if the peer answers nothing at all, while the voters answer dozens of calls promptly.

// unwitnessedShare divides a wait that the voters have not seen. The wait must thus be sixteen times
// the member's slowest round trip to them.
const unwitnessedShare = 8

// HearingBegan returns the time that names the hearing to which a call of Start.Call belongs.
func (m *Machine) HearingBegan() time.Duration { return m.hearing.Began() }

// ReceiveReport records a boot's answer to Start.Call. The report is encoded by package hearing, and is
// nil if the node runs release 0.5.0. It reports whether the voters find that this primary's streams
// fail although its datagrams arrive. The error is a *wire.Error.
func (m *Machine) ReceiveReport(now time.Duration, from wire.NodeID, boot uint64, stamp time.Duration, report []byte) (bool, error) {
	delays, err := hearing.DecodeReport(report)
	if err != nil {
		return false, err
	}
	m.hearing.Answered(now, from, boot, stamp, delays)
	m.hearing.CallAgain(now, from, m.start.Call)
	return m.primary != nil && slices.ContainsFunc(m.primary.others, m.ownStreamsFail), nil
}

// ownStreamsFail reports whether a replica stalls by this primary's fault, although no call was lost.
func (m *Machine) ownStreamsFail(f *follower) bool {
	return f.unreachable() && m.votersPrefer(f.id) && m.config.HasQuorum(func(voter wire.NodeID) bool {
		found, ok := m.finding(voter, f.id)
		return ok && found.Calls < m.options.beat()
	})
}

func (m *Machine) holdsHearings() bool {
	return m.start.Call != nil && m.format >= hearingFormat
}

// callVoters sends the calls of one beat. The members get them too, in case a voter runs 0.5.0.
func (m *Machine) callVoters() {
	if m.holdsHearings() {
		isSelf := func(id wire.NodeID) bool { return id == m.start.Self }
		nodes := slices.DeleteFunc(slices.Concat(m.shard.InSync, m.config.Voters()), isSelf)
		m.hearing.Call(m.now, m.options.beat(), nodes, m.start.Call)
	}
}

// hearPrimaryOut holds a replica's hearing while it gets no beacon. It runs at each beat.
func (m *Machine) hearPrimaryOut() {
	// The beats of two nodes are not aligned.
	if m.replica.unheard > 2 && m.waitForPrimary() < windowBeats && m.complete() {
		m.callVoters()
	} else {
		m.hearing.Close()
	}
}

// waitForPrimary gives the primary the same head start as the grace period does. (R5)
func (m *Machine) waitForPrimary() int { return m.replica.unheard - (m.options.quietBeats() - beats) }

// hearReplicasOut holds a primary's hearing while it waits for an in-sync replica, or the shard could
// go on without a member that is slow. It runs at each beat.
func (m *Machine) hearReplicasOut() {
	waits, slow := false, m.primary.pauses.slow
	for _, f := range m.primary.others {
		if _, inSync := m.shard.InSyncReplica(f.id); inSync {
			waits = waits || (f.wait() > 1 && f.wait() < windowBeats)
			slow = slow || f.health.slow
		}
	}
	couldGoOn := slow && m.canSpareMember() && !m.async
	isOpen := m.ownsEpoch() && (waits || couldGoOn)
	isOutdated := !waits && m.now >= m.hearing.Began()+windowBeats*m.options.beat()
	if !isOpen || isOutdated {
		m.hearing.Close()
	}
	if isOpen {
		m.callVoters()
	}
}

// votersBlame reports whether a peer for which this node has waited that many beats is at fault.
func (m *Machine) votersBlame(peer wire.NodeID, wait int) bool {
	if !m.holdsHearings() || wait >= windowBeats {
		return true
	}
	unwitnessed := time.Duration(wait) * m.options.beat() / unwitnessedShare
	isSilent := m.isLate(m.hearing.Silence(m.now, peer))
	return m.config.HasQuorum(func(voter wire.NodeID) bool {
		found, ok := m.finding(voter, peer)
		own := max(found.Own, found.Calls)
		isCutOff := isSilent && unwitnessed > faultRatio*own
		blames := isCutOff || m.isAtFault(max(found.Peer, unwitnessed), own)
		return voter == m.start.Self || (ok && blames)
	})
}

// votersPrefer reports whether this node is at fault, compared with a peer.
func (m *Machine) votersPrefer(peer wire.NodeID) bool {
	return len(m.config.Voters()) > 1 && m.config.HasQuorum(func(voter wire.NodeID) bool {
		found, ok := m.finding(voter, peer)
		return voter == peer || (ok && m.isAtFault(found.Own, found.Peer))
	})
}

func (m *Machine) finding(voter, peer wire.NodeID) (hearing.Finding, bool) {
	listed, _ := m.shard.InSyncReplica(peer)
	return m.hearing.Finding(m.now, voter, m.start.Self, peer, listed.Boot)
}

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

func (p *primaryState) givesWay() bool { return p.hasYielded() || p.aside.admitsFault() }
