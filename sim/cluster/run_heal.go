package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/expectation"
	"github.com/ember-cluster/ember/transport"
)

// This file ends the faults, and tells the clients what is worth trying afterwards.

// heal ends the chaos phase for all clients and operators, and for all nodes but the unhealed ones.
func (c *Cluster) heal() {
	core := append(c.Config.ClientNames(), c.Config.OperatorNames()...)
	if c.prober != nil {
		core = append(core, proberHost)
	}
	if c.lifetime != nil {
		core = append(core, lifetimeHost)
	}
	for i, h := range c.env.Hosts {
		if c.env.Goals.Healed(i) {
			core = append(core, h.Name())
		}
	}
	if len(core) == len(c.World.Hosts()) {
		c.World.Heal()
		c.facts.Oracle.Heal(c.World.Now())
		c.facts.PartlyHealed = c.facts.Replicated && c.facts.HasFault(sim.FaultWipe)
		return
	}
	c.World.HealAmong(core...)
	c.facts.PartlyHealed = true
}

// worthTrying reports whether an operation that starts now can be answered. Clients skip the
// others, because each would cost many timeouts.
func (c *Cluster) worthTrying(t *task) bool {
	if c.env.DropsBacklog() || (t.keyed && c.env.Goals.StuckOpen(t.slot)) {
		return false
	}
	if !c.facts.PartlyHealed && !c.hasOrphanedSlots() {
		return true
	}
	e := c.env.Goals.Goal()
	return e.Serving && (!t.keyed || e.Served.Contains(t.slot))
}

// unhealedAddress reports whether an address belongs to a node that stayed unhealed, that cannot
// serve without one, or that is outside the cluster. Clients go there only when redirected.
func (c *Cluster) unhealedAddress(address transport.Address) bool {
	return c.facts.PartlyHealed && c.cannotServeAt(address)
}

// cannotServeAt reports whether the node at an address is outside the healed cluster or stuck.
func (c *Cluster) cannotServeAt(address transport.Address) bool {
	i := c.env.NodeAt(address)
	return i >= 0 && (!c.env.Goals.Goal().Together[i] || c.env.Goals.Goal().Stuck[i])
}

// hasOrphanedSlots reports whether some slots will never be served after the heal. Either their
// owner is gone, or operators left them unassigned, for example by a DELSLOTS that seemed to fail
// and committed later.
func (c *Cluster) hasOrphanedSlots() bool {
	if c.World.Now() < c.env.Chaos {
		return false
	}
	e := c.env.Goals.Goal()
	if c.facts.Reconfigures && c.operatorsDone() && e.State != nil && e.State.AssignedSlots() < slots.Count {
		return true
	}
	if c.Config.AppendFsync == "" {
		return false
	}
	for i := range c.facts.Nodes {
		if c.Config.Nodes[i].Share > 0 && c.env.Goals.Gone(i) {
			return true
		}
	}
	return false
}

// operatorsDone reports whether the world is healed and all operators have finished.
func (c *Cluster) operatorsDone() bool {
	return c.World.Now() >= c.env.Chaos && !slices.ContainsFunc(c.operators, func(o *operator) bool {
		return o == nil || !o.idle()
	})
}

// awaitFinished runs until the nodes have finished what they have begun, and have converged again.
// It reports whether the run goes on.
func (c *Cluster) awaitFinished() bool {
	limit := max(c.World.Now(), c.env.SyncsEnd) + expectation.RestTime
	if c.World.RunUntil(limit, func() bool { return c.liveness.Finished() && c.converged() }) {
		return true
	}
	if !c.liveness.Finished() && !c.World.Ended() {
		c.failRest(expectation.RestTime)
	}
	return c.await(limit, c.converged)
}

// failRest fails a run whose nodes still have work after the given time.
func (c *Cluster) failRest(waited time.Duration) {
	c.World.Fail(sim.Stalled, "rest", fmt.Sprintf("%v after the cluster converged: %s", waited, c.liveness.PendingWork()))
}

// voterBackoffFactor is for how many times VoterReplacement an unresponsive former voter may be
// kept from voting. It may be the only candidate in its zone.
const voterBackoffFactor = 21

// voterChangeTime bounds how long a change of voters takes to reach all nodes.
const voterChangeTime = 10 * time.Second

// quiesce runs until the converged nodes have no work left, and fails the run if they do not. Keys
// that expire by then must have been deleted.
func (c *Cluster) quiesce() {
	from, synced := c.World.Now(), c.env.SyncsEnd
	limit := from + expectation.RestTime
	awaitedAt := from
	atRest := func() bool {
		if c.World.Now() > limit-voterChangeTime && c.liveness.AwaitsVoters() {
			awaitedAt = c.World.Now()
		}
		return c.liveness.AtRest(limit - c.World.Now())
	}
	quiet := c.World.RunUntil(limit, atRest)
	if !quiet && synced > from {
		limit = synced + expectation.RestTime
		quiet = c.World.RunUntil(limit, atRest)
	}
	// The backoff may also have ended so late that the change of voters is still under way.
	if !quiet && (c.liveness.AwaitsVoters() || c.World.Now()-awaitedAt < voterChangeTime) {
		limit += voterBackoffFactor * cmp.Or(c.Config.VoterReplacement, core.DefaultOptions().VoterReplacement)
		quiet = c.World.RunUntil(limit, atRest)
	}
	if !quiet && !c.World.Ended() {
		c.failRest(limit - from)
	}
}
