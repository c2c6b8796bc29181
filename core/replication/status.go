package replication

import (
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Status is a snapshot of the machine for reports, checks and rare decisions. What a node asks for
// each command or step has a method of its own, which costs less.
type Status struct {
	// Since is the earliest boot since which the node's log has lost no acknowledged entry.
	Since uint64
	// BootReused is set if the node runs on an older copy of its directory. The machine then follows
	// no configuration, because it could write different entries at positions that other members
	// already hold. The node must restart with a boot number that it has never used.
	BootReused bool
	// CommittedAt is the commit point as a position. Its epoch is 0 if the entry was not replicated.
	CommittedAt Position
	// Minimum is how many members must have a write now.
	Minimum int
	// AwaitsProposal is set while the machine waits for the outcome of a proposal.
	AwaitsProposal bool
	// Takeovers counts how often the node has taken over without being in sync, and LastLoss is the
	// estimated loss of the last time.
	Takeovers uint64
	LastLoss  Loss

	// Origin is the position at which the node became the primary of the current epoch. It is zero
	// if that is unknown or the node is a replica.
	Origin Position
	// Confirmed is a time up to which no other member than this primary has served.
	Confirmed time.Duration
	// AwaitedMember is a member that a restarted primary must hear, or that must sync its log, before
	// the shard can serve. It is zero if there is none.
	AwaitedMember wire.NodeID

	// KnownEnd is how far the shard's log is known to reach, by a replica's own log and by the commit
	// point that its primary last announced.
	KnownEnd uint64
	// Silence is how long a replica has not heard its primary, or since it started.
	Silence time.Duration
	// Resumes is set if a replica has only just heard its primary again, after a silence for which
	// the primary may have removed it from the in-sync set. The messages that a partition has delayed
	// arrive together and before that news, so it stays set until one arrives a beat later.
	Resumes bool
	// Redundant is set on a replica whose data are incomplete, or whose primary has them all and was
	// alive a moment ago.
	Redundant bool
}

// IntactSince reports whether this boot still has everything that the node acknowledged in the boot
// with which it is listed as in sync. (R8)
func (s Status) IntactSince(listed topology.InSyncReplica) bool { return listed.Boot >= s.Since }

// Status returns the machine's status. It does not allocate.
func (m *Machine) Status() Status {
	s := Status{
		Since:          m.start.Since,
		BootReused:     m.boot == bootReused,
		CommittedAt:    m.commitPosition(),
		Minimum:        m.options.Minimum,
		AwaitsProposal: m.replica.proposes() && m.boot != bootReused,
		Takeovers:      m.takeovers,
		LastLoss:       m.lastLoss,
		Confirmed:      m.confirmed(),
		KnownEnd:       max(m.announced, m.log.last().Number),
		Silence:        m.silence(),
		Resumes:        m.announcedAt < m.replica.resumedUntil,
		Redundant:      m.isRedundant(),
	}
	if p := m.primary; p != nil {
		s.AwaitsProposal = p.proposing
		s.Origin = p.origin
	}
	if id, waits := m.awaitedMember(); waits {
		s.AwaitedMember = id
	}
	return s
}

// Member is the primary's view of a member of its shard.
type Member struct {
	Node wire.NodeID
	// WaitPercent is the share of the last ten leases that the member took to store writes for which
	// the primary had to wait, or would have. Slow is set if that is too much.
	WaitPercent int
	Slow        bool
	// Answers is set for a replica that currently answers. The primary itself has none of the fields
	// from here on.
	Answers bool
	// Has is the match index: the last mutation that the member is known to have. Unless Follows is
	// set, it is only the position after which the primary sends entries.
	Has uint64
	// Follows is set if the member's log has matched and it is not in a full sync.
	Follows bool
	// Throttles is set while the primary slows its writes until the member has caught up.
	Throttles bool
	// Silence is the time since the primary sent the latest message that the member answered.
	Silence time.Duration
}

// Members returns the members of a primary's shard, beginning with the primary. It returns nil on a
// replica.
func (m *Machine) Members() []Member {
	p := m.primary
	if p == nil {
		return nil
	}
	members := make([]Member, 0, 1+len(p.others))
	percent, slow := p.health.Waits()
	members = append(members, Member{Node: m.start.Self, WaitPercent: percent, Slow: slow})
	for _, f := range p.others {
		percent, slow := f.health.Waits()
		// confirmed is longAgo before the first answer, and a stamp may be ahead of the clock.
		heardAt := min(max(f.confirmed, m.start.Now), m.now)
		members = append(members, Member{
			Node: f.id, WaitPercent: percent, Slow: slow, Answers: f.boot > 0 && !f.silent(),
			Has: f.match, Follows: f.hasSameHistory(), Throttles: f.throttle.IsOn(), Silence: m.now - heardAt,
		})
	}
	return members
}
