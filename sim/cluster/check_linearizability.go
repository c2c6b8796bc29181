package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// Invariant: the clients' history is linearizable. Evictions, flushes and rollbacks are added to it
// by check_acknowledged.go, which also decides whether they were legal.

// model converts a reply to the checker's type, which does not distinguish RESP2 from RESP3.
func (m *replyMemory) model(v *resp.Value) linearizability.Reply {
	switch v.Kind {
	case resp.KindNull:
		return linearizability.Reply{Kind: linearizability.Nil}
	case resp.KindSimple:
		return linearizability.Reply{Kind: linearizability.Status, Text: m.text(v.Str)}
	case resp.KindError:
		return linearizability.Reply{Kind: linearizability.Error, Text: m.text(v.Str)}
	case resp.KindInteger, resp.KindBool:
		return linearizability.Reply{Kind: linearizability.Integer, Int: v.Int}
	case resp.KindArray, resp.KindSet, resp.KindMap:
		reply := linearizability.Reply{Kind: linearizability.Array}
		if len(v.Array) > 0 {
			reply.Items = make([]linearizability.Reply, len(v.Array))
		}
		for i := range v.Array {
			reply.Items[i] = m.model(&v.Array[i])
		}
		return reply
	}
	return linearizability.Reply{Kind: linearizability.Bulk, Text: m.text(v.Str)}
}

// model converts the history to the checker's type.
func (h *History) model() []linearizability.Operation {
	operations := make([]linearizability.Operation, len(h.Operations))
	for i, op := range h.Operations {
		operations[i] = linearizability.Operation{
			ID: uint64(op.ID), Client: op.Client, Args: op.Args, Call: op.Call, Return: op.Return, Reply: op.Reply,
		}
		if op.Outcome == Answered && op.Reply.Kind == linearizability.Nil {
			operations[i].Call += op.resolveTimeout(op.minWait(h.drift))
		}
		switch {
		case op.crossSlot || op.Outcome == Refused:
			// checkAttempts verifies that it had no effect
			operations[i].Outcome = linearizability.Failed
		case op.Outcome == Answered:
			operations[i].Outcome = linearizability.OK
		default:
			operations[i].Outcome = linearizability.Unknown
			operations[i].Return = linearizability.Never
			op.resolveChoice(&operations[i])
		}
	}
	linearizability.Read(operations)
	return operations
}

// resolveTimeout returns how long after its call an operation that replied nil found its keys
// empty, given how long it had to wait. A timeout on a node without a lease says nothing about the
// keys, so the operation then counts as executed when it blocked.
func (op *Operation) resolveTimeout(wait time.Duration) time.Duration {
	if !op.blocking {
		return wait
	}
	last := &op.Attempts[len(op.Attempts)-1]
	did := last.log.command(last.Ordinal)
	if did.blockedAt == 0 || op.Return-op.Call < wait {
		return wait
	}
	did.executed, did.wall = did.blockedAt, did.blockedWall
	return 0
}

// resolveChoice looks up what the node chose for an unanswered operation: the member that SPOP
// removed, or the ID that XADD assigned. Otherwise any member could be the missing one, and a few
// such operations would give the checker thousands of states.
func (op *Operation) resolveChoice(o *linearizability.Operation) {
	if op.Args[0] != "SPOP" && (op.Args[0] != "XADD" || !slices.Contains(op.Args, "*")) {
		return
	}
	attempt := op.applied()
	if attempt == nil {
		return
	}
	if chosen, named := attempt.chosen(); named {
		o.Outcome, o.Return = linearizability.OK, attempt.command().executed
		o.Reply = linearizability.Reply{Kind: linearizability.Bulk, Text: chosen}
	}
}

// chosen returns the member that SPOP removed or the ID that XADD assigned. It returns false if
// SPOP emptied the set, because the mutation is then a deletion.
func (a *Attempt) chosen() (text string, named bool) {
	mutation, _, err := keyspace.DecodeMutation(a.log.by.ledger.bytes[a.command().effect:])
	if err != nil {
		return "", false
	}
	if id, added := model.AddedID(&mutation); added {
		return id.String(), true
	}
	if mutation.Kind != keyspace.Remove {
		return "", false
	}
	members := wire.NewReader(mutation.Value)
	return string(members.Prefixed(keyspace.MaxStringLength)), true
}

// checkHistory checks that the history is linearizable. It resolves unknown outcomes by the
// mutations that the nodes reported, and checkEnd verifies that those reports are complete. The
// reported execution times serve as the checker's witness.
func (c *Cluster) checkHistory(e evidence) *linearizability.Report {
	h := c.history
	report := linearizability.Check(linearizability.Resolve(e.operations, e.applied), linearizability.Options{
		StepBudget: c.Config.StepBudget,
		Witness: func(id uint64) (time.Duration, bool) {
			if id >= uint64(len(h.Operations)) {
				return 0, false // a revert has no duration
			}
			return h.Executed(h.Operations[id])
		},
		ServerClock: func(id uint64) (linearizability.Interval, bool) {
			walls := e.lineage.clocks[id]
			return linearizability.Interval{Low: c.sinceEpoch(walls.low), High: c.sinceEpoch(walls.high)}, walls.high > 0
		},
	})
	return &report
}

// evidence is the history in the checker's type, with the times at which operations took effect.
type evidence struct {
	operations []linearizability.Operation
	applied    linearizability.Log
	lineage    *lineage
}

func (c *Cluster) evidence() evidence {
	h := c.history
	l := c.traceLineage(h.model())
	return evidence{append(l.operations, l.reverts...), func(id uint64) (time.Duration, bool) { return h.Applied(h.Operations[id]) }, l}
}

// sinceEpoch converts Unix milliseconds to virtual time. It maps 0 to 0.
func (c *Cluster) sinceEpoch(wall int64) time.Duration {
	if wall == 0 {
		return 0
	}
	return time.Duration(wall-c.World.Epoch()) * time.Millisecond
}

// verdictOf converts the checker's report to a verdict and its detail.
func verdictOf(report *linearizability.Report) (sim.Verdict, string) {
	switch report.Verdict {
	case linearizability.Legal:
		return sim.OK, ""
	case linearizability.Illegal:
		return sim.Violation, fmt.Sprintf("not linearizable: %v", report)
	}
	return sim.Unknown, fmt.Sprintf("linearizability %v", report)
}
