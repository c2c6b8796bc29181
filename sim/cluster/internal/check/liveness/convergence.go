// Package liveness checks that the healed cluster converges, and then runs out of work. The run
// polls these checks, and has stalled if one still describes a problem when its time is up.
// While the faults last, it checks that each node detects failures.
package liveness

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/expectation"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant (liveness): after the heal, the healed nodes are up, consider each other alive, have
// the same configuration, and serve every slot that they can serve without the other nodes.

// Checks are the checks of one run.
type Checks struct {
	*expectation.Tracker
	// checkedZones is the configuration that zoneImbalance examined last, and crowded its result.
	checkedZones *topology.State
	crowded      string
	misplaced    misplaced
	// busy is the index of the node that AtRest has last found to have work, and work is that work.
	busy int
	work string
	// lagging is the index of the node that Converged has last found wanting, and peer that of the
	// node about which one was last wrong.
	lagging, peer int
	// incomplete has the boots that have been a primary with only part of a full sync.
	incomplete []*facts.Node
}

// New returns the checks of a run.
func New(goals *expectation.Tracker) *Checks {
	c := &Checks{Tracker: goals}
	goals.Booted.Subscribe(func(n *facts.Node) {
		n.StepReturns.Subscribe(func(*facts.Step) {
			if n.PrimaryTerm() > 0 && n.Replication().Incomplete() && !slices.Contains(c.incomplete, n) {
				c.incomplete = append(c.incomplete, n)
			}
		})
	})
	return c
}

// AnyNeedsTakeover reports whether NeedsTakeover holds for some node.
func (c *Checks) AnyNeedsTakeover() bool { return slices.ContainsFunc(c.incomplete, c.NeedsTakeover) }

// excuses reports whether a check must let the cluster pass under a condition, which may be 0.
func (c *Checks) excuses(check spec.Check, under spec.Condition) bool {
	return c.Oracle.Poll(check, spec.Case{To: c.Now(), Under: under})
}

// excusesNode is excuses for one node.
func (c *Checks) excusesNode(check spec.Check, index int, under spec.Condition) bool {
	here := c.NodeCase(index)
	here.Under = under
	return c.Oracle.Poll(check, here)
}

// noQuorum returns the condition under which the configuration cannot change, if it holds.
func (c *Checks) noQuorum(e *expectation.Goal) spec.Condition {
	return spec.NoMajority.If(!c.HasQuorum(e))
}

// Converged reports whether WhyNotConverged finds nothing. A run asks after each event, so it
// begins with the reason that it found last, which probably still holds.
func (c *Checks) Converged() bool {
	e := c.Goal()
	if n, peer := c.Nodes[c.lagging], c.Nodes[c.peer]; e.Together[c.lagging] && e.Together[c.peer] && n.IsUp() && peer.IsUp() {
		if n.State().Stamp() != peer.State().Stamp() || n.Health(c.IDs[c.peer]) != topology.Alive {
			return false
		}
	}
	for range c.Nodes {
		if c.WhyNotConverged(e, c.lagging) != "" {
			return false
		}
		c.lagging = (c.lagging + 1) % len(c.Nodes)
	}
	return true
}

// WhyNotConverged describes how a node falls short of the expectation, or returns "".
func (c *Checks) WhyNotConverged(e *expectation.Goal, index int) string {
	n := c.Nodes[index]
	switch {
	case c.shouldFence(e, index) && !n.Fenced():
		return "has lost its disk and has not fenced itself, although its old cluster still sends to it"
	case !e.Nodes[index]:
		return ""
	case !n.IsUp():
		return "is down"
	case n.Host.Paused():
		return "is paused"
	case n.Driver.MayBeDeparting():
		return "may be shutting down"
	case c.isForgotten(e, index):
		return "has not learned that the cluster forgot it"
	case !e.Together[index]:
		return ""
	case !c.excusesNode(spec.Serving, index, spec.NoMember.If(!e.Serving || e.Stuck[index])) && !n.Serving():
		return "is not serving"
	}
	for i, id := range c.IDs {
		if _, member := n.State().Node(id); e.Together[i] && !member {
			return "is in a cluster without " + c.Hosts[i].Name()
		}
		if e.Together[i] && n.Health(id) != topology.Alive {
			c.peer = i
			return fmt.Sprintf("sees %s as %v", c.Hosts[i].Name(), n.Health(id))
		}
	}
	if problem := c.wrongAddress(e, n); problem != "" {
		return problem
	}
	return c.disagreement(e, n)
}

