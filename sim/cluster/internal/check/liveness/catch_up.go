package liveness

import "time"

// catchUpPeriod is the time in which a replica that catches up must apply an entry. It allows for a
// large one, which travels in parts.
const catchUpPeriod = 10 * time.Second

// AwaitReplicas runs the world with runUntil, which is that of sim.World, and reports whether the
// replicas have got their primaries' data in time.
//
// Usually they have until limit. With a Scale, a primary may send only a few bytes in a round trip, so
// a catch-up can take much longer than the writes that it repeats. The limit then moves for as long
// as the replicas come closer to their primaries. The lag cannot fall below 0, so the wait ends.
func (c *Checks) AwaitReplicas(limit time.Duration, runUntil func(limit time.Duration, condition func() bool) bool) bool {
	agree := func() bool { return c.DivergedReplica() == "" }
	if c.Scale == 0 {
		return runUntil(limit, agree)
	}
	if runUntil(limit-catchUpPeriod, agree) {
		return true
	}
	for ; ; limit += catchUpPeriod {
		before := c.replicaLag()
		if runUntil(limit, agree) {
			return true
		}
		if c.replicaLag() >= before {
			return false
		}
	}
}

// replicaLag returns how many committed mutations the healed replicas have yet to apply, in all.
func (c *Checks) replicaLag() (lag uint64) {
	e := c.Goal()
	for i, n := range c.Nodes {
		if !e.Together[i] || !n.IsUp() || n.Replication() == nil {
			continue
		}
		own, _ := n.State().ShardOf(n.ID())
		primary := c.Running(own.Primary)
		if primary == nil || primary.Replication() == nil {
			continue
		}
		committed := primary.Replication().Committed()
		lag += committed - min(committed, n.Replication().Applied().Number)
	}
	return lag
}
