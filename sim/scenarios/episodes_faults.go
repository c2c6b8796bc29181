package scenarios

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// This file has the faults of links and machines that need no operator.

// faults draws faults of the nodes from a mix. They begin at once if there is no cluster yet.
func faults(classes sim.FaultMix) episodeFunc {
	return func(e *episode) {
		targets := sim.FaultTargets{Hosts: e.config.NodeNames(), From: time.Second, Until: e.options.Duration}
		if e.config.Nodes[0].Empty {
			targets.From = 0
		}
		targets.Allow = func(f sim.Fault, _ []sim.Fault) bool { return tolerable(e, f) }
		e.drawFaults(classes, targets)
	}
}

// faultsOf draws some of the swarm's kinds of fault in every run, each with about the given pause.
func faultsOf(pause time.Duration, kinds ...sim.FaultKind) episodeFunc {
	var classes sim.FaultMix
	for _, class := range swarmFaults {
		if slices.Contains(kinds, class.Kind) {
			class.On, class.Every = random.Million, pause
			classes = append(classes, class)
		}
	}
	return faults(classes)
}

// partitions draws partitions in one or both directions. The given share of them spares the
// clients' links.
func partitions(pause time.Duration, spared int) episodeFunc {
	return func(e *episode) {
		faultsOf(pause, sim.FaultPartition, sim.FaultPartitionOneWay)(e)
		e.spareClients(e.source, spared)
	}
}

// spareClients limits a share of the plan's network faults to the links between nodes.
func (s *builder) spareClients(source *random.Stream, share int) {
	for i := range s.plan.Faults {
		if f := &s.plan.Faults[i]; f.Kind.Network() && len(f.Peers) == 0 && source.Chance(share) {
			f.Peers = without(s.config.NodeNames(), f.Hosts)
		}
	}
}

// tolerable reports whether a fault is within the fault model, or there are no keys to lose.
func tolerable(e *episode, f sim.Fault) bool {
	return len(e.config.Clients) == 0 || e.config.Tolerates(f)
}

// configurationFaults are the faults that configuration changes must tolerate.
var configurationFaults = sim.FaultMix{
	{Kind: sim.FaultCrash, On: 500_000, Every: 5 * time.Second, Shortest: time.Millisecond, Longest: 5 * time.Second},
	{Kind: sim.FaultKill, On: 500_000, Every: 5 * time.Second, Shortest: time.Millisecond, Longest: time.Second},
	{Kind: sim.FaultPause, On: 300_000, Every: 8 * time.Second, Shortest: 100 * time.Millisecond, Longest: 8 * time.Second},
	{Kind: sim.FaultPartition, On: 300_000, Every: 8 * time.Second, Shortest: 100 * time.Millisecond, Longest: 8 * time.Second},
	{Kind: sim.FaultPartitionOneWay, On: 200_000, Every: 8 * time.Second, Shortest: 100 * time.Millisecond, Longest: 8 * time.Second},
	{Kind: sim.FaultDiskSlow, On: 300_000, Every: 5 * time.Second, Shortest: time.Second, Longest: 5 * time.Second, Least: 2, Most: 200},
}

// outage takes up to a number of nodes away, by one of the kinds of fault.
func outage(nodes int, shortest, longest time.Duration, kinds ...sim.FaultKind) episodeFunc {
	return func(e *episode) {
		f := sim.Fault{At: e.at, Hosts: e.pick(e.config.NodeNames(), 1, nodes), For: e.between(shortest, longest), Kind: kinds[0]}
		if len(kinds) > 1 {
			f.Kind = oneOf(e.source, kinds...)
		}
		if tolerable(e, f) {
			e.fault(f)
		}
	}
}

func anyCoverage(e *episode) { e.config.FullCoverage = e.source.Chance(500_000) }

func pauseClients(e *episode) {
	e.schedule(sim.FaultPause, e.pick(e.config.ClientNames(), 1, 2), e.between(10*time.Millisecond, 10*time.Second))
}

