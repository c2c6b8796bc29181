package membership

import (
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// leaving is how nodes leave the cluster. Whoever votes is first replaced as a voter, and leaves once the group goes on without it:
//
//	forget ──votes?──► other voters ──► (the group changes its members) ──► Forget, again and again until it is not refused for that
//
// A node that learns that it was forgotten is a cluster of its own from then on, with no slot. It learns it from any member that it
// speaks to: to that it is a stranger, but one that was known.
type leaving struct {
	// removals are the nodes that this one has been asked to forget.
	removals []*removal
	// resetting is what CLUSTER RESET has begun, nil if there is nothing.
	resetting *resetting
}

// removal is a node that is to be forgotten.
type removal struct {
	node wire.NodeID
	// member says that the node was there when it was asked for, in version since. Once it has gone that is done: it may join again.
	member   bool
	since    uint64
	settle   func(topology.Result, error)
	tryAt    time.Duration // Never while a change is under way
	deadline time.Duration
}

// resetting is a CLUSTER RESET of a node that is a member of a larger cluster: it is over when the node is alone.
type resetting struct {
	hard     bool
	deadline time.Duration
	answer   func(error)
}

// removalInterval is the time between two attempts.
const removalInterval = 200 * time.Millisecond

// forget has a node forgotten.
func (n *Node) ForgetNode(node wire.NodeID, settle func(topology.Result, error)) {
	_, member := n.state.Node(node)
	n.removals = append(n.removals, &removal{
		node: node, member: member, since: n.state.Version, settle: settle, tryAt: n.at.Now, deadline: n.at.Now + n.options.Consensus.ProposalTimeout,
	})
}

// advanceRemovals does what is due for the nodes that are to be forgotten.
func (n *Node) advanceRemovals() {
	for i := 0; i < len(n.removals); i++ {
		r := n.removals[i]
		if _, stays := n.state.Node(r.node); r.member && (!stays || n.state.JoinedSince(r.node, r.since)) && r.tryAt != step.Never {
			n.endRemoval(r, topology.Result{}, nil)
		} else if r.tryAt <= n.at.Now {
			r.tryAt = step.Never
			n.advanceRemoval(r)
		}
	}
}

// passing are the reasons of refusals behind which a removal goes on: the node votes, or this one did not know the newest configuration.
var passing = []topology.Reason{topology.NodeVotes, topology.StaleVoters, topology.StaleEpoch, topology.UnknownShard, topology.NotMember}

func (n *Node) advanceRemoval(r *removal) {
	change, err := n.removalOf(r.node)
	if err != nil {
		n.endRemoval(r, topology.Result{Err: err}, nil)
		return
	}
	_, last := change.(topology.Forget)
	err = n.Propose(change, func(result topology.Result, err error) {
		var refusal *topology.Refusal
		again := errors.As(result.Err, &refusal) && slices.Contains(passing, refusal.Reason)
		if err == nil && n.at.Now < r.deadline && (again || !last) {
			r.tryAt = n.at.Now + removalInterval
			return
		}
		if err == nil && !last { // other voters are chosen, and nobody is forgotten
			err = errUnknownOutcome
		}
		n.endRemoval(r, result, err)
	})
	if err != nil {
		n.endRemoval(r, topology.Result{}, err)
	}
}

// removalOf returns the next change on a node's way out: other voters, if it votes. The error says why it must stay.
func (n *Node) removalOf(node wire.NodeID) (topology.Command, error) {
	shard, _ := n.state.ShardOf(node)
	forget := topology.Forget{Node: node, Shard: shard.ID, Epoch: shard.Epoch}
	if change := n.givenUp(node); change != nil {
		closed, _ := n.state.Apply(change)
		var refusal *topology.Refusal
		if _, result := closed.Apply(forget); errors.As(result.Err, &refusal) && refusal.Reason == topology.NodeServes {
			return nil, refusal
		}
		return change, nil
	}
	voters := without(n.state.Voters(), node)
	if len(voters) == len(n.state.Voters()) || n.gossip == nil {
		return forget, nil
	}
	for _, id := range n.MemberIDs() {
		if len(voters) == 0 && id != node {
			voters = append(voters, id)
		}
	}
	replaced, result := n.state.Apply(topology.SetVoters{Epoch: n.state.VotersEpoch(), Voters: voters})
	if result.Err != nil {
		return forget, nil // there is nobody else, as it will be told
	}
	after, result := replaced.Apply(forget)
	if result.Err != nil {
		return nil, result.Err
	}
	n.options.Marks.Hit(marks.VoterForgotten)
	// The others go on without it, if they can, until the leader has found a better choice. To put another node in its place at once
	// could be to put one back that somebody else is about to have forgotten.
	stay := slices.DeleteFunc(voters, func(id wire.NodeID) bool { return n.fitness(id) != topology.Fit })
	if len(stay) < 2 {
		stay = topology.ChooseVoters(after, n.fitness)
	}
	return topology.SetVoters{Epoch: n.state.VotersEpoch(), Voters: stay}, nil
}

// givenUp returns the change that ends the ways of slots to a node which has failed: whoever has it forgotten gives up what it holds of them.
// Nil if there are none.
func (n *Node) givenUp(node wire.NodeID) topology.Command {
	var imported slots.Set
	shard, _ := n.state.ShardOf(node)
	for _, mark := range n.state.Marks() {
		if mark.Target == shard.ID {
			imported.Add(mark.Slot)
		}
	}
	if imported.Empty() || n.Health(node) != topology.Failed || shard.Primary != node {
		return nil
	}
	known, _ := n.state.Node(node)
	return topology.CloseImports{Target: shard.ID, Epoch: shard.Epoch, Boot: known.Boot, Version: n.state.Version, Slots: imported}
}

func without(ids []wire.NodeID, id wire.NodeID) []wire.NodeID {
	var rest []wire.NodeID
	for _, other := range ids {
		if other != id {
			rest = append(rest, other)
		}
	}
	return rest
}

func (n *Node) endRemoval(r *removal, result topology.Result, err error) {
	for i, other := range n.removals {
		if other == r {
			n.removals = append(n.removals[:i], n.removals[i+1:]...)
			break
		}
	}
	n.answered = true
	r.settle(result, err)
}

// MayReset returns why the node cannot leave its cluster now, if that is so.
func (n *Node) MayReset() error {
	switch {
	case n.Joining():
		return errJoining
	case n.logError != nil:
		return n.logError
	case n.resetting != nil:
		return errTooManyUndecided
	}
	return nil
}

// Reset has the node leave its cluster, without its slots, and be one of its own; hard: under another identity.
func (n *Node) Reset(hard bool, answer func(error)) {
	n.resetting = &resetting{hard: hard, deadline: n.at.Now + n.options.Consensus.ProposalTimeout, answer: answer}
	if len(n.state.Nodes()) > 1 {
		n.askToLeave()
	}
}

// Resetting reports whether a Reset is under way.
func (n *Node) Resetting() bool { return n.resetting != nil }

// askToLeave has the node's slots and then the node itself taken out of the configuration.
func (n *Node) askToLeave() {
	shard, _ := n.state.ShardOf(n.self)
	forget := func() {
		n.ForgetNode(n.self, func(result topology.Result, err error) {
			if err == nil && result.Err != nil {
				n.endReset(result.Err)
			}
		})
	}
	owned := n.state.SlotsOf(shard.ID)
	if shard.Primary != n.self || owned.Empty() {
		forget()
		return
	}
	err := n.Propose(topology.DeleteSlots{Shard: shard.ID, Epoch: shard.Epoch, Slots: owned}, func(result topology.Result, err error) {
		switch {
		case err != nil: // the deadline tells
		case n.resetting == nil: // it has timed out, and the node may have accepted writes since
		case result.Err != nil:
			n.endReset(result.Err)
		default:
			forget()
		}
	})
	if err != nil {
		n.endReset(err)
	}
}

func (n *Node) endReset(err error) {
	if r := n.resetting; r != nil {
		n.resetting = nil
		r.answer(err)
	}
}

// advanceReset goes on with a reset: once the node is alone, it takes up another identity.
func (n *Node) advanceReset() {
	r := n.resetting
	switch {
	case r == nil || n.adopting != nil:
	case len(n.state.Nodes()) == 1 && len(n.undecided) == 0:
		n.becomeSolo()
	case n.at.Now >= r.deadline:
		n.endReset(errUnknownOutcome)
	}
}

// becomeSolo makes the node a cluster of its own, with no slot, once that is durable.
func (n *Node) becomeSolo() {
	n.options.Marks.Hit(marks.BecameSolo)
	n.founding, n.foundingAs = true, n.self
	if n.resetting != nil && n.resetting.hard {
		n.options.Random.Fill(n.foundingAs[:])
	}
	if spent := n.machine.Spent(); spent > 0 && len(n.state.Nodes()) > 1 {
		n.spend(spentID{cluster: n.state.Cluster, generation: n.state.Generation, id: spent})
	}
	n.adopt(n.soloState(n.foundingAs, n.boot))
}

// tellForgotten lets a node know that it was a member and is none: it can ask for the configuration in which it is missing.
func (n *Node) tellForgotten(envelope *wire.Envelope, from netip.AddrPort, reliable bool) bool {
	if !n.state.Forgotten(envelope.Sender) || envelope.Kind == wire.KindPublish {
		return false
	}
	if envelope.Kind == wire.KindConfiguration && reliable {
		return n.receiveConfiguration(envelope.Sender, envelope.Payload) == nil
	}
	if !reliable {
		n.counters.DatagramsSent++
		n.at.Emit(step.Effect{Kind: step.SendDatagram, To: from, Bytes: n.Seal(wire.KindConfiguration, []byte{configurationNotice})})
	}
	return true
}

func (n *Node) leavingDeadline() time.Duration {
	deadline := step.Never
	for _, r := range n.removals {
		deadline = min(deadline, r.tryAt)
	}
	if n.resetting != nil {
		deadline = min(deadline, n.resetting.deadline)
	}
	return deadline
}
