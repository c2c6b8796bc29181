package core

import (
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/ownership"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/replies"
	"github.com/ember-cluster/ember/core/topology"
)

// This file proposes the configuration changes that clients ask for. Each command contributes one
// part with its own reply, and the parts of a transaction are proposed together:
//
//	CLUSTER command ─► one part ─────┐
//	EXEC ─► one part per command ────┴─► propose ─► committed or refused ─► a reply per part

// proposer proposes configuration changes for clients, after asking the nodes that must consent.
type proposer struct {
	draft draft

	cluster *membership.Node
	upgrade *ownership.Upgrade
}

// proposalPart is the change that one client command asks for, and its reply.
type proposalPart struct {
	change topology.Command
	reply  *replies.Reply
}

// draft collects the changes of the running transaction. They are proposed as one batch at its end,
// so that no other change comes between them. It is empty between commands.
type draft struct {
	parts []proposalPart
	// ahead is the configuration with all parts applied. The transaction's later commands see it.
	ahead *topology.State
	// commands and bytes are the size of the parts, which must fit into one topology.Batch.
	commands, bytes int
}

const errTransactionTooLarge command.Error = "ERR The transaction makes too many configuration changes"

// Propose implements command.Server. The client's reply waits for the outcome of the change.
func (n *Node) Propose(ctx *command.Context, change topology.Command) {
	if add, ok := change.(topology.AddSlots); ok {
		change = add.AsOf(n.State())
	}
	if !ctx.InTransaction {
		n.proposeParts([]proposalPart{{change, n.clients.AnswerLater()}})
		return
	}
	commands, bytes := n.proposer.draft.commands+membership.CommandCount(change), n.proposer.draft.bytes+len(topology.AppendCommand(nil, change))+maxLengthBytes
	if commands > topology.MaxBatch || bytes > topology.MaxCommandBytes {
		ctx.Reply.Error(errTransactionTooLarge.Error())
		return
	}
	if n.proposer.draft.ahead == nil {
		n.proposer.draft.ahead = n.State()
	}
	ahead, _ := n.proposer.draft.ahead.Apply(change)
	n.proposer.draft = draft{append(n.proposer.draft.parts, proposalPart{change, n.clients.AnswerLater()}), ahead, commands, bytes}
}

// maxLengthBytes is the size of the length prefix of a command in a batch.
const maxLengthBytes = 4

// proposeDraft proposes a transaction's changes. A Forget is proposed separately, because removing
// a voter takes several changes.
func (n *Node) proposeDraft() {
	var parts []proposalPart
	for _, p := range n.proposer.draft.parts {
		if _, forgets := p.change.(topology.Forget); forgets {
			defer n.proposeParts([]proposalPart{p})
		} else {
			parts = append(parts, p)
		}
	}
	n.proposer.draft = draft{}
	if len(parts) > 0 {
		n.proposeParts(parts)
	}
}

// proposeParts proposes changes on behalf of the current client.
func (n *Node) proposeParts(parts []proposalPart) {
	c := n.clients.Current
	change := changeOf(parts)
	c.Changes, c.Ahead = append(c.Changes, &change), nil
	finish := func(result topology.Result, err error) {
		if err != nil {
			result = topology.Result{Err: err}
		}
		made := n.State() // it may change again before all members have this version
		if result.Changed && concernsAll(change) {
			n.cluster.AfterPropagation(func() { n.proposer.answerParts(parts, result, made) })
		} else {
			n.proposer.answerParts(parts, result, made)
		}
		c.Changes, c.Ahead = slices.DeleteFunc(c.Changes, func(other *topology.Command) bool { return other == &change }), nil
		c.ReleaseIfDone()
	}
	if err := n.cluster.Fenced(); err != nil {
		finish(topology.Result{}, err)
	} else if forget, ok := change.(topology.Forget); ok {
		n.cluster.ForgetNode(forget.Node, finish)
	} else {
		c.Asking++
		n.consult(change, func(err error) {
			c.Asking--
			n.proposer.proposeUnless(err, change, finish)
		})
	}
	n.clients.ReleaseTo(c) // the outcome may be known already
}

// consult asks the nodes that must consent to a change before it is proposed. If there are none, it
// calls done at once.
func (n *Node) consult(change topology.Command, done func(error)) {
	switch labeled := n.State().Labeled(); {
	case !labeled && ownership.BeginsMigration(n.State(), change):
		n.upgrade.Require(func(err error) {
			if err != nil {
				done(err)
				return
			}
			n.consult(change, done)
		})
	case !wantedSlots(change, topology.ShardID{}).Empty():
		n.askHolders(change, done)
	case !labeled && addsReplica(change):
		n.proposer.askMembers(topology.Reconfigure{}, errReplicationUnsupported, done)
	default:
		done(nil)
	}
}

