package client

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/compose"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/transport"
)

// This file says what is worth trying after the heal, and reads every key at the end.

// worthTrying reports whether an operation that starts now can be answered. Clients skip the
// others, because each would cost many timeouts.
func (g *Group) worthTrying(t *task) bool {
	if g.env.DropsBacklog() || (t.keyed && g.env.Goals.StuckOpen(t.slot)) {
		return false
	}
	if !g.env.Facts.PartlyHealed && !g.hasOrphanedSlots() {
		return true
	}
	e := g.env.Goals.Goal()
	return e.Serving && (!t.keyed || e.Served.Contains(t.slot))
}

// retryWithCode retries a task for which a node lacked a script or a function. After the heal, only a
// node whose memory stays full refuses the code again, so further attempts would just hold up the client.
func (c *client) retryWithCode(t *task) {
	const healedRetries = 2
	if c.env.InChaos() || c.env.Reading {
		c.retry(t)
	} else {
		c.retryUpTo(t, healedRetries)
	}
}

// unhealedAddress reports whether an address belongs to a node that stayed unhealed, that cannot
// serve without one, or that is outside the cluster. Clients go there only when redirected.
func (g *Group) unhealedAddress(address transport.Address) bool {
	return g.env.Facts.PartlyHealed && g.cannotServeAt(address)
}

// cannotServeAt reports whether the node at an address is outside the healed cluster or stuck.
func (g *Group) cannotServeAt(address transport.Address) bool {
	i := g.env.NodeAt(address)
	return i >= 0 && (!g.env.Goals.Goal().Together[i] || g.env.Goals.Goal().Stuck[i])
}

// hasOrphanedSlots reports whether some slots will never be served after the heal. Either their
// owner is gone, or operators left them unassigned, for example by a DELSLOTS that seemed to fail
// and committed later.
func (g *Group) hasOrphanedSlots() bool {
	if g.env.InChaos() {
		return false
	}
	e := g.env.Goals.Goal()
	if g.env.Facts.Reconfigures && g.operatorsDone() && e.State != nil && e.State.AssignedSlots() < slots.Count {
		return true
	}
	if !g.settings.DataLogs {
		return false
	}
	for i := range g.env.Facts.Nodes {
		if g.env.Planned[i].Share > 0 && g.env.Goals.Gone(i) {
			return true
		}
	}
	return false
}

// FinalReadTime is the virtual time over which the final reads are spread.
const FinalReadTime = 100 * time.Millisecond

// FinalReads returns a read of every key that the run has used and that must be served, spread over
// the clients.
func (g *Group) FinalReads() sim.Plan {
	var plan sim.Plan
	g.finalReads = map[string]bool{}
	g.firstFinal = len(g.History.Operations)
	e := g.env.Goals.Goal()
	if len(g.clients) == 0 || !e.Serving {
		return plan
	}
	for i, key := range g.History.keys() {
		if slot := g.History.slot(key); !e.Served.Contains(slot) || g.env.Goals.StuckOpen(slot) {
			continue
		}
		reads := [][]string{workload.ReadAll(key)}
		if compose.Owns(key) {
			reads = compose.FinalReads(key, g.env.Facts.Databases >= compose.Databases)
		}
		for _, read := range reads {
			g.finalReads[readKey(read)] = true
			plan.Inputs = append(plan.Inputs, sim.Input{
				At:   g.env.Now() + time.Duration(i)*time.Microsecond%FinalReadTime,
				Host: workload.ClientName(g.configs[i%len(g.clients)].Number),
				Args: read,
			})
		}
	}
	return plan
}

// StartedFinalReads returns the operations that are final reads. An input of the plan may start
// while they run, and need not be answered.
func (g *Group) StartedFinalReads() []*Operation {
	late := func(op *Operation) bool { return !g.finalReads[readKey(op.Args)] }
	return slices.DeleteFunc(slices.Clone(g.History.Operations[g.firstFinal:]), late)
}

// beforeFinalReads returns how many operations have begun before the final reads.
func (g *Group) beforeFinalReads() int {
	if g.finalReads == nil {
		return len(g.History.Operations)
	}
	return g.firstFinal
}

func readKey(args []string) string { return string(resp.AppendCommand(nil, args...)) }
