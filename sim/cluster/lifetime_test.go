package cluster

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/drill"
)

// Shrinking relies on these errors, or it would end at a cluster that need not survive the steps.
func TestLifetimeRefuses(t *testing.T) {
	for _, c := range []struct {
		step, want string
		edit       func(*Config)
	}{
		{"REPLACE node-1 1s MOVE", "", func(*Config) {}},
		{"REPLACE node-1 1s SWAP", "only the options", func(*Config) {}},
		{"OUTAGE node-1 wipe 1s", "an outage is one of", func(*Config) {}},
		{"OUTAGE node-1 kill 0s", "not a positive duration", func(*Config) {}},
		{"POLICY 1 1 auto", "all policies or none", func(*Config) {}},
		{"POLICY 2 1 auto", "enough nodes", func(c *Config) { c.Placement.Shards, c.Placement.Members = 1, 2 }},
		{"FORGET", "needs a replica", func(c *Config) { c.Nodes[2].Share, c.Nodes[2].Follows = 1, 0 }},
		{"FORGET", "data logs", func(c *Config) { c.AppendFsync = FsyncOff }},
		{"FORGET", "all nodes or none must have a machine", func(c *Config) { c.Nodes[1].Placement.Machine = 1 }},
	} {
		config := DefaultConfig(1, 3, 0)
		config.AppendFsync = "always"
		for i := range config.Nodes {
			node := &config.Nodes[i]
			if node.Seeds, node.SeedNames = []int{1, 2, 3}, true; i > 0 {
				node.Share, node.Follows = 0, 1
			}
		}
		c.edit(&config)
		_, err := New(config, sim.Plan{Inputs: []sim.Input{{Host: drill.LifetimeHost, Args: strings.Fields(c.step)}}})
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.step, err, c.want)
		}
	}
}