// shouldFence reports whether a node must fence itself. It has lost its disk, has started again
// with cluster-init, and is now alone in a new cluster. Its old cluster still lists it, and keeps
// sending to its address.
func (c *Checks) shouldFence(e *expectation.Goal, index int) bool {
	foundsAgain := c.Members[index].Init && c.Gone(index) && c.StartErrors[index] == nil
	if !foundsAgain || e.State == nil || c.excuses(spec.Fencing, 0) {
		return false
	}
	_, member := e.State.Node(c.IDs[index])
	return member && e.State.AssignedSlots() > 0 && slices.Contains(e.Together, true) &&
		len(c.Nodes[index].State().Nodes()) == 1
}

// isForgotten reports whether a node still considers itself a member of a cluster that has
// forgotten it. Any member that it contacts should tell it.
func (c *Checks) isForgotten(e *expectation.Goal, index int) bool {
	if e.State == nil || !c.Leaving[index] {
		return false
	}
	state := c.Nodes[index].State()
	_, member := e.State.Node(c.IDs[index])
	if member || state.Cluster != e.State.Cluster || state.Stamp().Newer(e.State.Stamp()) {
		return false
	}
	cannotLearn := cmp.Or(spec.FailedNodeLog.If(c.LogFailed(index)), spec.NoAddress.If(!c.canFindMember(e, index)))
	return !c.excusesNode(spec.Serving, index, cannotLearn)
}

// canFindMember reports whether a node has seed peers, or knows an address at which a healthy
// member still is. Only it can make contact, because members send nothing to a forgotten node.
func (c *Checks) canFindMember(e *expectation.Goal, index int) bool {
	if !c.HasFault(sim.FaultMove) || c.Members[index].HasSeeds {
		return true
	}
	for i := range c.Nodes {
		if e.Together[i] && c.Nodes[index].Driver.KnowsAddress(i) {
			return true
		}
	}
	return false
}

// disagreement describes how a healthy node's configuration has not converged, or returns "".
// Without a quorum, the healthy nodes need only have the same version.
func (c *Checks) disagreement(e *expectation.Goal, n *facts.Node) string {
	for i, other := range c.Nodes {
		if e.Together[i] && other != nil && other.State().Stamp() != n.State().Stamp() {
			c.peer = i
			return fmt.Sprintf("has configuration version %d, but %s has %d",
				n.State().Version, other.Name, other.State().Version)
		}
	}
	if c.RestoredVoters[n.Index] && n.InRaftGroup() && !c.excusesNode(spec.Serving, n.Index, c.noQuorum(e)) {
		if leader := c.Running(n.Consensus().Leader()); leader == nil || n.Consensus().Applied() < leader.Consensus().Applied() {
			return "was restored, and has not caught up with the raft leader"
		}
	}
	if c.mustCommit(e, n.Index, !n.Idle()) {
		return "has a pending configuration change"
	}
	return ""
}

// mustCommit reports whether a node has a change that it must get committed.
func (c *Checks) mustCommit(e *expectation.Goal, index int, hasChange bool) bool {
	unable := spec.FailedNodeLog.If(c.LogFailed(index))
	if hasChange && unable == 0 {
		unable = c.noQuorum(e)
	}
	return !c.excusesNode(spec.Convergence, index, unable) && hasChange
}

// wrongAddress describes a peer whose address is outdated in a node's configuration, or returns "".
// That is allowed without a quorum, and for a peer whose log is damaged or has failed. A single
// node may have no address, because it has no peer to learn it from.
func (c *Checks) wrongAddress(e *expectation.Goal, n *facts.Node) string {
	var buffer [64]byte
	for i, id := range c.IDs {
		if !e.Together[i] {
			continue
		}
		address, learned := c.Announced(i)
		node, _ := n.State().Node(id)
		outdated := node.Host != string(address.AppendTo(buffer[:0])) && (node.Host != "" || !learned)
		if outdated && c.mustCommit(e, i, true) {
			return fmt.Sprintf("has %s at address %s instead of %v", c.Hosts[i].Name(), node.Host, address)
		}
	}
	return ""
}

// DivergedReplica describes a replica whose data differ from its primary's, or returns "". A
// replica whose primary was not healed is exempt.
func (c *Checks) DivergedReplica() string {
	if !c.Replicated {
		return ""
	}
	e := c.Goal()
	for i, n := range c.Nodes {
		if !e.Together[i] || c.excusesNode(spec.Serving, i, spec.NoMember.If(e.Stuck[i])) {
			continue
		}
		own, _ := n.State().ShardOf(n.ID())
		at := c.IndexOf(own.Primary)
		if at < 0 || at == i || !e.Together[at] {
			continue
		}
		// This runs after each event, so it computes the digests only if the sizes agree.
		primary, replica := c.Nodes[at].Space(), n.Space()
		if primary.Len() != replica.Len() || primary.Digest() != replica.Digest() {
			return n.Name + " has different data than its primary"
		}
	}
	return ""
}
