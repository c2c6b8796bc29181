package scenarios

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim/cluster"
)

// lifetime compresses the years of a cluster: as soon as every node is ready, the next node is
// destroyed, a zone is lost, or the policy changes. See cluster.RunLifetime.
var lifetime = Scenario{
	Name:    "lifetime",
	Summary: "dozens of replacements, outages and changes of policy; each loss comes as soon as all nodes are ready, and is survived",
	Run:     runLifetime,
}

const lifetimeDuration = 15 * time.Minute

func runLifetime(options Options) (*Outcome, error) {
	if len(options.Faults) > 0 {
		return nil, errors.New("this scenario has no faults to switch")
	}
	if options.Nodes > 0 && options.Nodes < 3 {
		return nil, errors.New("this scenario needs at least three nodes")
	}
	config := drawLifetime(options)
	report, events, err := cluster.RunLifetime("lifetime", config)
	if err != nil {
		return nil, err
	}
	outcome := &Outcome{Report: report, Setting: describe(&config)}
	for _, kind := range slices.Sorted(maps.Keys(events)) {
		outcome.Findings = append(outcome.Findings, fmt.Sprintf("%s: %d", kind, events[kind]))
	}
	return outcome, nil
}

// drawLifetime draws a cluster in either mode, with or without self-repair, zones and hostnames.
func drawLifetime(options Options) cluster.Config {
	source := random.Derive(options.Seed, "scenario/lifetime")
	standalone, repairs, named := source.Chance(400_000), source.Chance(600_000), source.Chance(600_000)
	nodes := oneOf(source, 3, 4, 6, 6, 7, 8)
	if standalone {
		nodes = oneOf(source, 3, 3, 4, 5)
	}
	nodes = cmp.Or(options.Nodes, nodes)
	config := cluster.DefaultConfig(options.Seed, nodes, 0)
	config.Watch, config.Chaos = options.Watch, cmp.Or(options.Duration, lifetimeDuration)
	config.AppendFsync, config.Zones = "always", oneOf(source, 0, 2, 3, 3, 3)
	config.VoterReplacement = oneOf(source, 10*time.Second, 20*time.Second, time.Minute)
	shards := nodes / 2
	if standalone {
		config.Databases, shards = 16, 1
	}
	if repairs {
		config.Placement.Shards, config.Placement.Members = shards, nodes/shards
	}
	for i := range config.Nodes {
		node := &config.Nodes[i]
		if primary := min(i/2, shards-1) * 2; primary != i {
			node.Share, node.Follows = 0, primary+1
		}
		if named {
			node.Placement.Name = i + 1
		}
		node.SeedNames = true
		for seed := range nodes {
			node.Seeds = append(node.Seeds, seed+1)
		}
	}
	return config
}
