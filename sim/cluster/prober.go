package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: while the faults stay as they are, each shard accepts a client's write within three
// deadlines, unless the specification lets it be down. This check sees a node only through its
// client port, so it does not matter how the nodes get there.

const (
	// proberHost is the client of this check. No fault affects it.
	proberHost = "prober"
	// holdDeadlines is for how many of spec.Deadline the faults are held at most.
	holdDeadlines = 3
)

// holdFaults makes the current outages of nodes and of their links last until the heal, and ends
// all other faults. It returns the former.
func (c *Cluster) holdFaults() (all []sim.Fault) {
	now, nodes := c.World.Now(), c.Config.NodeNames()
	active := c.facts.Oracle.Active(now)
	for _, f := range active {
		c.env.Lift(f)
	}
	for _, f := range active {
		held := sim.Fault{At: now, Kind: f.Kind, Hosts: among(nodes, f.Hosts, true)}
		switch f.Kind {
		case sim.FaultPartition, sim.FaultPartitionOneWay, sim.FaultClog:
			held.Peers = among(nodes, f.Peers, true)
			if len(f.Peers) == 0 {
				held.Peers = among(nodes, f.Hosts, false)
			}
		case sim.FaultCrash, sim.FaultKill, sim.FaultPause:
		default:
			continue
		}
		if len(held.Hosts) == 0 || (held.Kind.Network() && len(held.Peers) == 0) {
			continue
		}
		c.env.AddFault(held)
		if err := c.World.Apply(held); err != nil {
			panic("cluster: " + err.Error())
		}
		all = append(all, held)
	}
	return all
}

// among returns those of the nodes that are in hosts, or those that are not.
func among(nodes, hosts []string, in bool) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return slices.Contains(hosts, node) != in })
}

// checkLiveness holds the faults until each shard has accepted a write. If they let a shard be
// down, it ends the oldest and tries again, as long as one remains.
func (c *Cluster) checkLiveness() {
	held := c.holdFaults()
	var waiting []topology.ShardID
	for _, shard := range c.env.NewestState().Shards() {
		if !c.env.NewestState().SlotsOf(shard.ID).Empty() {
			waiting = append(waiting, shard.ID)
		}
	}
	for ; ; held = held[1:] {
		c.World.Run(c.World.Now() + time.Millisecond) // the lifted faults end
		c.World.RunUntil(c.World.Now()+2*reopenAfter, func() bool {
			return !slices.ContainsFunc(c.nodes, (*driver).reopensLog)
		})
		since, last := c.World.Now(), len(held) <= 1
		waiting = slices.DeleteFunc(waiting, func(shard topology.ShardID) bool {
			excuse := c.awaitService(shard, since)
			if excuse != 0 && !last {
				return false
			}
			c.facts.Oracle.Excuses(spec.Liveness, spec.Case{Under: excuse})
			return true
		})
		if len(waiting) == 0 {
			return
		}
		c.env.Lift(held[0])
	}
}

// reopensLog reports whether a node runs and has a failed log.
func (d *driver) reopensLog() bool {
	runs := d != nil && d.host.Up() && !d.host.Paused()
	return runs && (d.nodeLog.failure != nil || d.data.failure != nil)
}

// awaitService probes a shard until it accepts a write, or until there is an excuse, which it
// returns. The faults have been the same since the given time.
func (c *Cluster) awaitService(shard topology.ShardID, since time.Duration) spec.Condition {
	options := c.nodeOptions(0)
	slowest := slices.MaxFunc(c.Config.Nodes, func(a, b NodeConfig) int {
		return cmp.Compare(a.DiskLatency, b.DiskLatency)
	})
	lease := options.Replication.Lease
	limit := holdDeadlines * spec.Deadline(lease, options.Replication.Grace, options.Consensus.ElectionTimeout, slowest.DiskLatency)
	for !c.World.Ended() {
		served, excuse, reply := c.probe(shard)
		if served || excuse != 0 {
			return excuse
		}
		if c.World.Now() > max(since, c.env.SyncsEnd)+limit {
			c.World.Fail(sim.Stalled, "liveness", fmt.Sprintf(
				"a shard has accepted no write for %v, although an in-sync member reaches a majority of the voters: %s",
				limit, reply))
		}
		c.World.Run(c.World.Now() + lease/2)
	}
	return 0
}

