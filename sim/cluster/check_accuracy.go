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

// checkAccuracy checks that no node was suspected in a run in which every node could always reach
// every other in time, directly or through a third node.
func (c *Cluster) checkAccuracy() error {
	if suspicions := c.marks.Hits(marks.SuspicionStarted); suspicions > 0 && c.alwaysConnected() {
		return fmt.Errorf("%d suspicions were raised although all nodes could always reach each other in time", suspicions)
	}
	return nil
}

// pauseState records the node's latest pause, by its own clock.
type pauseState struct {
	// resumedAt is when the node last resumed.
	resumedAt time.Duration
	// repeated is set if that pause began just after an earlier one had ended.
	repeated bool
}

// recordPause records a pause if the node has missed its deadline by a wide margin. An idle node
// has no deadline to miss. The deadline is unknown only in further steps at the same instant.
func (d *driver) recordPause() {
	late := d.host.Now() - d.due
	if !d.dueKnown || late <= 0 {
		return
	}
	if gossip := d.cluster.configOf(d.host).Gossip; late > 4*gossip.ProbeInterval {
		d.pause.repeated = d.pause.resumedAt > 0 && d.due-d.pause.resumedAt < 2*gossip.ProbeTimeout
		d.pause.resumedAt = d.host.Now()
	}
}

// checkAfterPause checks that a node declares no peer failed right after a pause, because suspects
// may have answered and the node has not read their messages yet. A node that was paused again
// before it could read them is exempt.
func (d *driver) checkAfterPause() error {
	c := d.cluster
	expired := c.marks.Hits(marks.SuspicionExpired)
	declared := expired > c.failuresDeclared
	c.failuresDeclared = expired
	if !declared {
		return nil
	}
	gossip := c.configOf(d.host).Gossip
	if since := d.host.Now() - d.pause.resumedAt; gossip.ForgivePauses && d.pause.resumedAt > 0 && since < gossip.ProbeTimeout && !d.pause.repeated {
		return fmt.Errorf("%s declared a peer failed only %v after resuming from a pause", d.host.Name(), since)
	}
	return nil
}

// checkAccusations checks that a node suspects a peer only after a probe of the peer's current
// incarnation has failed. A refuted suspicion says nothing about the new incarnation. A restarted
// node is exempt, because peers tell it the suspicions of its earlier boot.
func (d *driver) checkAccusations() error {
	c := d.cluster
	if d.node.Boot() > 1 {
		return nil
	}
	for i, learnedAt := range d.peers.learnedAt {
		if i == d.index || learnedAt == 0 || !d.node.Accuses(c.ids[i]) {
			continue
		}
		if since := d.host.Now() - learnedAt; since < c.configOf(d.host).Gossip.ProbeInterval {
			return fmt.Errorf("%s suspects %s in incarnation %d, which it learned of only %v ago", d.host.Name(), c.hosts[i].Name(), d.peers.known[i], since)
		}
		d.peers.learnedAt[i] = 0 // the suspicion is justified
	}
	return nil
}

// alwaysConnected reports whether every node could always reach every other: links and disks are
// fast, and the only faults are partitions between two nodes, one at a time, which indirect probes
// bypass.
func (c *Cluster) alwaysConnected() bool {
	if slices.Contains(c.leaving, true) {
		return false // peers learn only later that a node has left or returned
	}
	network, quick := c.Config.Network, c.Config.Gossip.ProbeTimeout/8
	if network.Loss > 0 || network.Corrupt > 0 || network.Reorder > 0 || network.Bandwidth > 0 || network.Latency+network.Jitter > quick {
		return false
	}
	for _, node := range c.Config.Nodes {
		// a starting node is silent until its first sync ends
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
