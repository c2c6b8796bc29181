package membership

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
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
	// awaitsContact is set if the last review passed over a node that has not been heard yet.
	awaitsContact bool
	// silent lists live nodes that stopped answering in raft while they were voters. Nothing shows
	// when they could vote again, so for a while they are chosen only as a last resort.
	silent []silentVoter
}

// silentVoter is an entry of voting.silent with its expiry time.
type silentVoter struct {
	node wire.NodeID
	// boot is the node's boot at that time. A restart or an outage ends the penalty.
	boot  uint64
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
	// silencePenalty is how long a node stays in voting.silent, in multiples of the replacement
	// delay. It is long enough to try all other candidates.
	silencePenalty = 20
)

// chooseVoters makes the leader propose new voters if there is a better choice.
func (n *Node) chooseVoters() {
	if n.raft.machine.Role() != consensus.Leader || n.at.Now < n.voting.reviewAt || n.gossip == nil || n.Joining() {
		return
	}
	n.voting.reviewAt = n.at.Now + voterReviewInterval
	n.recordSilent()
	choice := n.bestVoters()
	if !slices.Equal(choice, n.voting.choice) || n.voting.chosenFor != n.state.VotersEpoch() {
		n.voting.chosenFor = n.state.VotersEpoch()
		n.voting.choice = choice
		n.voting.chosenAt = n.at.Now
	}
	settled := slices.Equal(choice, n.state.Voters())
	if settled && !slices.ContainsFunc(choice, func(id wire.NodeID) bool { return n.fitness(id) != topology.Fit }) {
		// A new configuration or a change of health brings the review forward.
		n.voting.reviewAt = n.silenceDeadline(choice)
	}
	settleTime := voterSettleTime
	if len(n.state.Voters()) == 1 {
		settleTime = soleVoterSettleTime
	}
	replaced := func(id wire.NodeID) bool { return !slices.Contains(choice, id) && n.fitness(id) == topology.Replaced }
	if slices.ContainsFunc(n.state.Voters(), replaced) {
		settleTime = 0 // that voter will not return, and the next node may be about to stop
	}
	if settled || n.voting.proposing {
		return
	}
	if due := n.voting.chosenAt + settleTime; n.at.Now < due {
		n.voting.reviewAt = min(n.voting.reviewAt, due)
		return
	}
	n.options.Marks.Hit(marks.VotersReplaced)
	n.proposeVoters(choice)
}

func (n *Node) proposeVoters(voters []wire.NodeID) {
	if n.asserts() {
		n.assertVoters(voters)
	}
	change := topology.SetVoters{Epoch: n.state.VotersEpoch(), Voters: voters}
	n.voting.proposing = n.Propose(change, func(topology.Result, error) { n.voting.proposing = false }) == nil
}

// bestVoters returns the leader's choice. It does not rely on the failure detector alone, which is
// slow in a cluster with many dead members.
func (n *Node) bestVoters() []wire.NodeID {
	var superseded []wire.NodeID
	urgent := n.replacementIsUrgent()
	rate := func(id wire.NodeID) topology.Fitness {
		fitness := n.fitness(id)
		switch {
		case slices.Contains(superseded, id):
			return topology.Replaced
		case fitness == topology.Fit && !n.HasHeard(id): // it may be long dead
			n.voting.awaitsContact = true
			return topology.Doubtful
		case fitness == topology.Doubtful && urgent && n.Health(id) != topology.Alive:
			return topology.Unfit
		}
		return fitness
	}
	dead := func(id wire.NodeID) bool { return n.Health(id) != topology.Alive && n.fitness(id) >= topology.Unfit }
	n.voting.awaitsContact = false
	for { // only chosen nodes are examined, because each takes a pass over all members
		choice := topology.ChooseVoters(n.state, rate)
		i := slices.IndexFunc(choice, func(id wire.NodeID) bool {
			return !slices.Contains(superseded, id) && n.isSuperseded(id)
		})
		switch {
		case i >= 0:
			superseded = append(superseded, choice[i])
		case len(n.voting.silent) > 0 && slices.ContainsFunc(choice, dead):
			n.voting.silent = nil // a live node deserves another try
		default:
			return choice
		}
	}
}

// replacementIsUrgent reports whether one more failure would end the majority while a healthy node
// could vote. The leader then does not wait for the replacement delay, unless the user has set
// it. Nor does it wait until a suspect is declared failed, because a live one refutes the suspicion
// within voterSettleTime.
func (n *Node) replacementIsUrgent() bool {
	if n.settings.ReplacementDelayGiven || n.settings.ReplacementDelay != DefaultReplacementDelay {
		return false
	}
	// Raft keeps the old voters until all new ones have caught up, which a dead one never does.
	inRaft := n.raft.machine.Status().Voters
	if !n.lacksMargin(n.state.Voters()) && !n.lacksMargin(inRaft) {
		return false
	}
	draining := n.state.Draining()
	return slices.ContainsFunc(n.MemberIDs(), func(id wire.NodeID) bool {
		willing := !n.state.Excluded(id) && !slices.Contains(draining, id)
		return willing && !slices.Contains(inRaft, id) && n.fitness(id) == topology.Fit
	})
}

