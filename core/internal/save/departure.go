package save

import (
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
)

// departure passes on the roles of a node that shuts down, so that no client notices:
//
//  1. A primary hands over, and then, like any replica, leaves the in-sync set.
//  2. A former primary stays while the other nodes and its clients learn of its successor.
//     Meanwhile a voter passes its vote on.
//  3. A raft leader transfers its leadership. That comes last, because raft accepts no proposal
//     during a transfer, and writes wait for the proposals of the first stage.
//
// The node skips a stage that cannot succeed, such as when the other nodes are stopping too.
type departure struct {
	// end is when shutdown-timeout has passed.
	end time.Duration
	// checkAt is when the stages are checked again, unless an event comes first.
	checkAt time.Duration
	// replicaEnd bounds the first stage while the node is a replica.
	replicaEnd time.Duration
	// lingerEnd and voteEnd bound the second stage, and transferEnd the third. They are 0 until
	// those begin.
	lingerEnd, voteEnd, transferEnd time.Duration
	// propagated is set once the live members know the successor.
	propagated bool
	// redirects is the number of redirects that the node had sent at redirectedAt.
	redirects    uint64
	redirectedAt time.Duration
}

const (
	// departureInterval is the longest time between two checks.
	departureInterval = 10 * time.Millisecond
	// redirectsQuiet is how long a former primary must have redirected no client. Client libraries
	// reload their slot map after MOVED, but some only every 200 ms.
	redirectsQuiet = 250 * time.Millisecond
	// stageTimeout bounds the lingering and the transfer of the leadership.
	stageTimeout = time.Second
	// replicaTimeout allows for a raft election and a commit. If that takes longer, the voters have
	// usually stopped too, which the failure detector needs much longer to find out.
	replicaTimeout = 4 * time.Second
	// voteTimeout allows for the four commits of a change of the voters.
	voteTimeout = 2 * time.Second
)

// beginDeparture returns the state of a departure that begins now, or nil if shutdown-timeout is 0.
func (s *Saver) beginDeparture() *departure {
	if s.settings.ShutdownTimeout == 0 {
		return nil
	}
	s.dirty.Cluster = true
	return &departure{end: s.at.Now + time.Duration(s.settings.ShutdownTimeout)*time.Second}
}

// departs takes the next step, and reports whether the node must wait.
func (s *Saver) departs(d *departure) bool {
	s.store.Failovers.SetLeaving(true)
	d.checkAt = min(s.at.Now+departureInterval, d.end)
	s.leavesAsPrimary = s.leavesAsPrimary || s.store.Status.Primary
	if s.at.Now >= d.end {
		s.at.Log(step.LogEvent{Event: step.ShutdownTimedOut})
		return false
	}
	if s.store.Status.Primary || d.replicaEnd == 0 {
		d.replicaEnd = s.at.Now + replicaTimeout
	}
	if s.at.Now < d.replicaEnd && s.store.Duties.StepAside() {
		return true
	}
	passesVote := s.passesVote(d)
	return s.lingers(d) || passesVote || s.transfersLeadership(d)
}

// passesVote reports whether the node must wait for raft to go on without its vote.
func (s *Saver) passesVote(d *departure) bool {
	if d.voteEnd == 0 {
		d.voteEnd = s.at.Now + voteTimeout
	}
	return s.at.Now < d.voteEnd && s.cluster.BootRegistered() && s.cluster.PassVote()
}

// HasHandedOver reports whether the node has ceased to be the primary during its shutdown.
func (s *Saver) HasHandedOver() bool { return s.leavesAsPrimary && s.store.Status.Replica() }

// lingers reports whether a former primary must stay to redirect clients. A client that still sent
// it a write after it had exited could not know whether that write was executed.
func (s *Saver) lingers(d *departure) bool {
	if !s.HasHandedOver() || !s.store.HasQuorum() {
		return false
	}
	if d.lingerEnd == 0 {
		s.marks.Hit(marks.StopHandedOver)
		d.lingerEnd = s.at.Now + stageTimeout
		d.redirectedAt = s.at.Now
		s.cluster.AfterPropagation(func() { d.propagated = true })
	}
	if d.redirects != s.counters.Redirects {
		d.redirects = s.counters.Redirects
		d.redirectedAt = s.at.Now
	}
	return s.at.Now < d.lingerEnd && (!d.propagated || s.at.Now < d.redirectedAt+redirectsQuiet)
}

// transfersLeadership reports whether the node must wait for another to lead the raft group.
func (s *Saver) transfersLeadership(d *departure) bool {
	if d.transferEnd > 0 && s.at.Now >= d.transferEnd {
		return false
	}
	waits := s.store.Duties.PassLeadership()
	if waits && d.transferEnd == 0 {
		s.marks.Hit(marks.LeadershipPassed)
		d.transferEnd = s.at.Now + stageTimeout
	}
	return waits
}
