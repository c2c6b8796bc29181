package cluster

import (
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
)

// recoverCommand is an operator's input that kills a node and runs `embernode recover` on its
// directory alone, without waiting for the operator's earlier commands:
//
//	2s input operator-1 node-1 RECOVER
//
// The cluster continues from that node's configuration, and loses the changes that it has missed.
//
// RECOVER VOTERS loses none. It does nothing unless the node has the newest configuration and no
// slot is migrating. It also stops the other voters, which start again in the new generation,
// because a majority of them must never run in the old one.
const recoverCommand = "RECOVER"

// recoverFrom carries out a RECOVER input. It does nothing unless the node is up.
func (c *Cluster) recoverFrom(name string, voters bool) {
	i := c.env.IndexOf(name)
	if i < 0 || !c.nodes[i].isUp() || c.World.Now() >= c.env.Chaos {
		return
	}
	state, stopped := c.nodes[i].node.State(), []*driver{c.nodes[i]}
	if voters {
		if state.Stamp() != c.nodes[i].facts.Newest().Stamp() || state.Migrating() || !state.Labeled() ||
			state.Generation > 1 {
			return
		}
		for _, d := range c.nodes {
			if !d.isUp() || d.node.State().Stamp() != state.Stamp() || d.host.Paused() {
				return // it may be a voter that nobody else takes for one
			}
			if d != c.nodes[i] && d.node.Consensus().Role() != consensus.Observer {
				stopped = append(stopped, d)
			}
		}
	}
	next := state.NextGeneration(c.nodes[i].node.ID())
	for _, d := range stopped {
		d.recovery = core.FoundingLog(d.node.ID(), d.node.Boot(), next)
		f := sim.Fault{At: c.World.Now(), Kind: sim.FaultKill, Hosts: []string{d.host.Name()}, For: time.Millisecond}
		if voters {
			c.env.AddFault(f)
		}
		c.env.Load(sim.Plan{Faults: []sim.Fault{f}})
	}
}

// ownerHasOrphan reports whether a loss has taken a slot's owner back to an earlier copy
// of the slot, from before a recovery. The owner keeps those keys and refuses the slot until an
// operator decides about them.
func (c *Cluster) ownerHasOrphan(slot slots.Slot) bool {
	state := c.env.Reference()
	if state == nil {
		return false
	}
	home := state.Placement(slot).Home
	d := c.primaryOf(home.Shard)
	if d == nil {
		return false
	}
	label := d.node.Space().Labels().At(slot)
	return label.Recoveries+1 < state.Generation && label.Epoch.Before(home.Epoch) && d.node.Space().Count(slot) > 0
}

// writeRecovery appends the records of a pending RECOVER to the node log, before the node starts.
func (d *driver) writeRecovery() error {
	before := d.cluster.nodes[d.index]
	if before == nil || before.recovery == nil {
		return nil
	}
	return d.cluster.appendToLog(d.host, before.recovery)
}