// lacksMargin reports whether some of the voters are unavailable, and the others would be no
// majority after one more failure.
func (n *Node) lacksMargin(voters []wire.NodeID) bool {
	fit := 0
	for _, id := range voters {
		if n.fitness(id) == topology.Fit {
			fit++
		}
	}
	return fit < len(voters) && 2*(fit-1) <= len(voters)
}

// fitness rates a node as a voter, by its health over time and by whether it answers in raft. The
// second matters because a node whose log has failed stays alive but cannot vote.
func (n *Node) fitness(id wire.NodeID) topology.Fitness {
	if n.Health(id) == topology.Alive {
		if n.isSilent(id) {
			return topology.Unfit
		}
		if !slices.Contains(n.state.Voters(), id) &&
			slices.ContainsFunc(n.voting.silent, func(s silentVoter) bool { return s.node == id }) {
			return topology.Doubtful
		}
		return topology.Fit
	}
	successor, succeeded := n.state.Successor(id, n.Health)
	succeeded = succeeded && n.Health(successor) == topology.Alive && n.HasHeard(successor)
	if succeeded || (n.Health(id) == topology.Failed && n.isSuperseded(id)) {
		return topology.Replaced
	}
	if n.gossip.HealthSince(id)+n.settings.ReplacementDelay <= n.at.Now {
		return topology.Unfit
	}
	return topology.Doubtful
}

// isSuperseded reports whether a member has been quiet ever since a live node with its name or
// address appeared. A live voter refutes that long before voterSettleTime has passed.
func (n *Node) isSuperseded(id wire.NodeID) bool {
	_, quietSince := n.heard(id)
	// There may be several, if the first successor has died too and that is not known yet.
	namesake, _ := n.state.Successor(id, func(other wire.NodeID) topology.Health {
		if appeared, _ := n.heard(other); other == id || appeared <= quietSince || n.Health(other) != topology.Alive {
			return topology.Failed
		}
		return topology.Alive
	})
	return !namesake.IsZero()
}

// silentAt returns when a live raft member counts as silent unless it answers this leader. Time
// during which it was down does not count, or a voter that has just returned would be penalized.
func (n *Node) silentAt(id wire.NodeID) (at time.Duration, member bool) {
	answered, member := n.raft.machine.AnsweredAt(id)
	if !member {
		return 0, false
	}
	return max(answered, n.gossip.HealthSince(id)) + n.settings.ReplacementDelay, true
}

// isSilent reports whether a live raft member has not answered for the replacement delay.
func (n *Node) isSilent(id wire.NodeID) bool {
	at, member := n.silentAt(id)
	return member && at <= n.at.Now
}

// recordSilent updates the list of live but silent voters. A live voter is judged anew,
// so that one which answers again before it is replaced keeps no penalty.
func (n *Node) recordSilent() {
	v := &n.voting
	v.silent = slices.DeleteFunc(v.silent, func(s silentVoter) bool {
		node, _ := n.state.Node(s.node)
		hasEnded := s.until <= n.at.Now || node.Boot != s.boot || n.Health(s.node) == topology.Failed
		isLiveVoter := n.Health(s.node) == topology.Alive && slices.Contains(n.state.Voters(), s.node)
		return hasEnded || isLiveVoter
	})
	for _, id := range n.state.Voters() {
		if n.Health(id) != topology.Alive || !n.isSilent(id) {
			continue
		}
		node, _ := n.state.Node(id)
		v.silent = append(v.silent, silentVoter{id, node.Boot, n.at.Now + silencePenalty*n.settings.ReplacementDelay})
	}
}

// silenceDeadline returns when the first of the voters counts as silent if none answers again, or
// the first penalty ends.
func (n *Node) silenceDeadline(voters []wire.NodeID) time.Duration {
	deadline := step.Never
	for _, id := range voters {
		at, member := n.silentAt(id)
		switch {
		case member:
			deadline = min(deadline, at)
		case id != n.self: // it is about to become a raft member
			deadline = min(deadline, n.at.Now+n.settings.ReplacementDelay)
		}
	}
	for _, s := range n.voting.silent {
		deadline = min(deadline, s.until)
	}
	return deadline
}

// adoptReplacementDelay lets Options.VoterReplacement override the setting, unless the option has
// its default value.
func (n *Node) adoptReplacementDelay() {
	if n.options.VoterReplacement != DefaultReplacementDelay || n.settings.ReplacementDelay == 0 {
		n.settings.ReplacementDelay = n.options.VoterReplacement
	}
}

// voterDeadline returns the time of the leader's next review.
func (n *Node) voterDeadline() time.Duration {
	if n.raft.machine.Role() != consensus.Leader || n.gossip == nil || n.Joining() {
		return step.Never
	}
	return n.voting.reviewAt
}
