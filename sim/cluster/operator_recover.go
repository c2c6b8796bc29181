package cluster

import (
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim"
)

// recoverCommand is an operator's input that kills a node and runs `embernode recover` on its
// directory alone, without waiting for the operator's earlier commands:
//
//	2s input operator-1 node-1 RECOVER
//
// The cluster continues from that node's configuration, and loses the changes that it has missed.
const recoverCommand = "RECOVER"

// recoverFrom carries out a RECOVER input. It does nothing unless the node is up.
func (c *Cluster) recoverFrom(name string) {
	i := c.indexOf(name)
	if i < 0 || c.nodes[i] == nil || c.nodes[i].node == nil || !c.hosts[i].Up() || c.World.Now() >= c.Config.Chaos {
		return
	}
	node := c.nodes[i].node
	c.nodes[i].recovery = core.FoundingLog(node.ID(), node.Boot(), node.State().NextGeneration(node.ID()))
	f := sim.Fault{At: c.World.Now(), Kind: sim.FaultKill, Hosts: []string{c.hosts[i].Name()}, For: time.Millisecond}
	c.load(sim.Plan{Faults: []sim.Fault{f}})
}

// writeRecovery appends the records of a pending RECOVER to the node log, before the node starts.
func (d *driver) writeRecovery() error {
	before := d.cluster.nodes[d.index]
	if before == nil || before.recovery == nil {
		return nil
	}
	return d.cluster.appendToLog(d.host, before.recovery)
}
