package operator

import (
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// Members that have moved find each other only through an address that one of them knows. The
// scenarios keep one member at its address for that, but operators may remove that member. They
// must then send CLUSTER MEET, as docs/store/cluster.md says.

// reintroduceAfter is how long the members have to find each other on their own.
const reintroduceAfter = 10 * time.Second

// Reintroduce runs until the cluster has converged or limit is near. Meanwhile it makes an operator
// introduce the members that cannot find each other.
func (g *Group) Reintroduce(limit time.Duration, converged func() bool) {
	if !g.env.Facts.HasFault(sim.FaultMove) {
		return
	}
	for next := g.env.Now() + reintroduceAfter; next < limit; next += reintroduceAfter {
		if g.env.World.RunUntil(next, converged) || g.env.World.Ended() {
			return
		}
		one, other, found := g.strandedPair()
		idle := slices.IndexFunc(g.operators, func(o *operator) bool { return o != nil && o.idle() })
		if found && idle >= 0 {
			g.operators[idle].tried = false // this command needs no quorum
			port := strconv.Itoa(layout.ClientPort)
			meet := []string{g.env.Hosts[one].Name(), "CLUSTER", "MEET", "@" + g.env.Hosts[other].Name(), port}
			g.env.Load(sim.Plan{Inputs: []sim.Input{{At: g.env.Now(), Host: g.names[idle], Args: meet}}})
		}
	}
}

// strandedPair returns two healthy members that no chain of known addresses connects.
func (g *Group) strandedPair() (one, other int, found bool) {
	e := g.env.Goals.Goal()
	var rest []int
	for i, n := range g.env.Facts.Nodes {
		if e.Together[i] && e.State != nil && n != nil && n.State().Cluster == e.State.Cluster {
			rest = append(rest, i)
		}
	}
	if len(rest) == 0 {
		return 0, 0, false
	}
	reached, rest := []int{rest[0]}, rest[1:]
	for i := 0; i < len(reached); i++ {
		rest = slices.DeleteFunc(rest, func(j int) bool {
			linked := g.env.Facts.Nodes[reached[i]].Driver.KnowsAddress(j) || g.env.Facts.Nodes[j].Driver.KnowsAddress(reached[i])
			if linked {
				reached = append(reached, j)
			}
			return linked
		})
	}
	if len(rest) == 0 {
		return 0, 0, false
	}
	return reached[0], rest[0], true
}
