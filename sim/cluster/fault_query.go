package cluster

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// hasFault reports whether the plan has a fault of one of the given kinds.
func (c *Cluster) hasFault(kinds ...sim.FaultKind) bool {
	return slices.ContainsFunc(c.plan.Faults, func(f sim.Fault) bool { return slices.Contains(kinds, f.Kind) })
}

// mayWipe reports whether the plan wipes a disk, or has an operator do so.
func (c *Cluster) mayWipe() bool {
	return c.hasFault(sim.FaultWipe) || slices.ContainsFunc(c.plan.Inputs, func(in sim.Input) bool {
		at := slices.Index(in.Args, faultCommand)
		return at >= 0 && slices.Contains(in.Args[at:], sim.FaultWipe.String())
	})
}

// driftBound returns a bound on how fast any node's clock runs, in parts per million.
func (c *Cluster) driftBound() time.Duration {
	bound := int64(maxDrift)
	for _, f := range c.plan.Faults {
		if f.Kind == sim.FaultDrift {
			bound = max(bound, f.Amount)
		}
	}
	return time.Duration(bound + maxDrift)
}

// faultless reports whether the plan has no faults and the network is reliable.
func (c *Cluster) faultless() bool {
	network := &c.Config.Network
	return len(c.plan.Faults) == 0 && c.Config.LostFrames+c.Config.LostPages+c.Config.LateFrames == 0 && network.Loss == 0 && network.Reorder == 0 && network.Corrupt == 0 && network.Bandwidth == 0
}

// diskDamaged reports whether a fault that can destroy synced data has affected a node's disk.
func (c *Cluster) diskDamaged(index int) bool { return c.damagedAt[index] <= c.World.Now() }

// firstDamage returns the time of the first such fault for each node, or sim.Never.
func (c *Cluster) firstDamage() []time.Duration {
	first := make([]time.Duration, len(c.hosts))
	for i, h := range c.hosts {
		first[i] = sim.Never
		for _, f := range c.plan.Faults {
			if (f.Kind == sim.FaultWipe || f.Kind == sim.FaultDiskBitRot || f.Kind == sim.FaultDiskLyingSync) && slices.Contains(f.Hosts, h.Name()) {
				first[i] = min(first[i], f.At)
			}
		}
	}
	return first
}

// logFailed reports whether a disk fault has made a node's log fail. The node keeps serving, but it
// cannot persist anything or vote until the log is reopened.
func (c *Cluster) logFailed(index int) bool {
	d := c.nodes[index]
	return d != nil && d.logFailure != nil && slices.ContainsFunc(c.plan.Faults, func(f sim.Fault) bool {
		return f.At <= c.World.Now() && slices.Contains(f.Hosts, c.hosts[index].Name()) &&
			(f.Kind == sim.FaultDiskFull || f.Kind == sim.FaultDiskWriteError || f.Kind == sim.FaultDiskSyncError || f.Kind == sim.FaultDiskReadError)
	})
}

// diskDestroyed reports whether a fault has occurred that can destroy anything on a node's disk.
func (c *Cluster) diskDestroyed(index int) bool {
	name := c.hosts[index].Name()
	return c.diskDamaged(index) && slices.ContainsFunc(c.plan.Faults, func(f sim.Fault) bool {
		return (f.Kind == sim.FaultWipe || f.Kind == sim.FaultDiskBitRot) && f.At <= c.World.Now() && slices.Contains(f.Hosts, name)
	})
}

const (
	// faultMargin is how long before its start and after its end a fault may affect two hosts'
	// traffic.
	faultMargin = 5 * time.Second
	// pauseMargin is how long a host needs to recover from a pause. Peers may suspect it for
	// longer.
	pauseMargin = 300 * time.Millisecond
	// retransmitMargin is how long after a network fault a stream may take to retransmit or time
	// out.
	retransmitMargin = 7 * time.Second
)

// undisturbed reports whether no fault affects either of two hosts, or the link between them, from
// from to to, including the margins. It ignores the harmless kinds, and faults that involve only
// other hosts.
func (c *Cluster) undisturbed(from, to time.Duration, one, other string, harmless ...sim.FaultKind) bool {
	return c.Config.Network.Bandwidth == 0 && c.Config.LostFrames+c.Config.LostPages+c.Config.LateFrames == 0 && !slices.ContainsFunc(c.plan.Faults, func(f sim.Fault) bool {
		// buggify points excuse nothing
		if f.Kind == sim.FaultPoint || slices.Contains(harmless, f.Kind) {
			return false
		}
		ends := f.At + f.For
		if f.For == 0 && !f.Kind.Instant() {
			ends = sim.Never - retransmitMargin
		}
		after := faultMargin
		switch {
		case f.Kind == sim.FaultPause:
			after = pauseMargin
		case f.Kind.Network():
			after = retransmitMargin
		}
		return f.At-faultMargin < to && from < ends+after && disturbs(&f, one, other)
	})
}

// disturbs reports whether a fault affects either of two hosts, or the link between them.
func disturbs(f *sim.Fault, one, other string) bool {
	a, b := slices.Contains(f.Hosts, one), slices.Contains(f.Hosts, other)
	switch {
	case !f.Kind.Network():
		return a || b
	case len(f.Peers) == 0:
		return a != b
	}
	return a && slices.Contains(f.Peers, other) || b && slices.Contains(f.Peers, one)
}
