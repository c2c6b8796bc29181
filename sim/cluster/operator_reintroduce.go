package cluster

import (
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// Members that have moved find each other only through an address that one of them knows. The
// scenarios keep one member at its address for that, but operators may remove that member. They
// must then send CLUSTER MEET, as docs/cluster.md says.

// reintroduceAfter is how long the members have to find each other on their own.
const reintroduceAfter = 10 * time.Second

// reintroduce runs until the cluster has converged or limit is near. Meanwhile it makes an operator
// introduce the members that cannot find each other.
func (c *Cluster) reintroduce(limit time.Duration) {
	if !c.facts.HasFault(sim.FaultMove) {
		return
	}
	for next := c.World.Now() + reintroduceAfter; next < limit && !c.World.RunUntil(next, c.converged) && !c.World.Ended(); next += reintroduceAfter {
		one, other, found := c.strandedPair()
		idle := slices.IndexFunc(c.operators, func(o *operator) bool { return o != nil && o.idle() })
		if found && idle >= 0 {
			c.operators[idle].tried = false // this command needs no quorum
			c.env.Load(sim.Plan{Inputs: []sim.Input{{
				At: c.World.Now(), Host: c.operators[idle].host.Name(),
				Args: []string{c.env.Hosts[one].Name(), "CLUSTER", "MEET", "@" + c.env.Hosts[other].Name(), strconv.Itoa(ClientPort)},
			}}})
		}
	}
}

// strandedPair returns two healthy members that no chain of known addresses connects.
func (c *Cluster) strandedPair() (one, other int, found bool) {
	e := c.env.Goals.Goal()
	var rest []int
	for i, n := range c.facts.Nodes {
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
			linked := c.facts.Nodes[reached[i]].Driver.KnowsAddress(j) || c.facts.Nodes[j].Driver.KnowsAddress(reached[i])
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
