package scenarios

import (
	"errors"
	"time"

	"github.com/ember-cluster/ember/sim/cluster"
)

// A lifetime compresses the years of a cluster: as soon as every node is ready, the next node is
// destroyed, a zone or a machine is lost, or the policy changes. Its steps wait for the cluster, so
// it is a drill of package cluster, for which this file draws the cluster and the steps.

// shortLifetime is the duration of a lifetime in the swarm. It is enough for a few steps.
const shortLifetime = 45 * time.Second

// drawLifetime draws the cluster, the workload and the operator's steps.
func drawLifetime(e *episode) {
	if e.options.Nodes > 0 && e.options.Nodes < 3 {
		e.err = errors.New("this scenario needs at least three nodes")
		return
	}
	drawLifetimeCluster(e, drawLifetimeShape(e))
	forgets := e.source.Chance(500_000)
	// These are more steps than there is time for.
	for range max(e.options.Duration/(2*time.Second), 1) {
		drawLifetimeStep(e, forgets)
	}
}

// simpleWorkload returns a few reads and writes of strings, counters and collections.
func simpleWorkload() cluster.Workload {
	return cluster.Workload{Strings: 8, Counters: 4, Tags: 6, Pause: time.Second, Weights: [cluster.FamilyCount]int{
		cluster.FamilyGet: 1, cluster.FamilySet: 1, cluster.FamilyCounter: 1, cluster.FamilyCollections: 1,
	}}
}

// A lifetimeShape is the size and the mode of a cluster, and whether it repairs itself.
type lifetimeShape struct {
	nodes               int
	standalone, repairs bool
}

func drawLifetimeShape(e *episode) (shape lifetimeShape) {
	shape.standalone = e.source.Chance(400_000)
	shape.repairs = e.source.Chance(600_000)
	shape.nodes = oneOf(e.source, 3, 4, 6, 6, 7, 8)
	if shape.standalone {
		shape.nodes = oneOf(e.source, 3, 3, 4, 5)
	}
	if e.options.Nodes > 0 {
		shape.nodes = e.options.Nodes
	}
	return shape
}

// drawLifetimeCluster draws a cluster with or without zones. Its nodes may share machines, and have
// hostnames of their own, one for all, or none.
func drawLifetimeCluster(e *episode, shape lifetimeShape) {
	config, source := &e.config, e.source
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
	e.workload = simpleWorkload()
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
func lifetimeStep(e *episode, args ...string) {
	at := time.Duration(len(e.plan.Inputs)) * time.Microsecond // it only gives the order
	e.when(at).ask("lifetime", args...)
}

func drawLifetimeStep(e *episode, forgets bool) {
	source, step := e.source, func(args ...string) { lifetimeStep(e, args...) }
	// A short absence ends before it is detected, and a long one after the node has been replaced.
	longest := oneOf(source, 3*time.Second, 3*time.Second, 10*time.Second, 2*e.config.VoterReplacement)
	absence := source.Duration(time.Millisecond, longest).Round(time.Millisecond).String()
	node, fault := oneOf(source, e.config.NodeNames()...), oneOf(source, "crash", "kill", "partition")
	switch kind := source.IntN(10); {
	case kind < 2:
		if source.Chance(200_000) { // a sole voter covers no loss, so it does not last
			step(drawLifetimePolicy(e, 1)...)
		}
		step(drawLifetimePolicy(e, oneOf(source, 0, 0, 3, 5))...)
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
func drawLifetimePolicy(e *episode, voters int) []string {
	policy := e.config.Placement
	if policy.Voters = voters; policy.Members > 0 && e.config.Databases == 0 {
		policy.Members = 2 + e.source.IntN(2)
		policy.Shards = 1 + e.source.IntN(len(e.config.Nodes)/policy.Members)
	}
	args := []string{"POLICY"}
	for _, set := range policy.Settings() {
		args = append(args, set.Value)
	}
	return args
}
