package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim"
)

// Invariant (liveness): converged nodes run out of work. They stop gossiping updates, settle on
// their voters, and delete expired keys and keys of slots that they do not own.

// maxExpiryDelay is how long active expiry may take to delete an expired key, in addition to
// Config.ExpiryInterval.
const maxExpiryDelay = time.Second

// quiesceTime is the virtual time within which converged nodes must run out of work.
const quiesceTime = time.Minute

// briefExpiryWait is the longest TTL that a run with Config.DropBacklog waits for.
const briefExpiryWait = time.Second

// voterBackoffFactor is for how many times VoterReplacement an unresponsive former voter may be
// kept from voting. It may be the only candidate in its zone.
const voterBackoffFactor = 21

// voterChangeTime bounds how long a change of voters takes to reach all nodes.
const voterChangeTime = 10 * time.Second

// quiesce runs until the converged nodes have no work left, and fails the run if they do not. Keys
// that expire by then must have been deleted.
func (c *Cluster) quiesce() {
	at := 0 // start with the node that was busy last time, because it probably still is
	var why pendingWork
	from, synced := c.World.Now(), c.syncsEnd
	limit := from + quiesceTime
	awaitedAt := from
	atRest := func() bool {
		e := c.expect()
		if c.World.Now() > limit-voterChangeTime && c.awaitsVoters() {
			awaitedAt = c.World.Now()
		}
		for range c.nodes {
			if e.together[at] {
				why = c.pendingWorkOf(e, c.nodes[at], limit-c.World.Now())
				if why != (pendingWork{}) {
					return false
				}
			}
			at = (at + 1) % len(c.nodes)
		}
		return true
	}
	quiet := c.World.RunUntil(limit, atRest)
	if !quiet && synced > from {
		limit = synced + quiesceTime
		quiet = c.World.RunUntil(limit, atRest)
	}
	// The backoff may also have ended so late that the change of voters is still under way.
	if !quiet && (c.awaitsVoters() || c.World.Now()-awaitedAt < voterChangeTime) {
		limit += voterBackoffFactor * cmp.Or(c.Config.VoterReplacement, core.DefaultOptions().VoterReplacement)
		quiet = c.World.RunUntil(limit, atRest)
	}
	if !quiet && !c.World.Ended() {
		c.World.Fail(sim.Stalled, "rest", fmt.Sprintf("%v after the cluster converged: %s %v",
			limit-from, c.nodes[at].host.Name(), why))
	}
}

// awaitsVoters reports whether the cluster's placement may depend on the end of a voter's backoff.
func (c *Cluster) awaitsVoters() bool {
	return cmp.Or(c.zoneImbalance(c.expect()), c.misplacement(c.expect())) != ""
}

// pendingWorkOf returns what a converged node still has to do in the remaining time.
func (c *Cluster) pendingWorkOf(e *expectation, d *driver, left time.Duration) pendingWork {
	if !d.node.Quiet() && !slices.Contains(e.nodes, false) { // unhealthy nodes cause gossip forever
		return pendingWork{gossip: true}
	}
	if core.Inspect(d.node).HoldsWrites() && !slices.Contains(e.nodes, false) && !e.stuck[d.index] &&
		d.data.failure == nil {
		return pendingWork{problem: "still makes writes wait"}
	}
	// The leader may replace a voter that has been unavailable for long enough.
	if problem := c.disagreement(e, d); problem != "" {
		return pendingWork{problem: problem}
	}
	if problem := c.zoneImbalance(e); problem != "" {
		return pendingWork{problem: problem}
	}
	if problem := cmp.Or(c.badVoter(e, d), c.staleKeys(d), c.misplacement(e)); problem != "" {
		return pendingWork{problem: problem}
	}
	if end, any := d.node.Space().NextExpiry(); any && !d.facts.IsReplica() && !e.stuck[d.index] {
		until, late := time.Duration(end-d.host.Wall())*time.Millisecond, maxExpiryDelay+c.Config.ExpiryInterval
		d.facts.ExpiryAwaited.Emit(late)
		if c.Config.DropBacklog {
			left -= quiesceTime - briefExpiryWait - late
		}
		if until+late < left {
			return pendingWork{expiry: true, until: until}
		}
	}
	return pendingWork{}
}

