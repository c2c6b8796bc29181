package liveness

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/expectation"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant (liveness): converged nodes run out of work. They stop gossiping updates, settle on
// their voters, and delete expired keys and keys of slots that they do not own.

// maxExpiryDelay is the time that a run leaves for the deletion of an expired key, in addition to
// Config.ExpiryInterval. It does not wait for a key that expires too late for that.
const maxExpiryDelay = time.Second

// briefExpiryWait is the longest TTL that a run with Config.DropBacklog waits for.
const briefExpiryWait = time.Second

// AtRest reports whether no converged node has anything to do in the remaining time. It starts with
// the node that was busy last time, because that probably still is.
func (c *Checks) AtRest(left time.Duration) bool {
	e := c.Goal()
	var found *string
	misplacement := func() string { // it is the same for all nodes
		if found == nil {
			found = new(c.misplacement(e))
		}
		return *found
	}
	for range c.Nodes {
		if e.Together[c.busy] {
			c.work = c.pendingWorkOf(e, c.Nodes[c.busy], left, misplacement)
			if c.work != "" {
				return false
			}
		}
		c.busy = (c.busy + 1) % len(c.Nodes)
	}
	return true
}

// PendingWork describes why AtRest has last returned false.
func (c *Checks) PendingWork() string { return c.Hosts[c.busy].Name() + " " + c.work }

// AwaitsVoters reports whether the cluster's placement may depend on the end of a voter's backoff.
func (c *Checks) AwaitsVoters() bool {
	return cmp.Or(c.zoneImbalance(c.Goal()), c.misplacement(c.Goal())) != ""
}

// pendingWorkOf describes what a converged node still has to do in the remaining time, or returns
// "".
func (c *Checks) pendingWorkOf(e *expectation.Goal, n *facts.Node, left time.Duration, misplacement func() string) string {
	partlyHealed := slices.Contains(e.Nodes, false) // unhealthy nodes cause gossip forever
	if !c.excuses(spec.Rest, spec.PartlyHealed.If(partlyHealed)) && !n.Quiet() {
		return "is still gossiping updates"
	}
	stuck := c.excuses(spec.Rest, spec.NoMember.If(e.Stuck[n.Index]))
	cannotWrite := partlyHealed || n.Driver.LogFailed(core.DataLog)
	if !stuck && !c.excuses(spec.Rest, spec.PartlyHealed.If(cannotWrite)) && n.HoldsWrites() {
		return "still makes writes wait"
	}
	// The leader may replace a voter that has been unavailable for long enough.
	if problem := cmp.Or(c.disagreement(e, n), c.zoneImbalance(e)); problem != "" {
		return problem
	}
	if problem := cmp.Or(c.badVoter(e, n), c.staleKeys(n), misplacement()); problem != "" {
		return problem
	}
	if end, any := n.Space().NextExpiry(); any && !n.IsReplica() && !stuck {
		until, late := time.Duration(end-n.Host.Wall())*time.Millisecond, maxExpiryDelay+c.ExpiryInterval
		if c.DropBacklog {
			left -= expectation.RestTime - briefExpiryWait - late
		}
		if until+late < left {
			return "still has a key that it must expire"
		}
	}
	return c.unfinishedWork(e, n)
}

// zoneImbalance describes a zone that has too many voters, or returns "". While some nodes are
// unhealthy, any placement is accepted.
func (c *Checks) zoneImbalance(e *expectation.Goal) string {
	hasZones := c.Zones >= 2 || c.Repairs
	if !hasZones || e.State == nil || c.excuses(spec.Placement, spec.PartlyHealed.If(slices.Contains(e.Together, false))) {
		return ""
	}
	if e.State != c.checkedZones {
		c.checkedZones = e.State
		c.crowded = crowdedZone(e.State)
	}
	if c.crowded == "" || c.excuses(spec.Placement, c.noQuorum(e)) {
		return ""
	}
	return c.crowded
}

