package cluster

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
)

// invited reports whether the commands of the plan lead a new node to the others: to the members or, where all are new, to the most who
// meet. What is left of a plan that was made smaller may lead a node to nobody, or to some who cannot join others any more.
func (c *Cluster) invited(index int) bool {
	if led := c.seeded(); led != nil {
		return led[index]
	}
	groups := c.meetings()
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

// meetings returns which nodes become one cluster by the commands of the plan, by a number that they have in common. Of two clusters that
// become one, one is a node that is alone.
func (c *Cluster) meetings() []int {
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
	inputs := slices.Clone(c.plan.Inputs)
	inputs = slices.DeleteFunc(inputs, func(in sim.Input) bool {
		return len(in.Args) < 4 || !strings.EqualFold(in.Args[2], "MEET") || !c.isOperator(in.Host)
	})
	slices.SortStableFunc(inputs, func(a, b sim.Input) int { return cmp.Compare(a.At, b.At) })
	for _, in := range inputs {
		told, met := c.indexOf(in.Args[0]), c.indexOf(strings.TrimLeft(in.Args[3], "@#"))
		if told < 0 || met < 0 || groups[told] == groups[met] || size(groups[told]) > 1 && size(groups[met]) > 1 {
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

// planned returns the slots that commands of the plan name whose own name begins so. They are told to a node, or, if that is -1, to anybody: also to whoever owns a slot then.
func (c *Cluster) planned(command string, node int) (set slots.Set) {
	for _, in := range c.plan.Inputs {
		if len(in.Args) < 3 || len(in.Args[2]) < len(command) || !strings.EqualFold(in.Args[2][:len(command)], command) || node >= 0 && c.indexOf(in.Args[0]) != node {
			continue
		}
		words := make([][]byte, 0, len(in.Args))
		for _, arg := range in.Args[1:] {
			words = append(words, []byte(arg))
		}
		set = set.Union(slotsNamed(words))
	}
	return set
}

// seeded returns which nodes their seed peers lead to the cluster: to its members or, where all are new, to the one that a command of the
// plan gives slots; nil if no node has seed peers. A node whose peers lead elsewhere may join others who have no more to go by than it has,
// and one for which there is more than one cluster with slots may join any.
func (c *Cluster) seeded() []bool {
	if !slices.ContainsFunc(c.Config.Nodes, func(n NodeConfig) bool { return len(n.Seeds) > 0 }) {
		return nil
	}
	led := make([]bool, len(c.Config.Nodes))
	for i, node := range c.Config.Nodes {
		led[i] = !node.Empty
	}
	begun := slices.IndexFunc(c.plan.Inputs, func(in sim.Input) bool {
		return len(in.Args) > 2 && strings.HasPrefix(strings.ToUpper(in.Args[2]), "ADDSLOTS") && c.indexOf(in.Args[0]) >= 0
	})
	if begins := begun >= 0; begins == slices.Contains(led, true) {
		return led
	} else if begins {
		led[c.indexOf(c.plan.Inputs[begun].Args[0])] = true
	}
	for range led { // no way is longer
		for i, node := range c.Config.Nodes {
			led[i] = led[i] || slices.ContainsFunc(node.Seeds, func(seed int) bool {
				at := c.indexOf(nodeName(seed))
				return at >= 0 && led[at]
			})
		}
	}
	return led
}

// leadsBack reports whether nodes that move find each other by the plan: some member stays where all remember it, or an operator tells
// of each one that has moved when none moves any more. Otherwise it is nobody's fault that they do not.
func (c *Config) leadsBack(plan sim.Plan) bool {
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
		if in.At >= last && len(in.Args) > 3 && strings.EqualFold(in.Args[2], "MEET") && slices.Contains(names, in.Args[0]) {
			told[in.Args[0]], told[strings.TrimPrefix(in.Args[3], "@")] = true, true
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
