package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/expectation"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// This file ends the faults, and waits until the nodes are at rest.

// heal ends the chaos phase for all clients and operators, and for all nodes but the unhealed ones.
func (c *Cluster) heal() {
	core := append(c.Config.ClientNames(), c.Config.OperatorNames()...)
	if c.drills != nil {
		core = append(core, c.drills.HostName())
	}
	for _, probe := range c.probes.all {
		core = append(core, probe.HostName())
	}
	for i, h := range c.env.Hosts {
		if c.env.Goals.Healed(i) {
			core = append(core, h.Name())
		}
	}
	if len(core) == len(c.World.Hosts()) {
		c.World.Heal()
		c.facts.Oracle.Heal(c.World.Now())
		c.facts.PartlyHealed = (c.facts.Replicated || c.Config.Rejoins) && c.facts.HasFault(sim.FaultWipe)
		return
	}
	c.World.HealAmong(core...)
	c.facts.PartlyHealed = true
}

// voterBackoffFactor is for how many times VoterReplacement an unresponsive former voter may be
// kept from voting. It may be the only candidate in its zone.
const voterBackoffFactor = 21

// voterChangeTime bounds how long a change of voters takes to reach all nodes.
const voterChangeTime = 10 * time.Second

// rejoinLeases bounds how long a replica stays out of the in-sync set: 10 leases of probation, and a
// few to join. That exceeds expectation.RestTime only if the lease is long.
const rejoinLeases = 15

// quiesce runs until the converged nodes have no work left, and fails the run if they do not. Keys
// that expire by then must have been deleted.
func (c *Cluster) quiesce() {
	from, synced := c.World.Now(), c.env.SyncsEnd
	limit := from + expectation.RestTime
	awaitedAt := from
	atRest := func() bool {
		c.reportProgress()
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
	if rejoined := max(from, synced) + rejoinLeases*c.Config.Lease; !quiet && rejoined > limit {
		limit = rejoined
		quiet = c.World.RunUntil(limit, atRest)
	}
	replacement := cmp.Or(c.Config.VoterReplacement, core.DefaultOptions().VoterReplacement)
	if replaced := from + replacement + voterChangeTime; !quiet && replaced > limit && slices.ContainsFunc(c.facts.Nodes, cannotVote) {
		limit = replaced
		quiet = c.World.RunUntil(limit, atRest)
	}
	// The backoff may also have ended so late that the change of voters is still under way.
	if !quiet && (c.liveness.AwaitsVoters() || c.World.Now()-awaitedAt < voterChangeTime) {
		limit += voterBackoffFactor * replacement
		quiet = c.World.RunUntil(limit, atRest)
	}
	if !quiet && !c.World.Ended() {
		c.World.Fail(sim.Stalled, "rest", fmt.Sprintf("%v after the cluster converged: %s", limit-from, c.liveness.PendingWork()))
	}
}

// cannotVote reports whether a node is listed as a voter but has no raft log. The leader replaces
// it only after VoterReplacement.
func cannotVote(n *facts.Node) bool {
	return n != nil && slices.Contains(n.State().Voters(), n.ID()) && n.Consensus().Role() == consensus.Observer
}
