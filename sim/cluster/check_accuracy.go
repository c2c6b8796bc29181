package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/sim"
)

// Invariant: failure detection suspects or fails a node only with evidence, and never merely
// because the detecting node was itself paused.

// checkAccuracy checks that failure detection accuses nobody without a reason: as long as every
// node reaches every other in good time, be it by way of a third, none may be suspected.
func (c *Cluster) checkAccuracy() error {
	if suspicions := c.marks.Hits(marks.SuspicionStarted); suspicions > 0 && c.connected() {
		return fmt.Errorf("nodes have suspected each other %d times, and could always reach each other in good time", suspicions)
	}
	return nil
}

// wakefulness is when a node was stopped, by its own clock.
type wakefulness struct {
	// wokenAt is when it went on after it had been stopped last. Again says that it had gone on
	// from an earlier stop just before.
	wokenAt time.Duration
	again   bool
}

// noteStop notes whether the node was stopped until now, and has missed its deadline by that: a
// node that has nothing to do is not stopped. The deadline is known unless this is a further step
// of the same moment.
func (d *driver) noteStop() {
	late := d.host.Now() - d.due
	if !d.dueKnown || late <= 0 {
		return
	}
	if gossip := d.cluster.configOf(d.host).Gossip; late > 4*gossip.ProbeInterval {
		d.pause.again = d.pause.wokenAt > 0 && d.due-d.pause.wokenAt < 2*gossip.ProbeTimeout
		d.pause.wokenAt = d.host.Now()
	}
}

// checkAwake checks that a node which was stopped for a while declares nobody dead as soon as it
// goes on: those whom it suspected may have answered meanwhile, and it has not looked yet. One that
// is stopped again before it could look is not held to that.
func (d *driver) checkAwake() error {
	c := d.cluster
	expired := c.marks.Hits(marks.SuspicionExpired)
	declared := expired > c.declared
	c.declared = expired
	if !declared {
		return nil
	}
	gossip := c.configOf(d.host).Gossip
	if since := d.host.Now() - d.pause.wokenAt; gossip.ForgivePauses && d.pause.wokenAt > 0 && since < gossip.ProbeTimeout && !d.pause.again {
		return fmt.Errorf("%s was stopped, and declares somebody dead %v after it has gone on", d.host.Name(), since)
	}
	return nil
}

// checkAccusations checks that a node which suspects a peer itself has pinged it in vain since it
// knows of its present incarnation. What a peer has refuted is over, and says nothing against its
// new incarnation. A node that has started again hears from others what it has said in its earlier
// life, and is not held to this.
func (d *driver) checkAccusations() error {
	c := d.cluster
	if d.node.Boot() > 1 {
		return nil
	}
	for i, learnt := range d.peers.learnt {
		if i == d.index || learnt == 0 || !d.node.Accuses(c.ids[i]) {
			continue
		}
		if since := d.host.Now() - learnt; since < c.configOf(d.host).Gossip.ProbeInterval {
			return fmt.Errorf("%s suspects %s in incarnation %d, of which it has learnt %v ago", d.host.Name(), c.hosts[i].Name(), d.peers.believed[i], since)
		}
		d.peers.learnt[i] = 0 // it is founded
	}
	return nil
}

// connected reports whether nothing has kept any node from any other: links and disks are quick,
// and the only faults are cuts between two nodes, one at a time, around which others lead.
func (c *Cluster) connected() bool {
	if slices.Contains(c.apart, true) {
		return false // others do not know at once that a node has left, nor that it is back
	}
	network, quick := c.Config.Network, c.Config.Gossip.ProbeTimeout/8
	if network.Loss > 0 || network.Corrupt > 0 || network.Reorder > 0 || network.Bandwidth > 0 || network.Latency+network.Jitter > quick {
		return false
	}
	for _, node := range c.Config.Nodes {
		// a node that starts is silent until its disk has answered
		if node.DiskLatency > quick || node.Unhealed {
			return false
		}
	}
	if len(c.plan.Faults) > 0 && (len(c.Config.Nodes) < 3 || c.Config.Gossip.IndirectProbes == 0) {
		return false
	}
	for i, f := range c.plan.Faults {
		if f.Kind != sim.FaultPartition || len(f.Hosts) != 1 || len(f.Peers) != 1 || f.For == 0 {
			return false
		}
		for _, other := range c.plan.Faults[:i] {
			if f.At < other.At+other.For && other.At < f.At+f.For {
				return false
			}
		}
	}
	return true
}
