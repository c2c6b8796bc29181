package availability

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// elections records raft's campaigns and leaders. The laws allow for the rounds that an election has
// really needed, because split votes can cause any number.
type elections struct {
	campaigns []campaign
	leaders   []leader
}

// A campaign is a time at which a node was asking for votes.
type campaign struct {
	at   time.Duration
	node int
}

type leader struct {
	since time.Duration
	term  uint64
}

func (e *elections) watch(n *facts.Node) {
	var next time.Duration
	n.StepEnds.Call(func() {
		switch now := n.Run.Now(); n.Consensus().Role() {
		case consensus.PreCandidate, consensus.Candidate:
			if now >= next {
				e.campaigns = append(e.campaigns, campaign{now, n.Index})
				next = now + n.Options.Consensus.ElectionTimeout/10
			}
		case consensus.Leader:
			if term := n.Consensus().Status().Term; term > e.termAt(now) {
				e.leaders = append(e.leaders, leader{now, term})
			}
		default:
			next = 0
		}
	})
}

// termAt returns the term of the newest leader at a time.
func (e *elections) termAt(at time.Duration) uint64 {
	for _, l := range slices.Backward(e.leaders) {
		if l.since <= at {
			return l.term
		}
	}
	return 0
}

// nextLeader returns when raft first had a new leader after a time, or sim.Never.
func (e *elections) nextLeader(after time.Duration) time.Duration {
	if at := slices.IndexFunc(e.leaders, func(l leader) bool { return l.since > after }); at >= 0 {
		return e.leaders[at].since
	}
	return sim.Never
}

// between describes the election that has lasted from one time to another, at most. It leaves out the
// campaigns that do not count.
func (e *elections) between(from, to time.Duration, counts func(campaign) bool) spec.Election {
	var campaigners []int
	var found spec.Election
	for _, l := range e.leaders {
		if from < l.since && l.since <= to {
			found.Took = l.since - from
		}
	}
	for _, c := range e.campaigns {
		if from <= c.at && c.at <= to && counts(c) && !slices.Contains(campaigners, c.node) {
			campaigners = append(campaigners, c.node)
		}
	}
	found.Rounds = max(len(campaigners), int(e.termAt(to)-e.termAt(from)))
	return found
}
