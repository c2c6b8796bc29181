package operator

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// WillJoin reports whether the plan connects a new node to the initial members or, if all nodes are
// new, to the largest group that meets. A shrunk plan may leave a node alone, or in a group that
// can no longer join the others.
func (g *Group) WillJoin(index int) bool {
	if reaches := g.reachableBySeeds(); reaches != nil {
		return reaches[index]
	}
	groups := g.meetGroups()
	sizes := make([]int, len(groups))
	for _, group := range groups {
		sizes[group]++
	}
	most := slices.Index(sizes, slices.Max(sizes))
	if member := slices.IndexFunc(g.env.Planned, func(n layout.Node) bool { return !n.Empty }); member >= 0 {
		most = groups[member]
	}
	return groups[index] == most && sizes[most] > 1
}

// meetGroups returns a group number for each node, which is equal for nodes that the plan's MEET
// commands join into one cluster. Two clusters merge only if one is a single node.
func (g *Group) meetGroups() []int {
	groups, first := make([]int, len(g.env.Planned)), -1
	for i := range groups {
		groups[i] = i
		if !g.env.Planned[i].Empty {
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
	inputs := slices.Clone(g.env.Facts.Plan.Inputs)
	inputs = slices.DeleteFunc(inputs, func(in sim.Input) bool {
		return len(in.Args) < 4 || !strings.EqualFold(in.Args[2], "MEET") || !slices.Contains(g.names, in.Host)
	})
	slices.SortStableFunc(inputs, func(a, b sim.Input) int { return cmp.Compare(a.At, b.At) })
	for _, in := range inputs {
		told, met := g.env.IndexOf(in.Args[0]), g.env.IndexOf(strings.TrimLeft(in.Args[3], "@#"))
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

// reachableBySeeds reports for each node whether its seed peers lead to the cluster: to an initial
// member or, if all nodes are new, to the one that the plan gives slots. It returns nil if no node
// has seed peers. Any other node may join nodes as lost as itself, and if several clusters have
// slots, a node may join any of them.
func (g *Group) reachableBySeeds() []bool {
	if !slices.ContainsFunc(g.env.Planned, func(n layout.Node) bool { return len(n.Seeds) > 0 }) {
		return nil
	}
	reaches := make([]bool, len(g.env.Planned))
	for i, node := range g.env.Planned {
		reaches[i] = !node.Empty
	}
	begun := slices.IndexFunc(g.env.Facts.Plan.Inputs, func(in sim.Input) bool {
		return len(in.Args) > 2 && strings.HasPrefix(strings.ToUpper(in.Args[2]), "ADDSLOTS") &&
			g.env.IndexOf(in.Args[0]) >= 0
	})
	if begins := begun >= 0; begins == slices.Contains(reaches, true) {
		return reaches
	} else if begins {
		reaches[g.env.IndexOf(g.env.Facts.Plan.Inputs[begun].Args[0])] = true
	}
	for range reaches { // no path is longer than the number of nodes
		for i, node := range g.env.Planned {
			reaches[i] = reaches[i] || slices.ContainsFunc(node.Seeds, func(seed int) bool {
				at := g.env.Numbered(seed)
				return at >= 0 && reaches[at]
			})
		}
	}
	return reaches
}
