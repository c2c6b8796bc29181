package membership

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// voting is the state with which the raft leader chooses the voters. The leader proposes a choice
// only after it has been stable for a while. Many nodes that join at once thus cause one change,
// and a voter that was removed in order to be forgotten is not put back in the meantime.
type voting struct {
	// choice is the result of the last review.
	choice []wire.NodeID
	// chosenAt is when choice last changed.
	chosenAt time.Duration
	// reviewAt is the time of the next review. While the voters are fine, it is when one of them
	// could first count as silent. A new configuration or a change of health brings it forward.
	reviewAt time.Duration
	// chosenFor is the voters' epoch for which choice was made.
	chosenFor uint64
	// proposing is set while a change of the voters is pending.
	proposing bool
	// silent lists live nodes that stopped answering in raft while they were voters. Nothing shows
	// when they could vote again, so for a while they are chosen only as a last resort.
	silent []silentVoter
}

// silentVoter is an entry of voting.silent with its expiry time.
type silentVoter struct {
	node  wire.NodeID
	until time.Duration
}

const (
	// voterReviewInterval is the time between two reviews.
	voterReviewInterval = time.Second
	// voterSettleTime is how long a choice must be stable before it is proposed.
	voterSettleTime = 2 * time.Second
	// soleVoterSettleTime replaces it while there is only one voter, as in a new cluster, because
	// the cluster cannot survive that voter's loss.
	soleVoterSettleTime = 500 * time.Millisecond
	// silencePenalty is how long a node stays in voting.silent, in multiples of VoterReplacement.
	// It is long enough to try all other candidates.
	silencePenalty = 20
)

// chooseVoters makes the leader propose new voters if there is a better choice.
func (n *Node) chooseVoters() {
	if n.raft.machine.Role() != consensus.Leader || n.at.Now < n.voting.reviewAt || n.gossip == nil || n.Joining() {
		return
	}
	n.voting.reviewAt = n.at.Now + voterReviewInterval
	n.voting.recordSilent(n.at.Now, &n.options, n.view(), &n.raft)
	choice := topology.ChooseVoters(n.state, n.fitness)
	if !slices.Equal(choice, n.voting.choice) || n.voting.chosenFor != n.state.VotersEpoch() {
		n.voting.choice, n.voting.chosenAt, n.voting.chosenFor = choice, n.at.Now, n.state.VotersEpoch()
	}
	settled := slices.Equal(choice, n.state.Voters())
	if settled && !slices.ContainsFunc(choice, func(id wire.NodeID) bool { return n.fitness(id) != topology.Fit }) {
		// or earlier, if something changes
		n.voting.reviewAt = n.raft.silenceDeadline(n.self, choice)
	}
	settleTime := voterSettleTime
	if len(n.state.Voters()) == 1 {
		settleTime = soleVoterSettleTime
	}
	if settled || n.voting.proposing {
		return
	}
	if due := n.voting.chosenAt + settleTime; n.at.Now < due {
		n.voting.reviewAt = min(n.voting.reviewAt, due)
		return
	}
	n.options.Marks.Hit(marks.VotersReplaced)
	change := topology.SetVoters{Epoch: n.state.VotersEpoch(), Voters: choice}
	n.voting.proposing = n.Propose(change, func(topology.Result, error) { n.voting.proposing = false }) == nil
}

// fitness rates a node as a voter, by its health over time and by whether it answers in raft. The
// second matters because a node whose log has failed stays alive but cannot vote.
func (n *Node) fitness(id wire.NodeID) topology.Fitness {
	if n.Health(id) == topology.Alive {
		if n.raft.isSilent(id) {
			return topology.Unfit
		}
		if !slices.Contains(n.state.Voters(), id) && slices.ContainsFunc(n.voting.silent, func(s silentVoter) bool { return s.node == id }) {
			return topology.Doubtful
		}
		return topology.Fit
	}
	if n.state.Policy().Members > 0 {
		if _, replaced := n.state.Successor(id, n.Health); replaced {
			return topology.Replaced
		}
	}
	if n.gossip.HealthSince(id)+n.options.VoterReplacement <= n.at.Now {
		return topology.Unfit
	}
	return topology.Doubtful
}

// isSilent reports whether a raft member has not answered this leader for VoterReplacement.
func (g *raftGroup) isSilent(id wire.NodeID) bool {
	at, member := g.machine.AnsweredAt(id)
	return member && at+g.options.VoterReplacement <= g.at.Now
}

// recordSilent updates the list of live but silent voters.
func (v *voting) recordSilent(now time.Duration, options *Options, view clusterView, raft *raftGroup) {
	v.silent = slices.DeleteFunc(v.silent, func(s silentVoter) bool { return s.until <= now })
	for _, id := range view.state.Voters() {
		if !raft.isSilent(id) || view.health(id) != topology.Alive {
			continue
		}
		v.silent = slices.DeleteFunc(v.silent, func(s silentVoter) bool { return s.node == id })
		v.silent = append(v.silent, silentVoter{id, now + silencePenalty*options.VoterReplacement})
	}
}

// silenceDeadline returns when the first of the voters counts as silent if none answers again.
func (g *raftGroup) silenceDeadline(self wire.NodeID, voters []wire.NodeID) time.Duration {
	deadline := step.Never
	for _, id := range voters {
		at, member := g.machine.AnsweredAt(id)
		switch {
		case member:
			deadline = min(deadline, at+g.options.VoterReplacement)
		case id != self: // it is about to become a raft member
			deadline = min(deadline, g.at.Now+g.options.VoterReplacement)
		}
	}
	return deadline
}

// voterDeadline returns the time of the leader's next review.
func (n *Node) voterDeadline() time.Duration {
	if n.raft.machine.Role() != consensus.Leader || n.gossip == nil || n.Joining() {
		return step.Never
	}
	return n.voting.reviewAt
}
