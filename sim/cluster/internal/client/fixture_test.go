package client

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/aim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/internal/spec"
	"github.com/ember-cluster/ember/transport/netsim"
)

// fakeRun runs clients against nodes that run other programs. The first node owns all slots.
func fakeRun(t *testing.T, seed uint64, configs []Config, plan sim.Plan, servers ...sim.ProgramFunc) *Group {
	t.Helper()
	world := sim.New(sim.Config{Seed: seed, Network: netsim.DefaultProfile()})
	nodes := make([]layout.Node, len(servers))
	for i := range nodes {
		nodes[i].Number = i + 1
	}
	nodes[0].Share = 1
	e := env.New(world, nodes, facts.Setup{}, spec.New(spec.Setup{}), sim.Plan{})
	e.AddNodes(func(index int) sim.Program { return servers[index] })
	if err := e.Found(world, layout.Founding{Format: topology.NewestFormat()}); err != nil {
		t.Fatal(err)
	}
	g := NewGroup(e, aim.NewList(e), Settings{}, configs, func() bool { return true })
	if err := world.Load(plan); err != nil {
		t.Fatal(err)
	}
	world.RunUntil(time.Minute, func() bool { return world.Now() > 2*time.Second && g.Idle() })
	if failure := world.Failure(); failure != nil {
		t.Fatal(failure)
	}
	return g
}
