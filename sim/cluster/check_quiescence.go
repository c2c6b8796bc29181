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

// overdue is how long a key may outlive its time before active expiry has removed it, beside the
// time between two looks.
const overdue = time.Second

// restTime is the virtual time within which nodes that have converged must have nothing left to do.
const restTime = time.Minute

// silenceCounts is for how many times VoterReplacement a member may stay out of the voters because
// it was silent as one. Its zone may have no other.
const silenceCounts = 21

// rest demands that nodes which have converged come to rest. Keys that end by then must have gone.
func (c *Cluster) rest() {
	// the index of the node that is asked: one that is restless is asked first the next time, since
	// it most likely still is
	at := 0
	var why unrest
	from, synced := c.World.Now(), c.syncsEnd
	limit := from + restTime
	atRest := func() bool {
		e := c.expect()
		for range c.nodes {
			if e.together[at] {
				if why = c.unrest(e, c.nodes[at], limit-c.World.Now()); why != (unrest{}) {
					return false
				}
			}
			at = (at + 1) % len(c.nodes)
		}
		return true
	}
	calm := c.World.RunUntil(limit, atRest)
	if !calm && synced > from {
		limit = synced + restTime
		calm = c.World.RunUntil(limit, atRest)
	}
	if !calm && c.crowded(c.expect()) != "" {
		limit += silenceCounts * cmp.Or(c.Config.VoterReplacement, core.DefaultOptions().VoterReplacement)
		calm = c.World.RunUntil(limit, atRest)
	}
	if !calm && !c.World.Ended() {
		c.World.Fail(sim.Stalled, "rest", fmt.Sprintf("%v after all was well: %s %v", limit-from, c.nodes[at].host.Name(), why))
	}
}

// unrest says what a node that serves, in a healed world, has still to do in the time that is left.
func (c *Cluster) unrest(e *expectation, d *driver, left time.Duration) unrest {
	// with others that are still unwell, there is always news
	if !d.node.Quiet() && !slices.Contains(e.nodes, false) {
		return unrest{rumours: true}
	}
	// The leader may change who votes once it has seen for long enough that somebody cannot.
	if lacks := c.disagreement(e, d); lacks != "" {
		return unrest{lacks: lacks}
	}
	if lacks := c.crowded(e); lacks != "" {
		return unrest{lacks: lacks}
	}
	if lacks := cmp.Or(c.outvoted(e, d), c.leftovers(d)); lacks != "" {
		return unrest{lacks: lacks}
	}
	// A node that sleeps until a key ends notices a jump of the wall clock only when it wakes up.
	// keys wait for a primary
	if end, any := d.node.Space().NextExpiry(); any && !c.plans(sim.FaultWallJump) && !c.replicated() {
		until, late := time.Duration(end-d.host.Wall())*time.Millisecond, overdue+c.Config.ExpiryInterval
		if hidden := d.node.Space().Hidden(); until+late < 0 && hidden.Empty() {
			c.World.Fail(sim.Violation, "expiry", fmt.Sprintf("%s still has a key whose time was over %v ago", d.host.Name(), -until))
		}
		if until+late < left {
			return unrest{expiry: true, until: until}
		}
	}
	return unrest{}
}

// crowded says which zone has voters that another one lacks, or nothing. Where nodes are unwell,
// others vote wherever they are.
func (c *Cluster) crowded(e *expectation) string {
	if c.Config.Zones < 2 || e.state == nil || slices.Contains(e.together, false) || !c.decisive(e) {
		return ""
	}
	voters, others := map[string]int{}, map[string]int{}
	for _, node := range e.state.Nodes() {
		if slices.Contains(e.state.Voters(), node.ID) {
			voters[node.Zone]++
		} else {
			others[node.Zone]++
		}
	}
	for _, full := range slices.Sorted(maps.Keys(voters)) {
		for _, empty := range slices.Sorted(maps.Keys(others)) {
			if voters[full] > voters[empty]+1 {
				return fmt.Sprintf("sees %d voters in %s and %d in %s, where others could vote", voters[full], full, voters[empty], empty)
			}
		}
	}
	return ""
}

// outvoted says which voter cannot vote while a member that could does not, or nothing. The leader
// is to see that soon only where the run says so; that a voter cannot write shows when there is
// something to write.
func (c *Cluster) outvoted(e *expectation, by *driver) string {
	if c.Config.VoterReplacement == 0 || !c.decisive(e) {
		return ""
	}
	state := by.node.State()
	committed := uint64(0)
	for _, d := range c.nodes {
		if d != nil && d.node != nil {
			committed = max(committed, d.node.Consensus().Applied())
		}
	}
	var idle, able string
	for i, id := range c.ids {
		unable := !c.hosts[i].Up() || c.hosts[i].Paused() || c.broken(i) && c.nodes[i].node.Consensus().Status().Durable < committed
		switch _, member := state.Node(id); {
		case !member:
		case slices.Contains(state.Voters(), id) && unable:
			idle = c.hosts[i].Name()
		case !slices.Contains(state.Voters(), id) && !unable && e.together[i]:
			able = c.hosts[i].Name()
		}
	}
	if idle == "" || able == "" {
		return ""
	}
	return fmt.Sprintf("has %s for a voter, which cannot vote, and not %s, which could", idle, able)
}

// unrest is why a node has not come to rest. It is put into words only if it stays so.
type unrest struct {
	rumours bool
	// lacks is what is wrong about the configuration, if it is that.
	lacks string
	// expiry says that there is a key that ends, and until when that is.
	expiry bool
	until  time.Duration
}

func (u unrest) String() string {
	switch {
	case u.rumours:
		return "still spreads rumours"
	case u.lacks != "":
		return u.lacks
	}
	return fmt.Sprintf("still has a key that ends in %v", u.until)
}

// leftovers says which keys a node has that are another one's, or nothing. In a slot that moves key
// by key both have some.
func (c *Cluster) leftovers(d *driver) string {
	state := d.node.State()
	own, _ := state.ShardOf(d.node.ID()) // a replica has the keys of its primary
	foreign := d.node.Space().Occupied().Subtract(state.SlotsOf(own.ID))
	for slot, ok := foreign.Next(0); ok; slot, ok = foreign.Next(slot + 1) {
		_, marked := state.MarkOf(slot)
		if owner, assigned := state.Owner(slot); assigned && !marked {
			return fmt.Sprintf("has %d keys of slot %d, which shard %v owns", d.node.Space().Count(slot), slot, owner.ID)
		}
	}
	return ""
}
