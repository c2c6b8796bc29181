package scenarios

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// selfRepair is a swarm run that always has a policy.
var selfRepair = clusterScenario("self-repair", "a cluster places its own shards and replicas while nodes are wiped and zones are lost",
	defaults{},
	func(s *builder) {
		s.withOperators, s.config.DropBacklog, s.alwaysRepairs = true, true, true
		s.drawLength()
		drawSwarm(s, 0)
	})

// drawPlacement gives some runs a policy, uneven zones and spare nodes. The cluster then rearranges
// the shards that were drawn, while operators change the policy, a node returns with an empty disk,
// or a zone is lost.
func (s *builder) drawPlacement() {
	config, source := &s.config, random.Derive(s.options.Seed, "placement")
	if !source.Chance(120_000) && !s.alwaysRepairs || !s.withOperators || s.removesNodes() || s.focus == onQuiet || config.Databases > 0 {
		return
	}
	config.Placement.Members, config.Placement.Shards = oneOf(source, 1, 2, 2, 2, 2, 3), oneOf(source, 0, 1, 2, 2, 3)
	config.Placement.Voters = oneOf(source, 0, 0, 3, 5)
	config.VoterReplacement = s.scale(source.Duration(2*time.Second, 8*time.Second))
	config.Settle = max(config.Settle, time.Minute)
	drawn := len(config.Nodes)
	if s.options.Nodes == 0 && source.Chance(500_000) {
		config.Nodes = append(config.Nodes, cluster.NodeConfig{DiskLatency: time.Millisecond})
	}
	zones, uneven := 2+source.IntN(2), source.Chance(400_000)
	for i := range config.Nodes {
		p := &config.Nodes[i].Placement
		if p.Zone, p.NonVoter = 1+i%zones, i > 0 && source.Chance(80_000); uneven {
			p.Zone = oneOf(source, -1, 1, 1, 2, zones)
		}
	}
	e := episode{builder: s, source: source, operator: s.newOperator()}
	for e.wait(30 * time.Second); e.at < s.options.Duration; e.wait(30 * time.Second) {
		e.send(e.any("node"), append([]string{"CLUSTER", "PLACEMENT"}, oneOf(source,
			[]string{"SHARDS", oneOf(source, "1", "2", "3", "auto", "manual")}, []string{"REPLICAS", oneOf(source, "0", "1", "1", "2")},
			[]string{"VOTERS", oneOf(source, "auto", "3", "7")})...)...)
	}
	if source.Chance(400_000) {
		e.loseZone(1 + source.IntN(zones))
	}
	if source.Chance(max(s.risky(600_000), 300_000)) {
		e.operator = s.newOperator()
		e.replaceNode()
	}
	for _, node := range config.NodeNames()[drawn:] { // as drawMinimum does for the others
		s.commandTo(s.options.Duration, e.operator, node, "CONFIG", "SET", "min-in-sync", "1")
	}
}

// loseZone takes all nodes of a zone away, often for long enough that spares take their places.
func (e *episode) loseZone(zone int) {
	f := sim.Fault{
		At: e.source.Duration(0, e.options.Duration/2), Kind: oneOf(e.source, sim.FaultCrash, sim.FaultPartition),
		For: e.source.Duration(e.options.Duration/8, e.options.Duration),
	}
	for i, name := range e.config.NodeNames() {
		if e.config.Nodes[i].Placement.Zone == zone {
			f.Hosts = append(f.Hosts, name)
		}
	}
	if len(f.Hosts) > 0 && len(f.Hosts) < len(e.config.Nodes) && e.config.Tolerates(f) {
		e.fault(f)
	}
}

// replaceNode wipes a node, and lets a new one with its name join at another address. Sometimes the
// old node keeps its disk, so that the name proves nothing.
func (e *episode) replaceNode() {
	old := 2 + e.source.IntN(max(len(e.config.Nodes)-1, 1))
	if old > len(e.config.Nodes) || e.config.Nodes[old-1].Empty {
		return
	}
	e.config.Nodes[old-1].Placement.Name = old
	e.config.Nodes = append(e.config.Nodes, cluster.NodeConfig{Empty: true, DiskLatency: time.Millisecond, Placement: e.config.Nodes[old-1].Placement})
	e.at = e.source.Duration(e.scale(2*time.Second), max(e.options.Duration/2, e.scale(2*time.Second)))
	if name := fmt.Sprintf("node-%d", old); e.source.Chance(700_000) {
		e.inject(name, sim.FaultWipe, 4*time.Second)
	} else {
		e.inject(name, sim.FaultPartition, 30*time.Second)
	}
	e.wait(4 * time.Second)
	e.send(fmt.Sprintf("node-%d", len(e.config.Nodes)), "CLUSTER", "MEET", "@node-1", fmt.Sprint(cluster.ClientPort))
}
