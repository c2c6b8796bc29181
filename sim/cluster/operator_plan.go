package cluster

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// willJoin reports whether the plan connects a new node to the initial members or, if all nodes are
// new, to the largest group that meets. A shrunk plan may leave a node alone, or in a group that
// can no longer join the others.
func (c *Cluster) willJoin(index int) bool {
	if reaches := c.reachableBySeeds(); reaches != nil {
		return reaches[index]
	}
	groups := c.meetGroups()
	sizes := make([]int, len(groups))
	for _, group := range groups {
		sizes[group]++
	}
	most := slices.Index(sizes, slices.Max(sizes))
	if member := slices.IndexFunc(c.Config.Nodes, func(n NodeConfig) bool { return !n.Empty }); member >= 0 {
		most = groups[member]
	}
	return groups[index] == most && sizes[most] > 1
}

// meetGroups returns a group number for each node, which is equal for nodes that the plan's MEET
// commands join into one cluster. Two clusters merge only if one is a single node.
func (c *Cluster) meetGroups() []int {
	groups, first := make([]int, len(c.Config.Nodes)), -1
	for i := range groups {
		groups[i] = i
		if !c.Config.Nodes[i].Empty {
			if first < 0 {
				first = i
			}
			groups[i] = first
		}
	}
	size := func(group int) (size int) {
		for _, other := range groups {
			if other == group {
				size++
			}
		}
		return size
	}
	inputs := slices.Clone(c.facts.Plan.Inputs)
	inputs = slices.DeleteFunc(inputs, func(in sim.Input) bool {
		return len(in.Args) < 4 || !strings.EqualFold(in.Args[2], "MEET") || !c.isOperator(in.Host)
	})
	slices.SortStableFunc(inputs, func(a, b sim.Input) int { return cmp.Compare(a.At, b.At) })
	for _, in := range inputs {
		told, met := c.env.IndexOf(in.Args[0]), c.env.IndexOf(strings.TrimLeft(in.Args[3], "@#"))
		if told < 0 || met < 0 || groups[told] == groups[met] {
			continue
		}
		if size(groups[told]) > 1 && size(groups[met]) > 1 {
			continue
		}
		from, to := groups[told], groups[met]
		for i := range groups {
			if groups[i] == from {
				groups[i] = to
			}
		}
	}
	return groups
}

func (c *Cluster) isOperator(host string) bool {
	return slices.Contains(c.Config.OperatorNames(), host)
}

// plannedSlots returns the slots named by the plan's CLUSTER subcommands that start with command.
// It counts only commands sent to the given node, or all commands if node is -1.
func (c *Cluster) plannedSlots(command string, node int) (set slots.Set) {
	for _, in := range c.facts.Plan.Inputs {
		named := len(in.Args) >= 3 && len(in.Args[2]) >= len(command) &&
			strings.EqualFold(in.Args[2][:len(command)], command)
		if !named || (node >= 0 && c.env.IndexOf(in.Args[0]) != node) {
			continue
		}
		set = set.Union(facts.SlotsNamed(in.Args[1:]))
	}
	return set
}

// reachableBySeeds reports for each node whether its seed peers lead to the cluster: to an initial
// member or, if all nodes are new, to the one that the plan gives slots. It returns nil if no node
// has seed peers. Any other node may join nodes as lost as itself, and if several clusters have
// slots, a node may join any of them.
func (c *Cluster) reachableBySeeds() []bool {
	if !slices.ContainsFunc(c.Config.Nodes, func(n NodeConfig) bool { return len(n.Seeds) > 0 }) {
		return nil
	}
	reaches := make([]bool, len(c.Config.Nodes))
	for i, node := range c.Config.Nodes {
		reaches[i] = !node.Empty
	}
	begun := slices.IndexFunc(c.facts.Plan.Inputs, func(in sim.Input) bool {
		return len(in.Args) > 2 && strings.HasPrefix(strings.ToUpper(in.Args[2]), "ADDSLOTS") &&
			c.env.IndexOf(in.Args[0]) >= 0
	})
	if begins := begun >= 0; begins == slices.Contains(reaches, true) {
		return reaches
	} else if begins {
		reaches[c.env.IndexOf(c.facts.Plan.Inputs[begun].Args[0])] = true
	}
	for range reaches { // no path is longer than the number of nodes
		for i, node := range c.Config.Nodes {
			reaches[i] = reaches[i] || slices.ContainsFunc(node.Seeds, func(seed int) bool {
				at := c.env.IndexOf(layout.NodeName(seed))
				return at >= 0 && reaches[at]
			})
		}
	}
	return reaches
}

// canRediscover reports whether the plan lets moved nodes find each other: either some member keeps
// its address, or an operator sends CLUSTER MEET for every node after the last move. Otherwise the
// cluster is not expected to converge.
func (c *Config) canRediscover(plan sim.Plan) bool {
	moved, last := map[string]bool{}, time.Duration(0)
	for _, f := range plan.Faults {
		if f.Kind == sim.FaultMove {
			last = max(last, f.At+f.For)
			for _, host := range f.Hosts {
				moved[host] = true
			}
		}
	}
	names, told := c.NodeNames(), map[string]bool{}
	for _, in := range plan.Inputs {
		if in.At >= last && len(in.Args) > 3 && strings.EqualFold(in.Args[2], "MEET") &&
			slices.Contains(names, in.Args[0]) {
			told[in.Args[0]] = true
			told[strings.TrimPrefix(in.Args[3], "@")] = true
		}
	}
	all := true
	for i, name := range names {
		if !moved[name] && !c.Nodes[i].Empty && !c.Nodes[i].Unhealed {
			return true
		}
		all = all && told[name]
	}
	return all
}

// lowersMinimum reports whether every node ends up with min-in-sync 1. Otherwise a shard with too
// few members is not expected to serve.
func (c *Config) lowersMinimum(plan sim.Plan) bool {
	raised := map[string]bool{}
	for _, name := range c.NodeNames() {
		raised[name] = c.MinInSync > 1
	}
	for _, in := range plan.Inputs {
		if len(in.Args) == 5 && in.Args[3] == "min-in-sync" {
			// a restart undoes it
			raised[in.Args[0]] = in.Args[4] != "1" || (in.At < c.Chaos && c.MinInSync > 1)
		}
	}
	return !slices.ContainsFunc(c.NodeNames(), func(name string) bool { return raised[name] })
}
