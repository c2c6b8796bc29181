package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Invariant: a node with m live peers probes each of them within 2m-1 probe periods. This bounds
// the time to detect a failure.

// probing tracks the probes that a node has sent since it started.
type probing struct {
	sequence uint32 // sequence number of the latest probe
	// probes counts the probes.
	probes int
	// latest has the value of probes when each peer was last probed.
	latest []int
}

// checkProbe checks an outgoing probe. The bound does not hold in runs in which members join, leave
// or move.
func (d *driver) checkProbe(effect *core.Effect) error {
	c := d.cluster
	if effect.Kind != core.SendDatagram || wire.KindOf(effect.Bytes) != wire.KindGossip || c.reconfigures() || c.hostsMove || len(c.ids) > incarnationsAtOnce {
		return nil
	}
	sequence, probes := gossip.ProbeOf(effect.Bytes[wire.Overhead:])
	if !probes || sequence == d.probing.sequence {
		// a peer may fail and return between two probes, as when no other peer is left to probe
		for i := range d.probing.latest {
			if i != d.index && d.node.Health(c.ids[i]) == topology.Failed {
				d.probing.latest[i] = d.probing.probes
			}
		}
		return nil
	}
	d.probing.sequence = sequence
	d.probing.probes++
	if d.probing.latest == nil {
		d.probing.latest = make([]int, len(c.ids))
	}
	for i, id := range c.ids {
		switch {
		case i == d.index:
		case c.hosts[i].Address() == effect.To.Addr() || d.node.Health(id) == topology.Failed:
			d.probing.latest[i] = d.probing.probes
		case d.probing.probes-d.probing.latest[i] > 2*(len(c.ids)-1)-1:
			return fmt.Errorf("%s has not probed %s in its last %d probes", d.host.Name(), c.hosts[i].Name(), d.probing.probes-d.probing.latest[i])
		}
	}
	return nil
}