// losePackets makes some nodes lose most of their packets.
func losePackets(e *episode) {
	e.fault(sim.Fault{
		At: e.at, Kind: sim.FaultLoss, Hosts: e.pick(e.config.NodeNames(), 1, 3), Amount: e.source.Between(300_000, 900_000),
		For: e.between(time.Second, 15*time.Second),
	})
}

// smallDatagrams leaves room for so few rumours in a datagram that the others must wait.
func smallDatagrams(e *episode) { e.config.Gossip.MaxPayload = 150 }

// suspectOften turns indirect probes off in half of the runs, so that a node that is cut off from a
// few others is suspected everywhere. Its clients must still get messages.
func suspectOften(e *episode) {
	anyCoverage(e)
	if e.stream("doubts").Chance(500_000) {
		e.config.Gossip.IndirectProbes = 0
	}
	e.workload.Weights[cluster.FamilyChannels] = 10
}

// isolateNonVoters, in some runs, cuts off the non-voters until both sides have declared each other
// dead and gossip has died down. No voter then tries to reach them, so only failure detection can
// reunite the cluster.
func isolateNonVoters(e *episode) {
	voters, err := e.config.Voters()
	if err != nil || len(voters) == len(e.config.Nodes) || !e.source.Chance(300_000) {
		return
	}
	e.at = e.options.Duration / 3
	e.plan.Faults = slices.DeleteFunc(e.plan.Faults, func(f sim.Fault) bool { return f.At+f.For > e.at })
	e.schedule(sim.FaultPartition, without(e.config.NodeNames(), voters), e.options.Duration)
}

// cutSingleLinks cuts the link between two nodes, one pair at a time.
func cutSingleLinks(e *episode) {
	for at := e.source.Exponential(2 * time.Second); at < e.options.Duration; at += e.source.Exponential(2 * time.Second) {
		length := e.between(time.Second, 20*time.Second)
		if pair := e.pick(e.config.NodeNames(), 2, 2); len(pair) == 2 {
			e.fault(sim.Fault{At: at, Kind: sim.FaultPartition, For: length, Hosts: pair[:1], Peers: pair[1:]})
		}
		at += length
	}
}

// holdFaults checks that the shards serve while the last faults go on. Half of these runs end with
// a partition that is partial, or cuts only one direction.
func holdFaults(e *episode) {
	e.config.HoldFaults = true
	if e.source.Chance(500_000) {
		return
	}
	nodes := e.config.NodeNames()
	e.source.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	f := sim.Fault{
		At:    e.options.Duration - e.between(1, e.options.Duration/20),
		Kind:  oneOf(e.source, sim.FaultPartition, sim.FaultPartitionOneWay),
		Hosts: nodes[:1], Peers: nodes[1:oneOf(e.source, len(nodes), 2+e.source.IntN(len(nodes)-1))],
	}
	if e.source.Chance(500_000) {
		f.Hosts, f.Peers = f.Peers, f.Hosts
	}
	e.fault(f)
}

// healOnlySome leaves all nodes but a random subset, or a minimal quorum, partitioned or paused for
// good. The healed nodes must agree with each other, commit changes if they are a quorum, serve
// their own slots if the settings allow it, and answer or reject every request.
func healOnlySome(e *episode) {
	nodes := e.config.NodeNames()
	healed := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return node != nodes[0] && e.source.Chance(400_000) })
	if voters, err := e.config.Voters(); err == nil && e.source.Chance(500_000) {
		healed = e.pick(voters, len(voters)/2+1, len(voters)/2+1)
	}
	// Nodes that changed address need node 1 to find each other.
	if !slices.Contains(healed, nodes[0]) {
		e.plan.Faults = slices.DeleteFunc(e.plan.Faults, func(f sim.Fault) bool { return f.Kind == sim.FaultMove })
	}
	e.at = e.options.Duration - time.Millisecond
	for _, node := range without(nodes, healed) {
		e.config.Nodes[slices.Index(nodes, node)].Unhealed = true
		e.schedule(oneOf(e.source, sim.FaultPartition, sim.FaultPartitionOneWay, sim.FaultClog, sim.FaultPause), []string{node}, 0)
	}
}

// changeWithRelease makes some settings depend on the release that a node runs.
func changeWithRelease(e *episode) { drawUpgrade(&e.config.Upgrade, e.source) }

