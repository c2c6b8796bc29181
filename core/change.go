package core

import (
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/replies"
	"github.com/ember-cluster/ember/core/topology"
)

// What clients want to be changed of the configuration goes its way in parts, each of which has its own reply:
//
//	CLUSTER command ─► part ─────────────────────┐                  ┌─► the reply of each part
//	EXEC with several of them ─► a part of each ─┴─► propose ─► settled

// part is what one client command wants to be changed, and its reply.
type part struct {
	change topology.Command
	reply  *replies.Reply
}

// draft is what the commands of the transaction that is being executed want to be changed. It is proposed as one at the end, so
// that nothing comes between them. Empty between commands.
type draft struct {
	parts []part
	// ahead is the configuration with all parts, which the transaction's later commands see.
	ahead *topology.State
	// commands and bytes are the size of the parts, which one topology.Batch must have room for.
	commands, bytes int
}

// unsettled is what a client has proposed and has not been answered.
type unsettled struct {
	// changes are in the order in which they were proposed.
	changes []*topology.Command
	// ahead is the configuration with all of them, made from the one that it is based on. Nil if there are none.
	ahead, basis *topology.State
	// owed counts the replies that are on their way from elsewhere.
	repliesOwed int
	// asking counts the changes that are not proposed before others have agreed: what comes behind them has to wait.
	asking int
}

// maxUnsettled bounds the changes that a client may propose before the first of them is settled.
const maxUnsettled = 64

const errTransactionTooLarge command.Error = "ERR A transaction cannot change so much of the configuration"

// Propose implements command.Server: it parks the client's reply until the change is settled.
func (n *Node) Propose(ctx *command.Context, change topology.Command) {
	if !ctx.InTransaction {
		n.proposeParts([]part{{change, n.answerLater()}})
		return
	}
	commands, bytes := n.draft.commands+membership.CommandCount(change), n.draft.bytes+len(topology.AppendCommand(nil, change))+maxLengthBytes
	if commands > topology.MaxBatch || bytes > topology.MaxCommandBytes {
		ctx.Reply.Error(errTransactionTooLarge.Error())
		return
	}
	if n.draft.ahead == nil {
		n.draft.ahead = n.State()
	}
	ahead, _ := n.draft.ahead.Apply(change)
	n.draft = draft{append(n.draft.parts, part{change, n.answerLater()}), ahead, commands, bytes}
}

// maxLengthBytes is what a command has in front of it in a batch.
const maxLengthBytes = 4

// proposeDraft proposes what a transaction wants to be changed. A node is forgotten in several changes if it votes, so that is none of
// those which are one.
func (n *Node) proposeDraft() {
	var parts []part
	for _, p := range n.draft.parts {
		if _, forgets := p.change.(topology.Forget); forgets {
			defer n.proposeParts([]part{p})
		} else {
			parts = append(parts, p)
		}
	}
	n.draft = draft{}
	if len(parts) > 0 {
		n.proposeParts(parts)
	}
}

// proposeParts proposes changes on behalf of the current client.
func (n *Node) proposeParts(parts []part) {
	c := n.current
	change := changeOf(parts)
	c.changes, c.ahead = append(c.changes, &change), nil
	settle := func(result topology.Result, err error) {
		if err != nil {
			result = topology.Result{Err: err}
		}
		made := n.State() // others may have changed it again by the time that all members have it
		if result.Changed && concernsAll(change) {
			n.cluster.OnceSpread(func() { n.answerParts(parts, result, made) })
		} else {
			n.answerParts(parts, result, made)
		}
		c.changes, c.ahead = slices.DeleteFunc(c.changes, func(other *topology.Command) bool { return other == &change }), nil
		n.letGo(c)
	}
	if err := n.cluster.Fenced(); err != nil {
		settle(topology.Result{}, err)
	} else if forget, ok := change.(topology.Forget); ok {
		n.cluster.ForgetNode(forget.Node, settle)
	} else {
		c.asking++
		n.consult(change, func(err error) {
			c.asking--
			n.proposeUnless(err, change, settle)
		})
	}
	n.releaseTo(c) // it may be settled
}

