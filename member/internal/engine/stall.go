package engine

import (
	"fmt"
	"maps"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
)

// stalls tracks the members that gossip but cannot renew their leases, for example because TCP to
// them is blocked. The failure detector takes them for alive, yet nobody holds their slots. Such a
// member cannot commit anything either, so it sends the others notices in datagrams.
type stalls struct {
	// failing is set if no renewal has succeeded since failingSince, when one began.
	failing      bool
	failingSince time.Duration
	// stalled is set if that has lasted for the failure timeout, and the lease has ended.
	stalled bool
	// steadySince is since when the member's lease has not ended.
	steadySince time.Duration
	// others has the time of the last notice of each stalled member.
	others  map[topology.NodeID]time.Duration
	checkAt time.Duration
}

const (
	// stallKind is the kind of a notice, whose payload is empty. A member with Replicas sends none.
	stallKind = wire.KindReplication
	// noticeTime is how long a notice counts. A stalled member sends one in each balanceInterval.
	noticeTime = 4 * balanceInterval
)

func (s *stalls) onRenewalBegun(now time.Duration) {
	if !s.failing {
		s.failing, s.failingSince = true, now
	}
}

// onRenewed is called when a renewal has succeeded. lastEnd is the end of the lease before it.
func (s *stalls) onRenewed(now, lastEnd time.Duration) {
	if s.failing = false; lastEnd <= now {
		s.steadySince = now
	}
}

func (l *local) failureTimeout() time.Duration {
	return time.Duration(l.settings.NodeTimeout) * time.Millisecond
}

func (p *Process) stallDeadline() time.Duration {
	if p.leasing.current == nil {
		return sim.Never
	}
	return p.stalls.checkAt
}

// checkStalls sends this member's notices, and lets those of the others expire.
func (p *Process) checkStalls() {
	s, now := &p.stalls, p.at.Now
	if now < p.stallDeadline() {
		return
	}
	s.checkAt = now + balanceInterval
	count := len(s.others)
	maps.DeleteFunc(s.others, func(_ topology.NodeID, at time.Duration) bool { return now >= at+noticeTime })
	stalled := s.failing && now >= s.failingSince+p.failureTimeout() && now >= p.leasing.current.end
	p.healthChanged = p.healthChanged || stalled != s.stalled || len(s.others) != count
	if stalled && !s.stalled {
		p.logger.Warn("the member cannot renew its lease, and holds no slot", "cause", p.leaseObstacle())
	} else if s.stalled && !stalled {
		p.logger.Info("the member has a lease again")
	}
	if s.stalled = stalled; !stalled {
		return
	}
	for _, id := range p.node.MemberIDs() {
		if id != p.node.ID() {
			p.at.Effects = p.node.PrepareDatagrams(p.at.Effects, id, stallKind, nil)
		}
	}
}

func (p *Process) onStallNotice(from topology.NodeID) {
	s := &p.stalls
	if p.leasing.current == nil {
		return
	}
	if _, known := s.others[from]; !known {
		p.healthChanged = true
		p.logger.Warn("another member cannot renew its lease", "node", from.String())
	}
	if s.others == nil {
		s.others = map[topology.NodeID]time.Duration{}
	}
	s.others[from] = p.at.Now
}

// health is the failure detector's opinion, except that a stalled member is suspected.
func (p *Process) health(id topology.NodeID) topology.Health {
	_, stalled := p.stalls.others[id]
	if health := p.node.Health(id); health != topology.Alive || !stalled && (id != p.node.ID() || !p.stalls.stalled) {
		return health
	}
	return topology.Suspected
}

// isDown reports whether another member should lose its slots, because it has failed or is stalled.
//
// Without a majority all members stall, and the first to recover must not take the others' slots. So
// a notice counts only if this member had long been renewing its own lease when it arrived.
func (p *Process) isDown(id topology.NodeID) bool {
	noticedAt, stalled := p.stalls.others[id]
	onlyThere := stalled && p.at.Now < p.leasing.current.end && noticedAt >= p.stalls.steadySince+p.failureTimeout()
	return onlyThere || p.node.Health(id) == topology.Failed
}

// leaseObstacle names the likely cause if renewals fail.
func (l *local) leaseObstacle() string {
	voters := len(l.node.State().Voters())
	switch {
	case !l.seesMajority():
		return fmt.Sprintf("only %d of %d voters are alive, and a renewal needs a majority", l.liveVoters(), voters)
	case len(l.node.State().Nodes()) > 1 && l.at.Now >= l.datagramAt+l.failureTimeout():
		return "no datagram arrives, so UDP may be blocked"
	case l.node.Consensus().Leader().IsZero():
		return "the voters have no leader"
	}
	return "the voters have not committed the renewal: their disks may be slow, or TCP between the members blocked"
}
