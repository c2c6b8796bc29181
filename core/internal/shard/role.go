package shard

import "fmt"

// Role is what a node is in its shard. It has one role at a time, which only Role.after changes.
//
//	Alone ─a replica joins─┐
//	                       ▼
//	Replica ─► Promoting ─► Recovering ─► Serving ◄─► LeaseLost
//	   ▲                       │ timeout     ▲           │ timeout
//	   │                       ▼             │           ▼
//	   │                    RecoveryTimedOut ┴─────── LeaseTimedOut
//	   └── any primary that is deposed, through Deposed if its script has written
//
// A node may miss any number of configurations, so it may skip roles.
type Role uint8

const (
	// Unplaced is a node that has not started, or that is in no shard.
	Unplaced Role = iota
	// Alone is the primary of a shard that has never had another member. It needs no lease.
	Alone
	// Replica is a member whose data only its primary changes.
	Replica
	// Promoting is a replica that is about to become the primary.
	Promoting
	// Recovering is a new or restarted primary that may lack keys that other members have. Data
	// commands wait.
	Recovering
	// RecoveryTimedOut is Recovering once data commands are refused instead.
	RecoveryTimedOut
	// Serving is a primary with a valid lease.
	Serving
	// LeaseLost is a primary whose lease has expired. Data commands wait (lease.go).
	LeaseLost
	// LeaseTimedOut is LeaseLost once data commands are refused instead.
	LeaseTimedOut
	// Finishing is a primary that has got a new epoch during a script. It serves only that script,
	// and begins the epoch afterwards (script.go).
	Finishing
	// Deposed is a former primary that still runs a script that has written. It serves only that
	// script, and becomes a replica afterwards.
	Deposed

	roleCount
)

var roleNames = [roleCount]string{
	"unplaced", "alone", "replica", "promoting", "recovering", "recovery timed out", "serving", "lease lost",
	"lease timed out", "finishing", "deposed",
}

func (r Role) String() string { return roleNames[r] }

// roleEvent is what the store observes of the configuration, the replication machine and the clock.
type roleEvent uint8

const (
	hasNoShard     roleEvent = iota // the configuration has no shard for the node
	isSoleMember                    // its shard has never had another member
	follows                         // another member is the primary
	takesOver                       // the same, but the node has proposed itself or was asked to
	lacksEntries                    // it is the primary, but its log is not known to be the shard's
	lacksLease                      // it is the primary, and its lease has expired
	hasLease                        // it is the primary, and may serve
	waitedTooLong                   // clients have waited for DecisionTimeout
	newEpochInHold                  // it is the primary of a new epoch, but a script holds the log
	deposedInHold                   // another member is the primary, but a script holds the log

	roleEventCount
)

// roleSet is a set of roles.
type roleSet uint16

const (
	anyRole  roleSet = 1<<roleCount - 1
	replicas roleSet = 1<<Replica | 1<<Promoting
	timedOut roleSet = 1<<RecoveryTimedOut | 1<<LeaseTimedOut
	// primaries are the roles in which the configuration names the node as its shard's primary.
	primaries = anyRole &^ replicas &^ (1<<Unplaced | 1<<Deposed)
	// withoutLease are the roles in which data commands wait, or are refused after a timeout.
	withoutLease = timedOut | 1<<Recovering | 1<<LeaseLost | 1<<Finishing | 1<<Deposed
)

func (s roleSet) has(r Role) bool { return s&(1<<r) != 0 }

// roleTransitions lists what each event makes of each role. A pair that is missing is impossible.
var roleTransitions = [...]struct {
	event roleEvent
	from  roleSet
	to    Role
}{
	{hasNoShard, anyRole, Unplaced},
	{isSoleMember, anyRole, Alone},
	{follows, anyRole, Replica},
	{takesOver, anyRole, Promoting},
	{hasLease, anyRole, Serving},
	// A timeout lasts until the node has a lease or is no longer the primary.
	{lacksEntries, anyRole &^ timedOut, Recovering},
	{lacksEntries, timedOut, RecoveryTimedOut},
	{lacksLease, anyRole &^ timedOut, LeaseLost},
	{lacksLease, timedOut, LeaseTimedOut},
	{waitedTooLong, 1 << Recovering, RecoveryTimedOut},
	{waitedTooLong, 1 << LeaseLost, LeaseTimedOut},
	// A replica's script writes nothing, so it never holds the log.
	{newEpochInHold, anyRole &^ replicas, Finishing},
	{deposedInHold, anyRole &^ replicas, Deposed},
}

// after returns the role that follows an event. It panics if the event is impossible in this role.
func (r Role) after(event roleEvent) Role {
	for i := range roleTransitions {
		if t := &roleTransitions[i]; t.event == event && t.from.has(r) {
			return t.to
		}
	}
	panic(fmt.Sprintf("core: event %d is impossible in the role %v", event, r))
}
