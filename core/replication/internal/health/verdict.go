package health

import (
	"slices"

	"github.com/ember-cluster/ember/core/wire"
)

// A Verdict says whether a replica should stay in the in-sync set.
type Verdict uint8

const (
	// Keep is a replica that stays.
	Keep Verdict = iota
	// Slow is a replica that delays writes. It leaves unless the shard would then refuse them.
	Slow
	// Out is a replica that blocks writes, or has asked to leave. It leaves unless too few members
	// would remain to commit anything.
	Out
)

// Case is all that a verdict on a replica depends on at one time.
type Case struct {
	Dispute Dispute
	Primary *Primary
	// ID names the replica, and Replica is its record.
	ID      wire.NodeID
	Replica *Replica
	// Substitutes are the other in-sync replicas that keep up, and could take over wherever it could.
	Substitutes []*Replica
	// Async is set if replies do not wait for replicas.
	Async bool
	// Released is set if the replica has asked to leave, and the primary lets it.
	Released bool
	// Lags is set if it lacks more bytes than an in-sync replica may.
	Lags bool
	// Failing is set if it keeps failing, or its [Lag] has expired.
	Failing bool
	// IsSuccessor is set while the primary hands over to it.
	IsSuccessor bool
}

// Verdict judges an in-sync replica.
func (c Case) Verdict() Verdict {
	switch {
	case c.Released, c.Replica.Stalls(), c.Lags && (c.Async || c.hasSubstitute()):
		return Out
	case c.LeavesEarly(), c.SlowsShard():
		return Slow
	}
	return Keep
}

// NeedsSubstitutes reports whether the verdict may depend on Substitutes. That of a healthy replica
// does not, so the primary need not list them.
func (c Case) NeedsSubstitutes() bool { return c.Lags || c.Failing || c.Replica.IsSlow() }

func (c Case) hasSubstitute() bool { return len(c.Substitutes) > 0 }

// LeavesEarly reports whether the replica is failing, and another makes it unnecessary. Under
// asynchronous replication it delays no client. A successor stays, because the handover would fail.
func (c Case) LeavesEarly() bool {
	return c.Failing && !c.IsSuccessor && !c.Async && c.hasSubstitute()
}

// SlowsShard reports whether writes would wait much less without the replica, and the shard can spare it.
func (c Case) SlowsShard() bool {
	r, clock := c.Replica, c.Dispute.Clock
	if !r.IsSlow() || c.Async {
		return false
	}
	return slices.ContainsFunc(c.Substitutes, func(other *Replica) bool {
		if other.IsSlow() {
			return false
		}
		byDisk := r.IsDiskAtFault(clock, &c.Primary.Member) && r.IsDiskAtFault(clock, &other.Member)
		return byDisk || c.Dispute.FindsSlow(c.ID)
	})
}