// addressChanges is the class of faults that restart a node at another IP address: either a fresh
// one or one from a small pool that other nodes may have used.
var addressChanges = sim.FaultClass{
	Kind: sim.FaultMove, On: 250_000, Every: 10 * time.Second, Shortest: 10 * time.Millisecond, Longest: 3 * time.Second, Least: 0, Most: 6,
}

// moveNodes restarts nodes at other IP addresses, as happens to containers: one or two at a time
// and, in some runs, all at once. In case no node can find another at a remembered address,
// operators finally introduce the first node to the rest.
func moveNodes(e *episode) {
	nodes, last := e.config.NodeNames(), max(e.options.Duration-8*time.Second, e.options.Duration/2)
	every(4*time.Second, func(e *episode) {
		if e.at < last {
			f := sim.Fault{At: e.at, Kind: sim.FaultMove, Hosts: e.pick(nodes, 1, 2), Amount: e.source.Between(0, 6)}
			f.For = e.between(time.Millisecond, 2*time.Second)
			e.fault(f)
		}
	})(e)
	if e.source.Chance(500_000) {
		e.fault(sim.Fault{At: e.between(0, last), Kind: sim.FaultMove, Hosts: nodes, Amount: e.source.Between(0, 6), For: time.Second})
	}
	// Each has its own operator, because the first MEET may complete only after the last.
	e.at = max(e.options.Duration-4*time.Second, last)
	for i := 1; i < len(nodes); i++ {
		e.by(i+1).meet(nodes[0], nodes[i])
	}
	e.drawFaults(configurationFaults, sim.FaultTargets{Hosts: nodes, From: time.Second, Until: last})
}

// reuseAddress makes a node take over another's address, so that it receives the other's messages.
func reuseAddress(e *episode) {
	first := 2 + e.source.IntN(len(e.config.Nodes)-2)
	one, other := []string{nodeName(first)}, []string{nodeName(first + 1)}
	// The second move frees the first address, and the third takes it.
	const address = 10
	at, later := e.between(0, e.options.Duration/3), e.between(e.options.Duration/2, e.options.Duration)
	e.fault(sim.Fault{At: at, Kind: sim.FaultMove, Hosts: one, Amount: address, For: time.Millisecond})
	e.fault(sim.Fault{At: later, Kind: sim.FaultMove, Hosts: one, For: e.scale(time.Second)})
	e.fault(sim.Fault{At: later, Kind: sim.FaultMove, Hosts: other, Amount: address, For: time.Millisecond})
}

// skewClocks gives a run the means to revive an expired key. The wall clocks differ by seconds and
// are set back, and expired keys stay stored, because active expiry is rare and clients pause the
// nodes.
func skewClocks(e *episode) {
	const skew = 3 * time.Second
	for i := range e.config.Nodes {
		e.config.Nodes[i].WallOffset = e.between(-skew, skew)
	}
	e.config.ExpiryInterval = e.between(2*time.Second, 5*time.Second)
	e.workload.Weights[cluster.FamilyExpiry], e.workload.Weights[cluster.FamilyPause] = 50, 30
	// The workload touches its keys so often that it would delete them first. These keys are
	// written once, hidden by KEYS, and read once. They share the slots that operators migrate.
	for i := range 150 {
		key := fmt.Sprintf("s{s%d}%d", e.source.IntN(e.workload.Strings), i)
		if i%2 == 1 {
			key = fmt.Sprintf("s{t0}%d", i)
		}
		client, e := e.anyClient(), e.anyTime(75)
		e.ask(client, "SET", key, "v", "PX", "20")
		e.at += 50 * time.Millisecond
		e.ask(client, "keyless", key, "KEYS", "s*")
		e.at += e.between(0, e.options.Duration/4)
		e.ask(client, "GET", key)
	}
	for range e.source.IntN(8) {
		e.fault(sim.Fault{
			At: e.between(min(time.Second, e.options.Duration), e.options.Duration), Kind: sim.FaultWallJump,
			Hosts: []string{e.any("node")}, Amount: -int64(e.between(0, skew)), For: e.between(100*time.Millisecond, time.Second),
		})
	}
}
