package membership

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// This file is the host's side of a join. The host is the member that a joining node talks to, and
// any member can be one. It proposes the join and reports the outcome.

const errHostFenced = "ERR That node accepts no members, because another cluster has a member at its address"

// handleJoin handles a request to join. The error is a *wire.Error.
func (n *Node) handleJoin(joiner topology.Party, encoded []byte, at netip.AddrPort) error {
	from := joiner.Node
	change, err := topology.DecodeCommand(encoded)
	if err != nil {
		return err
	}
	join, ok := change.(topology.Join)
	misfit := refuseJoin(n.state, &join)
	if misfit == nil {
		misfit = n.host.RefusesJoin(join.Node)
	}
	switch {
	case !ok || join.Node.ID != from:
		return &wire.Error{Kind: wire.Malformed}
	case n.sendJoinOutcome(join.Token, at):
	case n.ignoresJoin(joiner, &join, at):
		// This node may have left the cluster that has admitted the joiner. Without an answer, the
		// joiner looks for another member of that cluster.
	case n.redirectJoiner(join.Token, at):
	case n.forgetRejoining(from):
	case misfit != nil:
		n.meetings.endWith(from, misfit)
		n.sendMeet(at, &meetMessage{
			kind: meetOutcome, token: join.Token, outcome: outcomeRefused, text: misfit.Error(),
		})
	case n.join.attempt != nil:
		n.options.Marks.Hit(marks.HostBusy)
		n.sendMeet(at, &meetMessage{
			kind: meetOutcome, token: join.Token, outcome: outcomeBusy, party: n.join.party(n.view()),
		})
	case n.conflict.fence != nil: // two clusters of several nodes could not be merged later
		n.sendMeet(at, &meetMessage{kind: meetOutcome, token: join.Token, outcome: outcomeRefused, text: errHostFenced})
	default:
		n.proposeJoinOutcome(join.Token, join, func(result topology.Result) {
			if result.Err != nil {
				n.meetings.endWith(from, result.Err)
				n.sendMeet(at, &meetMessage{
					kind: meetOutcome, token: join.Token, outcome: outcomeRefused, text: result.Err.Error(),
				})
			}
			n.sendJoinOutcome(join.Token, at)
			if result.Changed {
				grantReleased(n, &join, at, grantRetries)
			}
		})
	}
	return nil
}

// ignoresJoin reports whether to drop a request to join. The joiner cannot give up, so a request with
// slots is dropped only if this node would admit no new node either.
func (n *Node) ignoresJoin(joiner topology.Party, join *topology.Join, at netip.AddrPort) bool {
	asNew := topology.Party{Node: joiner.Node, Cluster: joiner.Cluster, Nodes: 1}
	actual := asNew
	actual.Slots = !join.Claims.Empty()
	return n.host.Ignores(asNew, at) && n.host.Ignores(actual, at)
}

const grantRetries = 2

// grantReleased gives a node that has joined the slots that it claimed and that a member had given
// up with CLUSTER DELSLOTS. The join itself does not, because that member may still have keys
// there, so the host does what CLUSTER ADDSLOTS would do. No client gets the outcome, so the host
// retries, and logs the last refusal.
func grantReleased(n *Node, join *topology.Join, at netip.AddrPort, retries int) {
	shard, _ := n.state.Shard(join.Shard)
	change := topology.AddSlots{Shard: shard.ID, Epoch: shard.Epoch, Version: n.state.Version}
	for slot, ok := join.Claims.Next(0); ok; slot, ok = join.Claims.Next(slot + 1) {
		if _, owned := n.state.Owner(slot); !owned {
			change.Slots.Add(slot)
		}
	}
	if change.Slots.Empty() || shard.ID.IsZero() {
		return
	}
	report := func(err error) {
		if err != nil && retries > 0 {
			grantReleased(n, join, at, retries-1)
		} else if err != nil {
			reason := "the node has joined without its slots " + change.Slots.String() + ": " +
				strings.TrimPrefix(err.Error(), "ERR ")
			n.at.Log(step.LogEvent{
				Event: step.MeetFailed, Details: []step.LogField{
					{Name: "address", Value: at.String()}, {Name: "reason", Value: reason},
				},
			})
		}
	}
	n.host.Consult(change, func(err error) {
		if err != nil {
			report(err)
			return
		}
		n.ProposeWithOutcome(change, func(_ uint64, err error) { report(err) })
	})
}

// handleAbort proposes to abort a join attempt, unless its outcome is already committed. A host
// that is itself joining another cluster does this too, because an abort does not change the slots
// that the host has claimed there.
func (n *Node) handleAbort(from wire.NodeID, token topology.JoinToken, at netip.AddrPort) {
	if n.sendJoinOutcome(token, at) || n.redirectJoiner(token, at) {
		return
	}
	n.proposeJoinOutcome(token, topology.AbortJoin{Token: token, Node: from}, func(topology.Result) {
		n.sendJoinOutcome(token, at)
	})
}

// proposeJoinOutcome proposes a join or its abort, unless a proposal for that attempt is pending.
func (n *Node) proposeJoinOutcome(token topology.JoinToken, change topology.Command, committed func(topology.Result)) {
	if slices.Contains(n.join.hosting, token) {
		return
	}
	err := n.Propose(change, func(result topology.Result, err error) {
		n.join.hosting = slices.DeleteFunc(n.join.hosting,
			func(other topology.JoinToken) bool { return other == token })
		if err == nil {
			committed(result)
		}
	})
	if err == nil {
		n.join.hosting = append(n.join.hosting, token)
	}
}

// redirectJoiner reports whether this node cannot propose because its log has failed. If so, it
// refers the joining node to another live member.
func (n *Node) redirectJoiner(token topology.JoinToken, at netip.AddrPort) bool {
	if n.log.err == nil {
		return false
	}
	if others := n.view().livePeers(); len(others) > 0 {
		other := others[n.options.Random.IntN(len(others))]
		if address, ok := n.busAddress(other); ok {
			n.sendMeet(at, &meetMessage{
				kind: meetOutcome, token: token, outcome: outcomeRedirect,
				party: party{Party: topology.Party{Host: other}, hostAt: address},
			})
		}
	}
	return true
}

// sendJoinOutcome reports whether an attempt's outcome is committed, and if so sends it to the
// joining node.
func (n *Node) sendJoinOutcome(token topology.JoinToken, at netip.AddrPort) bool {
	record, committed := n.state.JoinOf(token)
	if !committed {
		return false
	}
	outcome := outcomeJoined
	if record.Aborted {
		outcome = outcomeAborted
	}
	n.sendMeet(at, &meetMessage{kind: meetOutcome, token: token, outcome: outcome})
	return true
}
