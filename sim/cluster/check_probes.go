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

// probing is which probe of a node's failure detection was the last of each peer, by index. Probes
// are numbered from the node's start on.
type probing struct {
	sequence uint32 // that the latest probe has in its pings
	probes   int
	latest   []int
}

// checkProbe checks that a node gets round to every peer that may live: with m of them, one that
// fails is to be probed within 2m-1 periods, which bounds the time until it is found out. Where
// members come, go or move, there is no such bound.
func (d *driver) checkProbe(effect *core.Effect) error {
	c := d.cluster
	if effect.Kind != core.SendDatagram || wire.KindOf(effect.Bytes) != wire.KindGossip || c.reconfigures() || c.moves || len(c.ids) > incarnationsAtOnce {
		return nil
	}
	sequence, probes := gossip.ProbeOf(effect.Bytes[wire.Overhead:])
	if !probes || sequence == d.probing.sequence {
		// a peer may fail and come back between two probes, as where nobody is left to probe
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
