package cluster

import (
	"testing"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/internal/spec"
	"github.com/ember-cluster/ember/transport/netsim"
)

// fakeCluster returns a cluster whose nodes run other programs. The first one owns all slots.
func fakeCluster(t *testing.T, seed uint64, servers ...sim.ProgramFunc) *Cluster {
	t.Helper()
	c := &Cluster{history: newHistory(0), World: sim.New(sim.Config{Seed: seed, Network: netsim.DefaultProfile()})}
	nodes := make([]layout.Node, len(servers))
	for i := range nodes {
		nodes[i].Number = i + 1
	}
	nodes[0].Share = 1
	c.env = env.New(c.World, nodes, facts.Setup{}, spec.New(spec.Setup{}), sim.Plan{})
	c.facts = c.env.Facts
	c.env.AddNodes(func(index int) sim.Program { return servers[index] })
	if err := c.env.Found(c.World, layout.Founding{Format: topology.NewestFormat()}); err != nil {
		t.Fatal(err)
	}
	return c
}
