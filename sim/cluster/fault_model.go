package cluster

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/drill"
	"github.com/ember-cluster/ember/sim/cluster/internal/node"
)

// Tolerates reports whether a fault is within the fault model for this configuration. Clients must
// not go down, because their history would be lost. Nodes that own slots may go down only if they
// have a data log.
func (c *Config) Tolerates(f sim.Fault) bool {
	if f.Kind == sim.FaultThrottle && f.Amount < minBandwidth {
		return false
	}
	if !f.Kind.Down() {
		return true
	}
	mayGoDown := c.Spares()
	if c.AppendFsync != "" {
		mayGoDown = c.NodeNames()
	}
	return !slices.ContainsFunc(f.Hosts, func(host string) bool { return !slices.Contains(mayGoDown, host) })
}

// minBandwidth is the lowest tolerated bandwidth, in bytes per second. A slower link still delivers
// data from the chaos phase long after the heal.
const minBandwidth = 10_000

// toleratesAll reports whether the network and all faults of a plan are within the fault model.
func (c *Config) toleratesAll(plan sim.Plan) bool {
	slow := c.Network.Bandwidth > 0 && c.Network.Bandwidth < minBandwidth
	return !slow && !slices.ContainsFunc(plan.Faults, func(f sim.Fault) bool { return !c.Tolerates(f) })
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

// validateLifetime returns an error if the plan has steps of a lifetime, but the cluster is not one
// that must survive them. That also keeps shrinking from drifting to such a cluster.
func (c *Config) validateLifetime(plan sim.Plan) error {
	if !slices.ContainsFunc(plan.Inputs, drill.IsStep) {
		return nil
	}
	if len(c.Nodes) < 3 || !node.KeepsData(c.AppendFsync) || len(plan.Faults) > 0 || c.Operators > 0 {
		return errors.New("cluster: a lifetime needs three nodes with data logs, and no other faults or operators")
	}
	for _, node := range c.Nodes {
		hasReplica := slices.ContainsFunc(c.Nodes, func(other NodeConfig) bool { return other.Follows == node.Number })
		if (node.Share > 0 && !hasReplica) || !node.SeedNames || len(node.Seeds) < len(c.Nodes) {
			return errors.New("cluster: in a lifetime each shard needs a replica, and each node the names of all nodes as seeds")
		}
	}
	policies := append(drill.Policies(plan), c.Placement)
	for _, p := range policies {
		repairs := p.Members > 0
		survivable := p.Members >= 2 && p.Shards >= 1 && p.Shards*p.Members <= len(c.Nodes)
		if repairs != c.repairs() || (repairs && !survivable) {
			return errors.New("cluster: in a lifetime all policies or none must have counts, with replicas and enough nodes")
		}
	}
	return nil
}
