package replication

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/replication/internal/health"
	"github.com/ember-cluster/ember/core/step/marks"
)

// Options configure a member of a shard. All members must have the same Lease, Grace and Drift.
type Options struct {
	// Lease is how long a primary may answer reads locally after sending a beacon that all in-sync
	// replicas answer. It is also how long a replica may be silent before the primary removes it
	// from the set.
	Lease time.Duration
	// Grace is how long a replica refrains from taking over after it receives a beacon.
	Grace time.Duration
	// Drift bounds the rate error of every member's clock, in parts per million.
	Drift int64
	// Minimum is how many members, including the primary, must have a write before it commits.
	Minimum int
	// Always makes a member acknowledge an entry only after syncing it (appendfsync always).
	Always bool
	// Backlog is how many bytes of committed entries are kept for replicas that reconnect.
	Backlog uint64
	// Lag is how many bytes an in-sync replica may lag. Beyond that the primary removes it from the
	// set, or pauses writes if too few members would remain.
	Lag uint64
	// Window bounds the unacknowledged bytes sent to a replica. Frame is the approximate size of a
	// message.
	Window, Frame int
	// Scale makes the other size thresholds small in a simulation.
	Scale marks.Scale
}

// DefaultOptions returns the default options.
func DefaultOptions() Options {
	return Options{
		Lease: time.Second, Grace: 1500 * time.Millisecond, Drift: 100_000, Minimum: 1,
		Backlog: 16 << 20, Lag: 64 << 20, Window: 4 << 20, Frame: 64 << 10,
	}
}

const million = 1_000_000

// Check returns an error if the options are invalid.
func (o Options) Check() error {
	switch {
	case o.Lease < 10*time.Millisecond || o.Lease > time.Hour || o.Grace > 10*time.Hour:
		return fmt.Errorf("replication: a lease of %v with a grace of %v: a lease takes from 10ms to 1h, a grace at most 10h", o.Lease, o.Grace)
	case o.Drift < 0 || o.Drift > million/2:
		return fmt.Errorf("replication: a drift of %d parts per million: it must be from 0 to %d", o.Drift, million/2)
	case o.Minimum < 1 || o.Minimum > maxMinimum:
		return fmt.Errorf("replication: a minimum of %d members: it must be from 1 to %d", o.Minimum, maxMinimum)
	case o.Lag == 0 || o.Window < 1 || o.Frame < 1:
		return fmt.Errorf("replication: Lag, Window and Frame must be positive")
	}
	// The primary's clock may run as slow as 1-ρ during the lease, and a replica's as fast as 1+ρ
	// during the grace period, so Grace/(1+ρ) >= Lease/(1-ρ) must hold.
	if least := o.leastGrace(); o.Grace < least {
		return fmt.Errorf("replication: with a lease of %v and clocks that drift by %d parts per million the grace "+
			"must be at least %v, not %v", o.Lease, o.Drift, least, o.Grace)
	}
	return nil
}

// leastGrace returns the shortest grace that is safe, rounded up.
func (o Options) leastGrace() time.Duration {
	slow := million - o.Drift
	whole, rest := int64(o.Lease)/slow, int64(o.Lease)%slow
	fast := million + o.Drift
	return time.Duration(whole*fast + (rest*fast+slow-1)/slow)
}

const maxMinimum = 16

// beats is the number of beats in a lease. At each beat the primary sends a beacon, and a replica
// checks whether it has received one.
const beats = health.Beats

func (o Options) beat() time.Duration { return o.Lease / beats }

// quietBeats is the number of beats without a beacon after which a replica takes over. Only beats
// that it has run count, because after a pause the beacons may be waiting unread.
func (o Options) quietBeats() int { return int(o.Grace/o.beat()) + 1 }
