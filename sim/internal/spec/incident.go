package spec

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// This file has the laws of service, each in terms of a run's timeouts.

// Timing has the timeouts of a shard, and the speed of its network and disks.
type Timing struct {
	Lease, Grace, ElectionTimeout time.Duration
	// Exchange is the time to send a message, sync it and get the answer.
	Exchange time.Duration
	// Drift bounds how fast or slow a clock runs, in parts per million.
	Drift time.Duration
}

// An Election is raft's replacement of a lost leader. The zero value is none.
type Election struct {
	Took time.Duration
	// Rounds counts the campaigns, of which split votes can cause any number.
	Rounds int
}

// An Incident describes what one fault has taken from a shard of a healthy cluster. The shard still
// has enough in-sync members, and they reach a majority of the voters.
type Incident struct {
	Timing
	PrimaryLost, ReplicaLost bool
	// OneWay is set if the lost nodes can still send, or still receive.
	OneWay bool
	// TakeoverDelay is how many beats a replica waits for its replica-priority.
	TakeoverDelay int
	Election      Election
}

// Limit is the law of one fault. It returns the longest outage that the shard may have.
func (i *Incident) Limit() time.Duration {
	beat := i.Lease / 5
	// A timeout runs from the last message, and is noticed at a beat.
	takeover := i.Grace + time.Duration(1+i.TakeoverDelay)*beat
	removal := i.Lease + 2*beat
	// Each change of the configuration passes through raft, and is followed by a write.
	change := 4 * i.Exchange
	election := min(i.Election.Took, time.Duration(i.Election.Rounds)*(2*i.ElectionTimeout+2*i.Exchange))
	if i.OneWay {
		// A node that only sends must first notice that nobody answers, and fall silent.
		takeover += 2 * i.Lease
		election = min(i.Election.Took, election+2*i.ElectionTimeout)
	}
	limit := 2 * i.Exchange
	switch {
	case i.PrimaryLost && i.ReplicaLost:
		limit += max(takeover, election) + change + removal + change
	case i.PrimaryLost:
		limit += max(takeover, election) + change
	case i.ReplicaLost:
		limit += max(removal, election) + 2*change // the primary first tests that it reaches the voters
	default:
		limit += beat + change // only the slowest of many ordinary writes
	}
	return limit + limit/1000*i.Drift/1000
}

// RecoveryLimit is the law of recovery. It returns how long after the end of the last fault the shard may
// still refuse writes, which is the time of one failover.
func (i *Incident) RecoveryLimit() time.Duration {
	failover := Incident{Timing: i.Timing, PrimaryLost: true, TakeoverDelay: i.TakeoverDelay, Election: i.Election}
	return failover.Limit()
}

// CountedFailures is how many failures of one machine may stop its shard. A replica is left out at its
// second, and a primary that restarts at once at its third.
const CountedFailures = 3

// SeriesLimit is the law of a machine that keeps failing. It returns how long all its failures together may
// stop a shard that can spare it.
func (i *Incident) SeriesLimit() time.Duration { return CountedFailures * i.RecoveryLimit() }

// Repeats reports whether a fault is a further failure of a machine that has last returned at a time: it
// comes within eight leases, and ends the process or lasts longer than a failover.
func (t *Timing) Repeats(f *sim.Fault, returned time.Duration) bool {
	isFailure := f.Kind.Down() || f.For == 0 || f.For > t.Grace+t.Lease
	return isFailure && f.Kind != sim.FaultPartitionOneWay && returned <= f.At && f.At-returned < 8*t.Lease
}

// Passed returns when a fault no longer has any effect, in a run whose faults all end at heal and whose
// slowest disk takes sync. It returns sim.Never for a fault that destroys data, or changes a clock, an
// address, a release or the nodes' decisions.
func Passed(f *sim.Fault, heal, sync time.Duration) time.Duration {
	ends := min(end(f), max(heal, f.At))
	switch f.Kind {
	case sim.FaultWipe, sim.FaultDiskBitRot, sim.FaultDiskLyingSync, sim.FaultDrift, sim.FaultWallJump, sim.FaultMove,
		sim.FaultUpgrade, sim.FaultPoint:
		return sim.Never
	case sim.FaultDelay, sim.FaultSlow: // the last packet or event is still under way
		return ends + time.Duration(f.Amount)
	case sim.FaultDiskSlow: // and so is the last sync, which takes up to twice the least time
		return ends + 2*sync*time.Duration(f.Amount)
	}
	return ends
}

// PairLimit is the law of two faults. It returns the most downtime that they may cause together, if each alone
// causes the given one: a quarter more than the sum, and one failover at the default timeouts. The law does not
// hold if [LeaveNoSpare] does.
func PairLimit(first, second time.Duration) time.Duration { return (first+second)*5/4 + 2*time.Second }

// LeaveNoSpare reports whether two sets of hosts together take more from a group than it can spare, although
// the second alone does not. The group needs that many hosts.
func LeaveNoSpare(group []string, needed int, first, second []string) bool {
	remain := func(lost []string) int {
		return len(slices.DeleteFunc(slices.Clone(group), func(host string) bool { return slices.Contains(lost, host) }))
	}
	both := remain(slices.Concat(first, second))
	return both < needed && both < remain(first) && remain(second) >= needed
}
