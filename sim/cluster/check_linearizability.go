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

// model translates a reply into the terms of the model, which knows no difference between RESP2 and
// RESP3.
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

// model returns the history in the terms of the checker.
func (h *History) model() []linearizability.Operation {
	operations := make([]linearizability.Operation, len(h.Operations))
	for i, op := range h.Operations {
		operations[i] = linearizability.Operation{
			ID: uint64(op.ID), Client: op.Client, Args: op.Args, Call: op.Call, Return: op.Return, Reply: op.Reply,
		}
		if op.Outcome == Answered && op.Reply.Kind == linearizability.Nil {
			operations[i].Call += op.hasWaited()
		}
		switch {
		case op.crossSlot || op.Outcome == Refused:
			// without effect, as checkAttempts verifies
			operations[i].Outcome = linearizability.Failed
		case op.Outcome == Answered:
			operations[i].Outcome = linearizability.OK
		default:
			operations[i].Outcome = linearizability.Unknown
			operations[i].Return = linearizability.Never
			op.nameChosen(&operations[i], h.revocable)
		}
	}
	linearizability.Read(operations)
	return operations
}

// nameChosen tells of an operation without an answer what the node has chosen, by the effect that
// it had: the member that SPOP has taken, or the ID that XADD has given. Else each member could be
// the one that is gone, and several such operations leave thousands of sets to be followed. Where
// another node may go on without the effect, the operation becomes one that does the same if it
// does anything.
func (op *Operation) nameChosen(o *linearizability.Operation, revocable bool) {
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

// chosen returns the member that an SPOP has taken, or the ID that an XADD has given; false if the
// set has come to its end by that, and was deleted.
func (a *Attempt) chosen() (text string, named bool) {
	effect, _, err := keyspace.DecodeEffect(a.log.by.ledger.bytes[a.command().effect:])
	if err != nil {
		return "", false
	}
	if id, added := model.AddedID(&effect); added {
		return id.String(), true
	}
	if effect.Kind != keyspace.Remove {
		return "", false
	}
	members := wire.NewReader(effect.Value)
	return string(members.Prefixed(keyspace.MaxStringLength)), true
}

// judge decides whether the clients' history is linearizable. Unknown outcomes are resolved by what
// the nodes say that they executed; that this is all they executed is checked by checkEnd.
//
// The witness is what the nodes say of when they executed an operation.
func (c *Cluster) judge(e evidence) *linearizability.Report {
	if e.applied != nil {
		e.operations = linearizability.Resolve(e.operations, e.applied)
	}
	report := linearizability.Check(e.operations, linearizability.Options{
		StepBudget: c.Config.StepBudget, MaxClockError: c.clockError(),
		Witness: func(id uint64) (time.Duration, bool) {
			if at, own := c.history.ownAt(id); own {
				return at, true
			}
			return c.history.Executed(c.history.Operations[id])
		},
	})
	return &report
}

// evidence is the history in the terms of the checker, and when each operation took effect that
// did.
type evidence struct {
	operations []linearizability.Operation
	applied    linearizability.Log
}

func (c *Cluster) evidence() evidence {
	h := c.history
	if c.replicated() {
		return evidence{operations: c.revocableModel()}
	}
	return evidence{append(h.model(), h.ownModel()...), func(id uint64) (time.Duration, bool) {
		if at, own := h.ownAt(id); own {
			return at, true
		}
		return h.Applied(h.Operations[id])
	}}
}

// clockError bounds how far a node's wall clock may have been from the world's.
func (c *Cluster) clockError() time.Duration {
	bound := 2 * time.Millisecond // readings are whole milliseconds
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

// verdictOf translates the checker's report.
func verdictOf(report *linearizability.Report) (sim.Verdict, string) {
	switch report.Verdict {
	case linearizability.Legal:
		return sim.OK, ""
	case linearizability.Illegal:
		return sim.Violation, fmt.Sprintf("not linearizable: %v", report)
	}
	return sim.Unknown, fmt.Sprintf("linearizability is undecided: %v", report)
}

// revocableModel returns the history in the terms of the checker, but for slots whose data were
// lost in a way that nobody can help. An operation without an answer has taken effect if what a
// node has executed of it has survived. If that is not known, it may have.
func (c *Cluster) revocableModel() []linearizability.Operation {
	operations := c.history.model()
	for i, op := range c.history.Operations {
		o := &operations[i]
		if o.Outcome != linearizability.Unknown {
			continue
		}
		switch attempt := op.applied(); {
		case attempt == nil || c.fate(attempt) == forgotten && !c.mayHaveLeft(attempt, op.slot):
			o.Outcome, o.Return = linearizability.Failed, op.Call
		case c.fate(attempt) == survived:
			o.Outcome, o.Return = linearizability.Applied, attempt.command().executed
		}
	}
	return slices.DeleteFunc(operations, func(o linearizability.Operation) bool {
		return c.allowed.forfeited.Contains(c.history.Operations[o.ID].slot)
	})
}
