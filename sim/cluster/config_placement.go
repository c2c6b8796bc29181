package cluster

import (
	"errors"
	"strconv"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/topology"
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

func (p *NodePlacement) fields() []field {
	return []field{integer("zone", &p.Zone), integer("name", &p.Name), integer("machine", &p.Machine), flag("non-voter", &p.NonVoter)}
}

func (p *NodePlacement) apply(options *core.Options) {
	if p.Zone > 0 {
		options.Announce.Zone = "zone-" + strconv.Itoa(p.Zone)
	} else if p.Zone < 0 {
		options.Announce.Zone = ""
	}
	if p.Name != 0 {
		options.Announce.Hostname = "name-" + strconv.Itoa(p.Name)
	}
	if p.NonVoter {
		if options.Settings == nil {
			defaults := settings.Default()
			options.Settings = &defaults
		}
		options.Settings.Voter = false
	}
}

func (c *Config) validateMachines() error {
	shared := c.Nodes[0].Placement.Machine != 0
	for _, node := range c.Nodes {
		machine := node.Placement.Machine
		inRange := 0 <= machine && machine <= maxMachines
		if !inRange || (machine != 0) != shared || (shared && c.Operators > 0) {
			return errors.New("cluster: all nodes or none must have a machine, from 1 to 255, and machines exclude operators")
		}
	}
	return nil
}

func policyGroup(p *core.Policy) group {
	return group{"placement", []field{integer("shards", &p.Shards), integer("members", &p.Members), integer("voters", &p.Voters)}}
}

// withPolicy returns the initial configuration with Config.Placement.
func (c *Config) withPolicy(state *topology.State) *topology.State {
	if c.Placement == (core.Policy{}) {
		return state
	}
	for _, set := range c.Placement.Settings() {
		state, _ = state.Apply(topology.SetSetting(set))
	}
	return state
}

// repairs reports whether the cluster moves replicas and slots by itself.
func (c *Config) repairs() bool { return c.Placement.Members > 0 }
