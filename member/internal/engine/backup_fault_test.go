package engine_test

import (
	"errors"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
)

func TestBackupIsWholeWhileSlotsMoveAndPrimariesFail(t *testing.T) {
	for _, phase := range []string{"copying", "imported", "committing", "dropping"} {
		c := runningDurable(t, 1, 3)
		c.grow(2)
		if !c.RunUntil(c.Now()+time.Minute, func() bool { return c.inPhase(phase) != "" }) {
			t.Fatal("no member is in the phase", phase)
		}
		victim, caller, batches := c.inPhase(phase), "m5", 0
		if victim == caller {
			caller = "m4"
		}
		err := c.backUp(caller, func() {
			if batches++; batches == 2 {
				c.fault(t, sim.FaultCrash, 5*time.Second, victim)
			}
		})
		if err != nil || batches < 2 {
			t.Errorf("%s: %d batches, and %v", phase, batches, err)
		}
		c.mustPass(t)
	}
}

func TestBackupHasNoWriteThatAFailoverUndoes(t *testing.T) {
	c := runningDurable(t, 2, 3)
	c.quiet = true
	c.Run(c.Now() + time.Second)
	primary := c.primary()
	c.fault(t, sim.FaultPartition, 0, primary)
	c.counter(primary).add("k0")
	expectError(t, c.backUp(primary, func() {}), "deadline exceeded")
}

func TestBackupNamesWhatStopsIt(t *testing.T) {
	c := runningDurable(t, 2, 3)
	replica := c.shardOf("k0")[1]
	c.fail = func(_, function string) error { return errors.New(function + " is broken") }
	expectError(t, c.backUp(replica, func() {}), "Export is broken")
	c.fail, c.stuck = nil, c.primary()
	c.quiet = true
	expectError(t, c.backUp(replica, func() {}), "has made no progress")
	c.resumeTasks()
	c.member(c.primary()).AnnounceAsLastRelease()
	c.Run(c.Now() + time.Second)
	expectError(t, c.backUp(replica, func() {}), "runs release 0.8.0")
}