// consult asks those who have to agree to a change before it is proposed. If there are none, done is called at once.
func (n *Node) consult(change topology.Command, done func(error)) {
	n.askTargets(change, func(err error) {
		switch novel, silent := firstNovel(change); {
		case err != nil:
			done(err)
		case !wantedSlots(change, topology.ShardID{}).Empty():
			n.askHolders(change, done)
		case novel != nil:
			n.askMembers(novel, silent, done)
		default:
			done(nil)
		}
	})
}

// proposeUnless proposes a change, unless there is a reason not to.
func (n *Node) proposeUnless(err error, change topology.Command, settle func(topology.Result, error)) {
	if err == nil {
		err = n.cluster.Propose(change, settle)
	}
	if err != nil {
		settle(topology.Result{}, err)
	}
}

// concernsAll reports whether a change concerns others than those who bring it about together: that a slot is on its way matters to its
// source and its target, who tell each other.
func concernsAll(change topology.Command) bool {
	_, marks := change.(topology.MarkMigrating)
	return !marks
}

// answerParts gives each part its reply. The configuration is that with which the change came into force here.
func (n *Node) answerParts(parts []part, result topology.Result, made *topology.State) {
	n.cluster.RepliesReady()
	for i, result := range resultsOf(parts, result) {
		parts[i].reply.Answer(command.ProposalReply(parts[i].change, result, made), 0)
	}
}

// seenBy returns the configuration that the current client sees: whoever has proposed a change goes on from there, as if it were in
// force.
func (n *Node) seenBy(c *client) *topology.State {
	switch {
	case n.draft.ahead != nil:
		return n.draft.ahead
	case c == nil || len(c.changes) == 0:
		return n.State()
	case c.ahead == nil || c.basis != n.State():
		c.ahead, c.basis = n.State(), n.State()
		for _, change := range c.changes {
			c.ahead, _ = c.ahead.Apply(*change)
		}
	}
	return c.ahead
}

// awaitsSettlement makes a client wait whose next command may depend on what it has proposed. Commands that propose too need not
// wait, so that many of them can be decided together.
func (n *Node) awaitsSettlement(c *client, p *parsed) bool {
	switch {
	case len(c.changes) == 0 && c.repliesOwed == 0, len(c.changes) < maxUnsettled && c.repliesOwed+c.asking == 0 && p.row != nil && p.row.Proposes:
		return false
	}
	c.held |= heldByProposal
	return true
}

// letGo lets a client go on once everything that it has proposed is settled.
func (n *Node) letGo(c *client) {
	if len(c.changes) == 0 && c.repliesOwed == 0 {
		c.held &^= heldByProposal
	}
}

// changeOf returns the parts as one command.
func changeOf(parts []part) topology.Command {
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

// resultsOf returns the result of each part, from that of changeOf.
func resultsOf(parts []part, result topology.Result) []topology.Result {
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

// Meet implements command.Server: the node at an address and this one are to be of one cluster.
func (n *Node) Meet(ctx *command.Context, host netip.Addr, _, busPort uint16) {
	if err := n.cluster.MayMeet(); err != nil {
		ctx.Reply.Error(err.Error())
		return
	}
	reply := n.answerLater()
	n.cluster.Meet(netip.AddrPortFrom(host, busPort), func(err error) { n.answer(reply, err) })
}

// ResetCluster implements command.Server.
func (n *Node) ResetCluster(ctx *command.Context, hard bool) {
	if err := n.cluster.MayReset(); err != nil {
		ctx.Reply.Error(err.Error())
		return
	}
	reply := n.answerLater()
	n.cluster.Reset(hard, func(err error) {
		n.answer(reply, err)
		n.refreshDuties()
	})
	n.refreshDuties()
}

// answer gives a promised reply its bytes: OK, or an error.
func (n *Node) answer(reply *replies.Reply, err error) {
	n.cluster.RepliesReady()
	reply.Answer(command.ProposalReply(topology.Batch{}, topology.Result{Err: err}, n.State()), 0)
}
