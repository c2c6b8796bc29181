package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/cluster/internal/node"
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
		c.World.RunUntil(c.World.Now()+2*node.ReopenAfter, func() bool {
			return !slices.ContainsFunc(c.facts.Nodes, reopensLog)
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

// reopensLog reports whether a node runs and has a failed log. The node may be nil.
func reopensLog(n *facts.Node) bool { return n.IsUp() && !n.Host.Paused() && logFailed(n) }

func logFailed(n *facts.Node) bool {
	return n.Driver.LogFailed(core.NodeLog) || n.Driver.LogFailed(core.DataLog)
}

// awaitService probes a shard until it accepts a write, or until there is an excuse, which it
// returns. The faults have been the same since the given time.
func (c *Cluster) awaitService(shard topology.ShardID, since time.Duration) spec.Condition {
	options := c.nodes.Options(0)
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
	primary := c.facts.Running(shard.Primary)
	if primary == nil || primary.Host.Paused() {
		return false, 0, "its primary does not run"
	}
	answer := c.prober.call(layout.Route(c.env.Addresses[primary.Index]), "SET", key, "1")
	if strings.HasPrefix(answer.text, "OOM") {
		return false, spec.OutOfMemory, ""
	}
	if answer.ok { // the key must not keep an operator from resetting the node
		c.prober.call(layout.Route(c.env.Addresses[primary.Index]), "DEL", key)
	}
	return answer.ok, 0, fmt.Sprintf("%s replies %q", primary.Host.Name(), answer.text)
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
		n := c.working(id, state)
		if n == nil {
			continue
		}
		s.InSync = append(s.InSync, n.Host.Name())
		s.MinInSync = max(s.MinInSync, int(n.Settings.MinInSync), int(n.Settings.MinReplicas)+1)
		if id != shard.Primary && !n.MayTakeOver() {
			s.Manual = append(s.Manual, n.Host.Name())
		}
		if len(shard.Members) > 1 && facts.ListedBoot(shard, id) != n.Boot() {
			s.Restarted = append(s.Restarted, n.Host.Name())
			if c.nodes.TornBoot(n.Index) >= max(facts.ListedBoot(shard, id), 1) {
				s.Torn = append(s.Torn, n.Host.Name())
			}
			if id == shard.Primary && c.isBehind(n, shard) {
				s.Behind = append(s.Behind, n.Host.Name())
			}
		}
	}
	voters := [][]topology.NodeID{state.Voters()}
	for _, id := range state.Voters() { // raft's own sets lag behind the configuration's
		if n := c.facts.Running(id); n != nil {
			status := n.Consensus().Status()
			voters = append(voters, status.Voters, status.Outgoing)
		}
	}
	for _, ids := range voters {
		names := make([]string, len(ids))
		for i, id := range ids {
			if n := c.working(id, state); n != nil {
				names[i] = n.Host.Name()
			}
		}
		s.Quorums = append(s.Quorums, names)
	}
	for _, n := range c.movedSince(state) {
		s.Moved = append(s.Moved, n.Host.Name())
		// Nobody can find this node, so it depends on the addresses in its own configuration.
		for _, peer := range c.movedSince(n.State()) {
			s.Moved = append(s.Moved, peer.Host.Name())
		}
	}
	slices.Sort(s.Moved)
	s.Moved = slices.Compact(s.Moved)
	return s
}

// movedSince returns the running nodes that are not at their address in a configuration.
func (c *Cluster) movedSince(state *topology.State) (moved []*facts.Node) {
	for _, node := range state.Nodes() {
		if n := c.facts.Running(node.ID); n != nil && node.Host != c.env.Addresses[n.Index].Addr().String() {
			moved = append(moved, n)
		}
	}
	return moved
}

// isBehind reports whether another member has applied an entry beyond a primary's log.
func (c *Cluster) isBehind(primary *facts.Node, shard *topology.Shard) bool {
	own := primary.Replication()
	return own != nil && slices.ContainsFunc(shard.Members, func(id topology.NodeID) bool {
		member := c.facts.Running(id)
		replicates := member != nil && member.Replication() != nil
		return replicates && facts.Precedes(own.End(), member.Replication().Applied())
	})
}

// working returns a node if it runs in a configuration's raft group and can write its logs.
func (c *Cluster) working(id topology.NodeID, state *topology.State) *facts.Node {
	n := c.facts.Running(id)
	if n == nil || n.ID() != id || !facts.SameGroup(n.State(), state) || c.facts.Leaving[n.Index] {
		return nil
	}
	if n.Driver.Stopping() || logFailed(n) {
		return nil
	}
	return n
}
