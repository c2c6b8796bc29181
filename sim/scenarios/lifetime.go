package scenarios

import (
	"errors"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// lifetime compresses the years of a cluster: as soon as every node is ready, the next node is
// destroyed, a zone or a machine is lost, or the policy changes.
var lifetime = clusterScenario("lifetime",
	"dozens of replacements, outages and changes of policy; each loss comes as soon as all nodes are ready, and is survived",
	defaults{clients: 2, duration: 10 * time.Minute},
	func(s *builder) {
		if s.options.Nodes > 0 && s.options.Nodes < 3 {
			s.err = errors.New("this scenario needs at least three nodes")
			return
		}
		s.drawLifetime()
	}).requiring(marks.VotersReplaced)

// shortLifetime is the duration of a lifetime in the swarm. It is enough for a few steps.
const shortLifetime = 45 * time.Second

// drawsLifetime reports whether a swarm run is a short lifetime, because no other run loses nodes
// for good. These take the place of some long runs outside the main promise. A lifetime has no
// fault mix, so a run with any of the user's options is never one.
func drawsLifetime(o Options) bool {
	return !o.adjusted() && !drawsDense(o.Seed) && drawSide(o.Seed) == outside && random.Derive(o.Seed, "lifetime").Chance(400_000)
}

// adjusted reports whether the user has chosen a size or a fault.
func (o *Options) adjusted() bool { return o.Nodes > 0 || o.Duration > 0 || len(o.Faults) > 0 }

// drawLifetime draws the cluster, the workload and the operator's steps.
func (s *builder) drawLifetime() {
	s.drawLifetimeCluster(s.drawLifetimeShape())
	s.drawLifetimeWorkload()
	forgets := s.random.Chance(500_000)
	// These are more steps than there is time for.
	for range max(s.options.Duration/(2*time.Second), 1) {
		s.drawLifetimeStep(forgets)
	}
}

func (s *builder) drawLifetimeWorkload() {
	s.workload = cluster.Workload{Strings: 8, Counters: 4, Tags: 6, Pause: time.Second}
	for _, family := range []cluster.Family{cluster.FamilyGet, cluster.FamilySet, cluster.FamilyCounter, cluster.FamilyCollections} {
		s.workload.Weights[family] = 1
	}
}

// A lifetimeShape is the size and the mode of a cluster, and whether it repairs itself.
type lifetimeShape struct {
	nodes               int
	standalone, repairs bool
}

func (s *builder) drawLifetimeShape() (shape lifetimeShape) {
	shape.standalone = s.random.Chance(400_000)
	shape.repairs = s.random.Chance(600_000)
	shape.nodes = oneOf(s.random, 3, 4, 6, 6, 7, 8)
	if shape.standalone {
		shape.nodes = oneOf(s.random, 3, 3, 4, 5)
	}
	if s.options.Nodes > 0 {
		shape.nodes = s.options.Nodes
	}
	return shape
}

// drawLifetimeCluster draws a cluster with or without zones. Its nodes may share machines, and have
// hostnames of their own, one for all, or none.
func (s *builder) drawLifetimeCluster(shape lifetimeShape) {
	config, source := &s.config, s.random
	nodes, shards := shape.nodes, shape.nodes/2
	if shape.standalone {
		config.Databases = 16
		shards = 1
	}
	if shape.repairs {
		config.Placement.Shards, config.Placement.Members = shards, nodes/shards
	}
	config.Nodes = cluster.DefaultConfig(0, nodes, 0).Nodes
	config.AppendFsync, config.Zones = oneOf(source, "always", "everysec"), oneOf(source, 0, 0, 2, 3, 3)
	config.VoterReplacement = oneOf(source, 10*time.Second, 10*time.Second, 20*time.Second, time.Minute)
	config.Lossless, config.DropBacklog = true, true
	machines, names := 0, oneOf(source, 0, 0, 1, nodes, nodes)
	if source.Chance(300_000) {
		// Zones and machines are both assigned in turn, so each machine lies in one zone.
		if machines = config.Zones * oneOf(source, 1, 1, 2); machines == 0 {
			machines = oneOf(source, 1, 2, 3, 3, 4)
		}
	}
	for i := range config.Nodes {
		node := &config.Nodes[i]
		if primary := min(i/2, shards-1) * 2; primary != i {
			node.Share, node.Follows = 0, primary+1
		}
		if names > 0 {
			node.Placement.Name = 1 + i%names
		}
		if machines > 0 {
			node.Placement.Machine = 1 + i%machines
		}
		node.SeedNames = true
		for seed := range nodes {
			node.Seeds = append(node.Seeds, seed+1)
		}
	}
}

// lifetimeStep appends a step to the lifetime.
func (s *builder) lifetimeStep(args ...string) {
	at := time.Duration(len(s.plan.Inputs)) * time.Microsecond // it only gives the order
	s.plan.Inputs = append(s.plan.Inputs, sim.Input{At: at, Host: "lifetime", Args: args})
}

func (s *builder) drawLifetimeStep(forgets bool) {
	source, step := s.random, s.lifetimeStep
	// A short absence ends before it is detected, and a long one after the node has been replaced.
	longest := oneOf(source, 3*time.Second, 3*time.Second, 10*time.Second, 2*s.config.VoterReplacement)
	absence := source.Duration(time.Millisecond, longest).Round(time.Millisecond).String()
	node, fault := oneOf(source, s.config.NodeNames()...), oneOf(source, "crash", "kill", "partition")
	switch kind := source.IntN(10); {
	case kind < 2:
		if source.Chance(200_000) { // a sole voter covers no loss, so it does not last
			step(s.drawLifetimePolicy(1)...)
		}
		step(s.drawLifetimePolicy(oneOf(source, 0, 0, 3, 5))...)
		if source.Chance(500_000) {
			step("REPAIR")
		}
	case kind < 4:
		step("DOMAIN-OUTAGE", node, fault, absence)
	case kind < 5:
		step("OUTAGE", node, fault, absence)
	case kind < 6 && forgets:
		step("FORGET")
	default:
		options := oneOf(source, nil, nil, nil, []string{"MOVE"}, []string{"MOVE"}, []string{"RENAME"}, []string{"MOVE", "RENAME"})
		step(append([]string{"REPLACE", node, absence}, options...)...)
	}
}

// drawLifetimePolicy returns a step that sets counts for which there are enough nodes.
func (s *builder) drawLifetimePolicy(voters int) []string {
	policy := s.config.Placement
	if policy.Voters = voters; policy.Members > 0 && s.config.Databases == 0 {
		policy.Members = 2 + s.random.IntN(2)
		policy.Shards = 1 + s.random.IntN(len(s.config.Nodes)/policy.Members)
	}
	args := []string{"POLICY"}
	for _, set := range policy.Settings() {
		args = append(args, set.Value)
	}
	return args
}
