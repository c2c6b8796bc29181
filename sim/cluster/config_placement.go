package cluster

import (
	"errors"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// NodePlacement is what a node announces for placement.
type NodePlacement struct {
	// Zone, if positive, overrides the zone that Config.Zones gives the node. If it is negative,
	// the node has no zone, so that its host is its failure domain.
	Zone int
	// Name, if not 0, gives the node a hostname. A node takes the place of a failed one with the
	// same name.
	Name int
	// Machine, if not 0, makes the node share its IP address with the others on that machine. All
	// nodes or none must have one. Such nodes cannot be moved, and the run can have no operators.
	Machine int
	// NonVoter sets cluster-voter to no.
	NonVoter bool
}

func (c *Config) validateMachines() error {
	shared := c.Nodes[0].Placement.Machine != 0
	for _, node := range c.Nodes {
		machine := node.Placement.Machine
		inRange := 0 <= machine && machine <= layout.MaxMachines
		if !inRange || (machine != 0) != shared || (shared && c.Operators > 0) {
			return errors.New("cluster: all nodes or none must have a machine, from 1 to 255, and machines exclude operators")
		}
	}
	return nil
}

// repairs reports whether the cluster moves replicas and slots by itself.
func (c *Config) repairs() bool { return c.Placement.Members > 0 }

// layout returns the places of the nodes.
func (c *Config) layout() []layout.Node {
	nodes := make([]layout.Node, len(c.Nodes))
	for i, n := range c.Nodes {
		nodes[i] = layout.Node{
			Number: n.Number, Share: n.Share, Follows: n.Follows, Empty: n.Empty,
			Name: n.Placement.Name, Machine: n.Placement.Machine, Seeds: n.Seeds, SeedNames: n.SeedNames,
			Host: sim.HostOptions{
				ClockOffset: n.ClockOffset, ClockDrift: n.ClockDrift, WallOffset: n.WallOffset, DiskLatency: n.DiskLatency,
				PowerLoss: c.PowerLoss,
			},
		}
	}
	return nodes
}
