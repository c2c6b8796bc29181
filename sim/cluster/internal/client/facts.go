package client

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// This file turns what the clients know into the types of package facts.

// facts returns the operation as it stands. The drift bounds how fast the nodes' clocks run.
func (op *Operation) facts(drift time.Duration) facts.Operation {
	attempts := make([]facts.Attempt, 0, len(op.Attempts))
	for i := range op.Attempts {
		a := &op.Attempts[i]
		attempts = append(attempts, facts.Attempt{
			Command: a.command(), At: a.At, Connection: a.log, Ordinal: a.Ordinal,
			Ahead: a.Ahead, Harmless: a.Harmless, Script: a.Script, Idle: a.Idle, Refusal: a.Refusal,
		})
	}
	o := facts.Operation{
		ID: op.ID, Client: op.Client, Args: op.Args, Call: op.Call, Return: op.Return, Reply: op.Reply,
		Answered: op.Outcome == Answered, Refused: op.Outcome == Refused, Attempts: attempts,
		ReadOnly: op.readOnly, Blocking: op.blocking, CrossSlot: op.crossSlot, Composed: op.composed,
		Slot: op.slot, Keyed: op.keyed,
	}
	if o.Answered {
		o.MinWait = op.minWait(drift)
	}
	return o
}

// FactsOf returns an operation as it stands, for a check that runs before the end. It is no method,
// because package cluster exports the type.
func FactsOf(op *Operation) *facts.Operation { return new(op.facts(0)) }

// reportRedirectLoop reports an operation that has used up its redirects.
func (g *Group) reportRedirectLoop(t *task) {
	op := t.op
	if g.env.Facts.Unchecked || t.transaction != nil || len(op.Attempts) <= maxRedirects {
		return
	}
	chain := op.Attempts[len(op.Attempts)-maxRedirects-1:]
	loop := &facts.RedirectLoop{Args: op.Args, Slot: op.slot, Since: chain[0].At, Refusal: chain[len(chain)-1].Refusal}
	for i := range chain {
		at := slices.Index(g.env.Addresses, chain[i].To())
		if at < 0 || at >= len(g.env.Facts.Nodes) || g.env.Facts.Nodes[at] == nil {
			return
		}
		loop.Nodes = append(loop.Nodes, g.env.Facts.Nodes[at])
	}
	g.env.Facts.RedirectLoop.Emit(loop)
}
