package shard

import (
	"testing"

	"github.com/ember-cluster/ember/core/store/settings"
)

// tryEvent returns the role after an event, or roleCount if that panics.
func tryEvent(role Role, event roleEvent) (after Role) {
	defer func() {
		if recover() != nil {
			after = roleCount
		}
	}()
	return role.after(event)
}

func TestEveryRoleAndEvent(t *testing.T) {
	const no = roleCount
	// These events say all there is to know, so the previous role does not matter.
	fromAny := map[roleEvent]Role{hasNoShard: Unplaced, isSoleMember: Alone, follows: Replica, takesOver: Promoting, hasLease: Serving}
	others := []roleEvent{lacksEntries, lacksLease, waitedTooLong, newEpochInHold, deposedInHold}
	table := [roleCount][]Role{
		Unplaced:         {Recovering, LeaseLost, no, Finishing, Deposed},
		Alone:            {Recovering, LeaseLost, no, Finishing, Deposed},
		Replica:          {Recovering, LeaseLost, no, no, no},
		Promoting:        {Recovering, LeaseLost, no, no, no},
		Recovering:       {Recovering, LeaseLost, RecoveryTimedOut, Finishing, Deposed},
		RecoveryTimedOut: {RecoveryTimedOut, LeaseTimedOut, no, Finishing, Deposed},
		Serving:          {Recovering, LeaseLost, no, Finishing, Deposed},
		LeaseLost:        {Recovering, LeaseLost, LeaseTimedOut, Finishing, Deposed},
		LeaseTimedOut:    {RecoveryTimedOut, LeaseTimedOut, no, Finishing, Deposed},
		Finishing:        {Recovering, LeaseLost, no, Finishing, Deposed},
		Deposed:          {Recovering, LeaseLost, no, Finishing, Deposed},
	}
	for role := range roleCount {
		want := map[roleEvent]Role{}
		for i, event := range others {
			want[event] = table[role][i]
		}
		for event := range roleEventCount {
			if to, ok := fromAny[event]; ok {
				want[event] = to
			}
			to, listed := want[event]
			if got := tryEvent(role, event); !listed || got != to {
				t.Errorf("event %d in the role %v leads to role %d, want %d (listed: %t)", event, role, got, to, listed)
			}
		}
	}
}

func TestNoTwoTransitionsOverlap(t *testing.T) {
	var covered [roleEventCount]roleSet
	for _, row := range roleTransitions {
		if covered[row.event]&row.from != 0 {
			t.Errorf("event %d has two transitions from the roles %b", row.event, covered[row.event]&row.from)
		}
		covered[row.event] |= row.from
	}
}

func TestStatusOfEveryRole(t *testing.T) {
	want := [roleCount]Status{
		Unplaced:         {},
		Alone:            {Primary: true},
		Replica:          {Replicated: true},
		Promoting:        {Replicated: true},
		Recovering:       {Replicated: true, Primary: true, LeaseLost: true, Recovering: true},
		RecoveryTimedOut: {Replicated: true, Primary: true, LeaseLost: true, Recovering: true, LeaseTimedOut: true},
		Serving:          {Replicated: true, Primary: true},
		LeaseLost:        {Replicated: true, Primary: true, LeaseLost: true},
		LeaseTimedOut:    {Replicated: true, Primary: true, LeaseLost: true, LeaseTimedOut: true},
		Finishing:        {Replicated: true, Primary: true, LeaseLost: true, Recovering: true},
		Deposed:          {Replicated: true, LeaseLost: true},
	}
	set := settings.Default()
	for role := range roleCount {
		want[role].Role = role
		got := deriveStatus(role, logStatus{}, progress{known: true, enough: true}, &set)
		if got != want[role] {
			t.Errorf("the status is %+v, want %+v", got, want[role])
		}
		if got.Replica() != replicas.has(role) {
			t.Errorf("%v: Replica returns %t", role, got.Replica())
		}
	}
}

func TestOnlyAPrimaryObeysItsReplicasAndTheirSettings(t *testing.T) {
	set := settings.Default()
	set.MinInSync, set.ReadConsistency = 2, settings.ReadQuorum
	for role := range roleCount {
		got := deriveStatus(role, logStatus{}, progress{known: true, paused: true}, &set)
		leads := got.Primary && got.Replicated
		if got.WritesPaused != leads || got.QuorumReads != leads || got.BelowMinInSync != got.Primary {
			t.Errorf("the status is %+v", got)
		}
	}
}
