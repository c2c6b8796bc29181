package cluster

import (
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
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
	for i, d := range c.nodes {
		if e.Together[i] && e.State != nil && d.hasNode() && d.node.State().Cluster == e.State.Cluster {
			rest = append(rest, i)
		}
	}
	if len(rest) == 0 {
		return 0, 0, false
	}
	reached, rest := []int{rest[0]}, rest[1:]
	for i := 0; i < len(reached); i++ {
		rest = slices.DeleteFunc(rest, func(j int) bool {
			linked := c.knowsAddress(reached[i], j) || c.knowsAddress(j, reached[i])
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

// knowsAddress reports whether a node has another's current address: as that of a seed peer, or as
// the configured or observed address of any member.
func (c *Cluster) knowsAddress(index, other int) bool {
	node, config, at := c.nodes[index].node, &c.Config.Nodes[index], c.env.Hosts[other].Address()
	for _, seed := range config.Seeds {
		if (config.SeedNames && c.env.IndexOf(layout.NodeName(seed)) == other) || (!config.SeedNames && layout.NodeAddress(seed) == at) {
			return true
		}
	}
	for _, peer := range node.State().Nodes() {
		observed, _, elsewhere := node.ObservedAddr(peer.ID)
		if at.String() == peer.Host || (elsewhere && at == observed.Addr()) {
			return true
		}
	}
	return false
}
