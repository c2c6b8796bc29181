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

// Invariant: the clients' history is linearizable. The loss_*.go files add the data losses that the
// fault model allows to the history, or exclude the affected slots.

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
			operations[i].Call += op.minWait()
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
			op.resolveChoice(&operations[i], h.revocable)
		}
	}
	linearizability.Read(operations)
	return operations
}

// resolveChoice looks up what the node chose for an unanswered operation: the member that SPOP
// removed, or the ID that XADD assigned. Otherwise any member could be the missing one, and a few
// such operations would give the checker thousands of states. If a failover can undo the mutation,
// the operation is replaced by a deterministic one whose outcome stays unknown.
func (op *Operation) resolveChoice(o *linearizability.Operation, revocable bool) {
	at := slices.Index(op.Args, "*")
	if op.Args[0] != "SPOP" && (op.Args[0] != "XADD" || at < 0) {
		return
	}
	attempt := op.applied()
	if attempt == nil {
		return
	}
	chosen, named := attempt.chosen()
	switch {
	case !named:
	case !revocable:
		o.Outcome, o.Return = linearizability.OK, attempt.command().executed
		o.Reply = linearizability.Reply{Kind: linearizability.Bulk, Text: chosen}
	case op.Args[0] == "SPOP":
		o.Args = []string{"SREM", op.Args[1], chosen}
	default:
		o.Args = slices.Clone(op.Args)
		o.Args[at] = chosen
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
	if e.applied != nil {
		e.operations = linearizability.Resolve(e.operations, e.applied)
	}
	report := linearizability.Check(e.operations, linearizability.Options{
		StepBudget: c.Config.StepBudget, MaxClockError: c.clockError(),
		Witness: func(id uint64) (time.Duration, bool) {
			if at, own := c.history.nodeOperationTime(id); own {
				return at, true
			}
			return c.history.Executed(c.history.Operations[id])
		},
	})
	return &report
}

// evidence is the history in the checker's type, with the times at which operations took effect.
type evidence struct {
	operations []linearizability.Operation
	applied    linearizability.Log
}

func (c *Cluster) evidence() evidence {
	h := c.history
	if c.replicated() {
		return evidence{operations: c.replicatedOperations()}
	}
	return evidence{append(h.model(), h.nodeOperationsModel()...), func(id uint64) (time.Duration, bool) {
		if at, own := h.nodeOperationTime(id); own {
			return at, true
		}
		return h.Applied(h.Operations[id])
	}}
}

// clockError returns the largest possible error of a node's wall clock.
func (c *Cluster) clockError() time.Duration {
	bound := 2 * time.Millisecond // readings are truncated to milliseconds
	for _, node := range c.Config.Nodes {
		bound = max(bound, node.WallOffset.Abs()+2*time.Millisecond)
	}
	for _, fault := range c.plan.Faults {
		if fault.Kind == sim.FaultWallJump {
			bound += time.Duration(fault.Amount).Abs()
		}
	}
	return bound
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

// replicatedOperations converts the history of a replicated run to the checker's type, without the
// slots whose loss is allowed. An unanswered operation took effect if its log entry survived. If
// that is not known, its outcome stays unknown.
func (c *Cluster) replicatedOperations() []linearizability.Operation {
	operations := c.history.model()
	for i, op := range c.history.Operations {
		o := &operations[i]
		if o.Outcome != linearizability.Unknown {
			continue
		}
		switch attempt := op.applied(); {
		case attempt == nil || c.fate(attempt) == discarded && !c.mayHaveLeft(attempt, op.slot):
			o.Outcome, o.Return = linearizability.Failed, op.Call
		case c.fate(attempt) == survived:
			o.Outcome, o.Return = linearizability.Applied, attempt.command().executed
		}
	}
	return slices.DeleteFunc(operations, func(o linearizability.Operation) bool {
		return c.allowed.slots.Contains(c.history.Operations[o.ID].slot)
	})
}