// zoneImbalance describes a zone that has too many voters, or returns "". While some nodes are
// unhealthy, any placement is accepted.
func (c *Cluster) zoneImbalance(e *expectation) string {
	hasZones := c.Config.Zones >= 2 || c.Config.repairs()
	if !hasZones || e.state == nil || slices.Contains(e.together, false) || !c.hasQuorum(e) {
		return ""
	}
	voters, others := map[string]int{}, map[string]int{}
	for _, node := range e.state.Nodes() {
		if slices.Contains(e.state.Voters(), node.ID) {
			voters[node.Domain().String()]++
		} else if !e.state.Excluded(node.ID) {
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
func (c *Cluster) badVoter(e *expectation, by *driver) string {
	if c.Config.VoterReplacement == 0 || !c.hasQuorum(e) {
		return ""
	}
	state := by.node.State()
	committed := uint64(0)
	for _, d := range c.nodes {
		if d.hasNode() {
			committed = max(committed, d.node.Consensus().Applied())
		}
	}
	var idle, able string
	for i, id := range c.ids {
		unable := !c.hosts[i].Up() || c.hosts[i].Paused() ||
			(c.logFailed(i) && c.nodes[i].node.Consensus().Status().Durable < committed)
		switch _, member := state.Node(id); {
		case !member:
		case slices.Contains(state.Voters(), id) && unable:
			idle = c.hosts[i].Name()
		case !slices.Contains(state.Voters(), id) && !unable && e.together[i] && !state.Excluded(id):
			able = c.hosts[i].Name()
		}
	}
	if idle == "" || able == "" {
		return ""
	}
	return fmt.Sprintf("keeps the unavailable voter %s although %s could replace it", idle, able)
}

// pendingWork is why a node is not quiescent. It is formatted only if the run fails.
type pendingWork struct {
	gossip bool
	// problem describes a problem with the configuration or with stale keys.
	problem string
	// expiry is set if a key is about to expire, after the time until.
	expiry bool
	until  time.Duration
}

func (u pendingWork) String() string {
	switch {
	case u.gossip:
		return "is still gossiping updates"
	case u.problem != "":
		return u.problem
	}
	return fmt.Sprintf("still has a key that expires in %v", u.until)
}

// staleKeys describes the keys that a node has in another shard's slot, or returns "". In an open
// slot both nodes may have keys. A copy from before `recover` is an orphan, which only an operator
// deletes.
func (c *Cluster) staleKeys(d *driver) string {
	e, state := c.expect(), d.node.State()
	own, _ := state.ShardOf(d.node.ID()) // a replica has the keys of its primary
	if c.isGone(own.Primary) || e.stuck[d.index] {
		return "" // only a primary that serves deletes keys
	}
	foreign := d.node.Space().Occupied().Subtract(state.SlotsOf(own.ID))
	for _, migration := range state.Migrations() {
		// A target may keep the staged keys of a migration that cannot end. Only a source that
		// serves ends a migration, and the target cannot know that its source will never serve
		// again.
		source, _ := state.Shard(migration.Source)
		if migration.Target == own.ID && (c.isGone(source.Primary) || !c.canServe(e, source) || !c.hasQuorum(e)) {
			foreign = foreign.Subtract(migration.Slots)
		}
	}
	for slot, ok := foreign.Next(0); ok; slot, ok = foreign.Next(slot + 1) {
		_, isOpen := state.OpenSlotOf(slot)
		orphan := d.node.Space().Labels().At(slot).Recoveries+1 < state.Generation
		if owner, assigned := state.Owner(slot); assigned && !isOpen && !orphan {
			return fmt.Sprintf("has %d stale keys in slot %d, which shard %v owns",
				d.node.Space().Count(slot), slot, owner.ID)
		}
	}
	return ""
}