func mayVote(state *topology.State, id topology.NodeID) bool {
	return !state.Excluded(id) && !slices.Contains(state.Draining(), id)
}

func crowdedZone(state *topology.State) string {
	voters, others := map[string]int{}, map[string]int{}
	for _, node := range state.Nodes() {
		if slices.Contains(state.Voters(), node.ID) {
			voters[node.Domain().String()]++
		} else if mayVote(state, node.ID) {
			others[node.Domain().String()]++
		}
	}
	for _, full := range slices.Sorted(maps.Keys(voters)) {
		for _, empty := range slices.Sorted(maps.Keys(others)) {
			if voters[full] > voters[empty]+1 {
				return fmt.Sprintf("sees %d voters in %s but only %d in %s, which has other candidates",
					voters[full], full, voters[empty], empty)
			}
		}
	}
	return ""
}

// badVoter describes a voter that cannot vote although another member could, or returns "". It
// applies only if the run sets VoterReplacement. A failed log is noticed only when there is an
// entry to write.
func (c *Checks) badVoter(e *expectation.Goal, by *facts.Node) string {
	if c.VoterReplacement == 0 {
		return ""
	}
	state := by.State()
	committed := uint64(0)
	for _, n := range c.Nodes {
		if n != nil {
			committed = max(committed, n.Consensus().Applied())
		}
	}
	var idle, able string
	for i, id := range c.IDs {
		unable := !c.Hosts[i].Up() || c.Hosts[i].Paused() ||
			(c.LogFailed(i) && c.Nodes[i].Consensus().Status().Durable < committed)
		switch _, member := state.Node(id); {
		case !member:
		case slices.Contains(state.Voters(), id) && unable:
			idle = c.Hosts[i].Name()
		case !slices.Contains(state.Voters(), id) && !unable && e.Together[i] && mayVote(state, id):
			able = c.Hosts[i].Name()
		}
	}
	if idle == "" || able == "" || c.excuses(spec.Rest, c.noQuorum(e)) {
		return ""
	}
	return fmt.Sprintf("keeps the unavailable voter %s although %s could replace it", idle, able)
}

// staleKeys describes the keys that a node has in another shard's slot, or returns "". In an open
// slot both nodes may have keys. A copy from before `recover` is an orphan, which only an operator
// deletes.
func (c *Checks) staleKeys(n *facts.Node) string {
	e, state := c.Goal(), n.State()
	own, _ := state.ShardOf(n.ID()) // a replica has the keys of its primary
	if c.excuses(spec.Rest, spec.NoMember.If(c.IsGone(own.Primary) || e.Stuck[n.Index])) {
		return "" // only a primary that serves deletes keys
	}
	foreign := n.Space().Occupied().Subtract(state.SlotsOf(own.ID))
	for _, migration := range state.Migrations() {
		// A target may keep the staged keys of a migration that cannot end. Only a source that
		// serves ends a migration, and the target cannot know that its source will never serve
		// again.
		if migration.Target != own.ID {
			continue
		}
		source, _ := state.Shard(migration.Source)
		isDown := spec.NoMember.If(c.IsGone(source.Primary) || !c.CanServe(e, source))
		if c.excuses(spec.Rest, cmp.Or(isDown, c.noQuorum(e))) {
			foreign = foreign.Subtract(migration.Slots)
		}
	}
	for slot, ok := foreign.Next(0); ok; slot, ok = foreign.Next(slot + 1) {
		_, isOpen := state.OpenSlotOf(slot)
		orphan := n.Space().Labels().At(slot).Recoveries+1 < state.Generation
		if owner, assigned := state.Owner(slot); assigned && !isOpen && !orphan {
			return fmt.Sprintf("has %d stale keys in slot %d, which shard %v owns",
				n.Space().Count(slot), slot, owner.ID)
		}
	}
	return ""
}