// probe sends a write to a shard's primary, unless the shard may be down.
func (c *Cluster) probe(id topology.ShardID) (served bool, excuse spec.Condition, reply string) {
	state := c.env.NewestState()
	key := probeKey(state, id)
	if key == "" {
		return false, spec.Migrating, ""
	}
	shard, _ := state.Shard(id)
	if excuse := c.facts.Oracle.Outage(c.serviceOf(state, &shard), c.World.Now()); excuse != 0 {
		return false, excuse, ""
	}
	mayBeDown := func(other topology.Shard) bool {
		return !state.SlotsOf(other.ID).Empty() && c.facts.Oracle.Outage(c.serviceOf(state, &other), c.World.Now()) != 0
	}
	if c.Config.FullCoverage && (state.AssignedSlots() < slots.Count || slices.ContainsFunc(state.Shards(), mayBeDown)) {
		return false, spec.Uncovered, ""
	}
	primary := c.driverOf(shard.Primary)
	if primary == nil || primary.host.Paused() {
		return false, 0, "its primary does not run"
	}
	answer := c.prober.call(layout.Route(c.env.Addresses[primary.index]), "SET", key, "1")
	if strings.HasPrefix(answer.text, "OOM") {
		return false, spec.OutOfMemory, ""
	}
	if answer.ok { // the key must not keep an operator from resetting the node
		c.prober.call(layout.Route(c.env.Addresses[primary.index]), "DEL", key)
	}
	return answer.ok, 0, fmt.Sprintf("%s replies %q", primary.host.Name(), answer.text)
}

// probeKey returns a key in a slot of a shard that is not migrating, or "".
func probeKey(state *topology.State, shard topology.ShardID) string {
	stable := stableSlots(state, shard)
	key := append(make([]byte, 0, 16), "probe"...)
	for i := int64(0); !stable.Empty(); i++ {
		if numbered := strconv.AppendInt(key, i, 10); stable.Contains(slots.Of(numbered)) {
			return string(numbered)
		}
	}
	return ""
}

// serviceOf describes a shard to the specification.
func (c *Cluster) serviceOf(state *topology.State, shard *topology.Shard) *spec.Service {
	s := &spec.Service{MinInSync: 1}
	for _, id := range shard.InSync {
		d := c.working(id, state)
		if d == nil {
			continue
		}
		s.InSync = append(s.InSync, d.host.Name())
		s.MinInSync = max(s.MinInSync, int(d.facts.Settings.MinInSync), int(d.facts.Settings.MinReplicas)+1)
		if id != shard.Primary && !d.facts.MayTakeOver() {
			s.Manual = append(s.Manual, d.host.Name())
		}
		if len(shard.Members) > 1 && facts.ListedBoot(shard, id) != d.node.Boot() {
			s.Restarted = append(s.Restarted, d.host.Name())
			if d.tornBoot >= max(facts.ListedBoot(shard, id), 1) {
				s.Torn = append(s.Torn, d.host.Name())
			}
			if id == shard.Primary && c.isBehind(d, shard) {
				s.Behind = append(s.Behind, d.host.Name())
			}
		}
	}
	voters := [][]topology.NodeID{state.Voters()}
	for _, id := range state.Voters() { // raft's own sets lag behind the configuration's
		if d := c.driverOf(id); d != nil {
			status := d.node.Consensus().Status()
			voters = append(voters, status.Voters, status.Outgoing)
		}
	}
	for _, ids := range voters {
		names := make([]string, len(ids))
		for i, id := range ids {
			if d := c.working(id, state); d != nil {
				names[i] = d.host.Name()
			}
		}
		s.Quorums = append(s.Quorums, names)
	}
	for _, d := range c.movedSince(state) {
		s.Moved = append(s.Moved, d.host.Name())
		// Nobody can find this node, so it depends on the addresses in its own configuration.
		for _, peer := range c.movedSince(d.node.State()) {
			s.Moved = append(s.Moved, peer.host.Name())
		}
	}
	slices.Sort(s.Moved)
	s.Moved = slices.Compact(s.Moved)
	return s
}

// movedSince returns the running nodes that are not at their address in a configuration.
func (c *Cluster) movedSince(state *topology.State) (moved []*driver) {
	for _, node := range state.Nodes() {
		if d := c.driverOf(node.ID); d != nil && node.Host != c.env.Addresses[d.index].Addr().String() {
			moved = append(moved, d)
		}
	}
	return moved
}

// isBehind reports whether another member has applied an entry beyond a primary's log.
func (c *Cluster) isBehind(primary *driver, shard *topology.Shard) bool {
	own := primary.node.Replication()
	return own != nil && slices.ContainsFunc(shard.Members, func(id topology.NodeID) bool {
		member := c.driverOf(id)
		replicates := member != nil && member.node.Replication() != nil
		return replicates && facts.Precedes(own.End(), member.node.Replication().Applied())
	})
}

// working returns a node if it runs in a configuration's raft group and can write its logs.
func (c *Cluster) working(id topology.NodeID, state *topology.State) *driver {
	d := c.driverOf(id)
	if d == nil || d.node.ID() != id || !facts.SameGroup(d.node.State(), state) || c.facts.Leaving[d.index] {
		return nil
	}
	if d.stopping || d.nodeLog.failure != nil || d.data.failure != nil {
		return nil
	}
	return d
}
