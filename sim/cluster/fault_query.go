package cluster

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// plans reports whether the plan has a fault of one of those kinds.
func (c *Cluster) plans(kinds ...sim.FaultKind) bool {
	return slices.ContainsFunc(c.plan.Faults, func(f sim.Fault) bool { return slices.Contains(kinds, f.Kind) })
}

// faultless reports whether the plan has no fault, and the network is a good one.
func (c *Cluster) faultless() bool {
	network := &c.Config.Network
	return len(c.plan.Faults) == 0 && network.Loss == 0 && network.Reorder == 0 && network.Corrupt == 0 && network.Bandwidth == 0
}

// hit reports whether a fault has hit a node's disk that can destroy what is durable.
func (c *Cluster) hit(index int) bool { return c.strikes[index] <= c.World.Now() }

// firstStrikes returns when the plan first has such a fault hit each node's disk, sim.Never where it has none.
func (c *Cluster) firstStrikes() []time.Duration {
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

// broken reports whether a fault of its disk has ended a node's log. Such a node serves on, and makes nothing durable until the log is open
// again: it has no vote.
func (c *Cluster) broken(index int) bool {
	d := c.nodes[index]
	return d != nil && d.logFailure != nil && slices.ContainsFunc(c.plan.Faults, func(f sim.Fault) bool {
		return f.At <= c.World.Now() && slices.Contains(f.Hosts, c.hosts[index].Name()) &&
			(f.Kind == sim.FaultDiskFull || f.Kind == sim.FaultDiskWriteError || f.Kind == sim.FaultDiskSyncError || f.Kind == sim.FaultDiskReadError)
	})
}

// ruined reports whether a fault has hit a node's disk that can destroy whatever is on it.
func (c *Cluster) ruined(index int) bool {
	name := c.hosts[index].Name()
	return c.hit(index) && slices.ContainsFunc(c.plan.Faults, func(f sim.Fault) bool {
		return (f.Kind == sim.FaultWipe || f.Kind == sim.FaultDiskBitRot) && f.At <= c.World.Now() && slices.Contains(f.Hosts, name)
	})
}

const (
	// nearness is how long before it begins, and after it ends, a fault may disturb what two hosts say to each other.
	nearness = 5 * time.Second
	// awakening is how long a host needs after a pause until it is as before. Others may suspect it for longer.
	awakening = 300 * time.Millisecond
	// resending is how long after a fault of the network a stream may still wait until it sends again what was lost, or is given up.
	resending = 7 * time.Second
)

// undisturbed reports whether no fault is near that is about one of two hosts, or the link between them, at any time between two. What others
// have to do with them, and think of them, is no disturbance, nor is a fault of a harmless kind.
func (c *Cluster) undisturbed(from, to time.Duration, one, other string, harmless ...sim.FaultKind) bool {
	return c.Config.Network.Bandwidth == 0 && !slices.ContainsFunc(c.plan.Faults, func(f sim.Fault) bool {
		if f.Kind == sim.FaultPoint || slices.Contains(harmless, f.Kind) { // unlikely turns are no excuse
			return false
		}
		ends := f.At + f.For
		if f.For == 0 && !f.Kind.Instant() {
			ends = sim.Never - resending
		}
		after := nearness
		switch {
		case f.Kind == sim.FaultPause:
			after = awakening
		case f.Kind.Network():
			after = resending
		}
		return f.At-nearness < to && from < ends+after && disturbs(&f, one, other)
	})
}

// disturbs reports whether a fault is about one of two hosts, or the link between them.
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
