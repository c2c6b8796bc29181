package engine_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
)

// expectBalance fails unless the named members share all slots equally, and have stopped moving
// them.
func (c *cluster) expectBalance(t *testing.T, names ...string) {
	t.Helper()
	c.await(t, names...)
	c.Run(c.Now() + 5*time.Second)
	view, total := c.member(names[0]).View(), 0
	for _, name := range names {
		count := slotCount(view, c.member(name).View().Self)
		if total += count; count < engine.Slots/len(names) {
			t.Errorf("%s has %d slots among %d members", name, count, len(names))
		}
	}
	if total != engine.Slots {
		t.Errorf("%v have %d slots", names, total)
	}
	before := c.highestEpoch(names[0])
	if c.Run(c.Now() + 10*time.Second); c.highestEpoch(names[0]) != before {
		t.Errorf("slots keep moving")
	}
}

func TestBalanceFollowsFailuresAndReturns(t *testing.T) {
	for seed := range uint64(3) {
		c := newCluster(seed, 5)
		c.options.Balance = true
		c.expectBalance(t, c.names...)
		if epoch := c.highestEpoch("m1"); epoch > 25 {
			t.Errorf("seed %d: five members have used %d epochs", seed, epoch)
		}
		self := c.member("m1").View().Self
		before := c.member("m1").View()

		c.fault(t, sim.FaultPartition, 0, "m5")
		c.expectBalance(t, c.names[:4]...)
		for _, key := range []string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"} {
			if was := before.Owner(key); was.Metadata != "m5" && c.member("m1").View().Owner(key).ID != was.ID {
				t.Errorf("seed %d: the failure of m5 has moved %q away from %s", seed, key, was.Metadata)
			}
		}
		// m5 sees all others as failed, but must not take their slots when it is back.
		c.Heal()
		if c.RunUntil(c.Now()+20*time.Second, func() bool { return slotCount(c.member("m1").View(), self) < engine.Slots/5 }) {
			t.Errorf("seed %d: m1 is left with %d slots", seed, slotCount(c.member("m1").View(), self))
		}
		c.expectBalance(t, c.names...)

		c.must(t, c.member("m2").Leave)
		c.expectBalance(t, "m1", "m3", "m4", "m5")
	}
}

func TestOneBalancerTakesAllSlotsOfAFailedMember(t *testing.T) {
	c := newCluster(1, 3)
	c.await(t, c.names...)
	c.must(t, func(done func(error)) { c.member("m3").Claim([]engine.Range{all}, done) })
	c.Run(c.Now() + 5*time.Second) // all become voters
	c.options.Balance = true
	c.fault(t, sim.FaultKill, time.Millisecond, "m1")
	c.fault(t, sim.FaultCrash, 0, "m3")
	c.Run(c.Now() + 30*time.Second)
	if view := c.member("m1").View(); slotCount(view, view.Self) != engine.Slots {
		t.Errorf("m1 has %d slots", slotCount(view, view.Self))
	}
}

func TestBalancerThatWasCutOffTakesNothingFromLiveMembers(t *testing.T) {
	for seed := range uint64(4) {
		c := newCluster(seed, 3)
		c.await(t, c.names...)
		c.must(t, func(done func(error)) { c.member("m3").Claim([]engine.Range{all}, done) })
		c.options.Balance = true
		c.fault(t, sim.FaultKill, time.Millisecond, "m1")
		c.Run(c.Now() + 10*time.Second)
		c.fault(t, sim.FaultPartition, 0, "m1")
		c.await(t, "m1")                                        // it sees the others as failed
		c.Run(c.Now() + time.Duration(2+seed%2*60)*time.Second) // gossip gives up after 30 s
		c.Heal()
		c.Run(c.Now() + 20*time.Second)
		if view := c.member("m1").View(); slotCount(view, view.Self) != engine.Slots/3 {
			t.Errorf("seed %d: m1 has %d slots", seed, slotCount(view, view.Self))
		}
	}
}

func TestMemberWithoutStateTakesNoSlotsFromOneWithIt(t *testing.T) {
	c := newCluster(1, 1)
	c.options.Seeds, c.options.Balance, c.options.State = c.options.Seeds[:1], true, stateless()
	c.await(t, "m1")
	c.options.State = nil
	c.addHost("m2")
	c.await(t, "m1", "m2")
	c.Run(c.Now() + 30*time.Second)
	newcomer := c.member("m2")
	if taken := newcomer.Stats().Slots; taken > 0 {
		t.Errorf("it has taken %d slots", taken)
	}
	err := c.do(func(done func(error)) { newcomer.Claim([]engine.Range{{First: 0, Last: 9}}, done) })
	if err == nil || !strings.Contains(err.Error(), "would discard the state") {
		t.Errorf("Claim returns %v", err)
	}
}