// proposeUnless proposes a change if err is nil. It passes any error to done.
func (p *proposer) proposeUnless(err error, change topology.Command, finish func(topology.Result, error)) {
	if err == nil {
		err = p.cluster.Propose(change, finish)
	}
	if err != nil {
		finish(topology.Result{}, err)
	}
}

// concernsAll reports whether the reply to a change waits until all members have it. Opening a slot
// matters only to its source and target, which notify each other.
func concernsAll(change topology.Command) bool {
	_, marks := change.(topology.MarkMigrating)
	return !marks
}

// answerParts gives each part its reply. made is the configuration that the change produced.
func (p *proposer) answerParts(parts []proposalPart, result topology.Result, made *topology.State) {
	p.cluster.RepliesReady()
	for i, result := range resultsOf(parts, result) {
		parts[i].reply.Answer(command.ProposalReply(parts[i].change, result, made), 0)
	}
}

// seenBy returns the configuration as a client sees it: with its own pending changes applied.
func (p *proposer) seenBy(c *clients.Client) *topology.State {
	switch {
	case p.draft.ahead != nil:
		return p.draft.ahead
	case c == nil || len(c.Changes) == 0:
		return p.cluster.State()
	case c.Ahead == nil || c.Basis != p.cluster.State():
		c.Ahead, c.Basis = p.cluster.State(), p.cluster.State()
		for _, change := range c.Changes {
			c.Ahead, _ = c.Ahead.Apply(*change)
		}
	}
	return c.Ahead
}

// changeOf returns the parts as one command.
func changeOf(parts []proposalPart) topology.Command {
	if len(parts) == 1 {
		return parts[0].change
	}
	var batch topology.Batch
	for i := range parts {
		if inner, ok := parts[i].change.(topology.Batch); ok {
			batch.Commands = append(batch.Commands, inner.Commands...)
		} else {
			batch.Commands = append(batch.Commands, parts[i].change)
		}
	}
	return batch
}

// resultsOf splits the result of changeOf(parts) into one result per part.
func resultsOf(parts []proposalPart, result topology.Result) []topology.Result {
	if len(parts) == 1 {
		return []topology.Result{result}
	}
	results := make([]topology.Result, len(parts))
	each := result.Each
	for i := range parts {
		_, batch := parts[i].change.(topology.Batch)
		switch count := membership.CommandCount(parts[i].change); {
		case result.Err != nil:
			results[i] = topology.Result{Err: result.Err}
		case batch:
			results[i], each = topology.Result{Each: each[:count]}, each[count:]
		default:
			results[i], each = each[0], each[1:]
		}
	}
	return results
}

// Meet implements command.Server. It merges this node and the node at an address into one cluster.
func (n *Node) Meet(ctx *command.Context, host netip.Addr, _, busPort uint16) {
	if err := n.cluster.MayMeet(); err != nil {
		ctx.Reply.Error(err.Error())
		return
	}
	reply := n.clients.AnswerLater()
	n.cluster.Meet(netip.AddrPortFrom(host, busPort), func(err error) { n.proposer.answer(reply, err) })
}

// ResetCluster implements command.Server.
func (n *Node) ResetCluster(ctx *command.Context, hard bool) {
	if err := n.cluster.MayReset(); err != nil {
		ctx.Reply.Error(err.Error())
		return
	}
	reply := n.clients.AnswerLater()
	n.cluster.Reset(hard, func(err error) {
		n.proposer.answer(reply, err)
		n.updateGates()
	})
	n.updateGates()
}

// answer completes a promised reply with OK or an error.
func (p *proposer) answer(reply *replies.Reply, err error) {
	p.cluster.RepliesReady()
	reply.Answer(command.ProposalReply(topology.Batch{}, topology.Result{Err: err}, p.cluster.State()), 0)
}

// errReplicationUnsupported refuses a new replica unless every member confirms that it supports
// replication. An older release would ignore the in-sync set.
const errReplicationUnsupported command.Error = "ERR Not every node confirmed that it supports replication: nothing was changed. Do all nodes run this release?"

// addsReplica reports whether a change makes a node a replica.
func addsReplica(change topology.Command) bool {
	batch, _ := change.(topology.Batch)
	_, adds := change.(topology.AddMember)
	return adds || slices.ContainsFunc(batch.Commands, addsReplica)
}
