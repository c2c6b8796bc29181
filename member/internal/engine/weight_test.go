package engine_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
)

// weigh gives the members m1, m2 and so on these weights at their next boot.
func (c *cluster) weigh(weights ...int) {
	c.configure = func(name string, o *engine.Options) { o.Weight = &weights[slices.Index(c.names, name)] }
}

// expectSlots fails unless the members come to own about these numbers of slots, and keep them.
func (c *cluster) expectSlots(t *testing.T, want ...int) {
	t.Helper()
	c.Run(c.Now() + 20*time.Second)
	epoch := c.highestEpoch("m1")
	for range 10 {
		c.Run(c.Now() + 500*time.Millisecond)
		for i, count := range want {
			if got := c.member(c.names[i]).Stats().Slots; got < count || got > count+min(count, 2) {
				t.Fatalf("%s has %d slots, want %d", c.names[i], got, count)
			}
		}
	}
	if c.highestEpoch("m1") != epoch {
		t.Error("slots keep moving")
	}
}

func TestBalanceFollowsWeights(t *testing.T) {
	for name, c := range map[string]*cluster{"without State": newCluster(1, 4), "with State": newStores(1, 4).cluster} {
		t.Run(name, func(t *testing.T) {
			c.options.Balance = true
			c.weigh(1, 0, 2, 5)
			c.expectSlots(t, 2048, 0, 4096, 10240)
			c.weigh(1, 0, 2, 0)
			c.fault(t, sim.FaultKill, time.Millisecond, "m4")
			c.expectSlots(t, 5461, 0, 10922, 0)
			c.must(t, c.member("m3").Leave)
			c.expectSlots(t, engine.Slots, 0)
		})
	}
}

func TestGatewayRoutesAndOwnsNothing(t *testing.T) {
	for seed := range uint64(4) { // any seed could be the first to form the cluster
		s := newStores(seed, 1)
		s.addHost("m2") // these have no State
		s.addHost("m3")
		s.options.Balance, s.startsEmpty = true, true
		s.weigh(1, 0, 0)
		s.expectSlots(t, engine.Slots, 0, 0)
		owner, gateway := s.member("m1"), s.member("m2")
		_, err := gateway.Acquire("a")
		if other, ok := errors.AsType[*engine.NotOwnerError](err); !ok || other.Owner.ID != owner.View().Self {
			t.Errorf("Acquire at the gateway gave %v", err)
		}
		for _, change := range []func(done func(error)){
			func(done func(error)) { owner.HandOver(gateway.View().Self, slotOfA, done) },
			func(done func(error)) { gateway.Claim(slotOfA, done) },
		} {
			if err := s.do(change); err == nil || !strings.Contains(err.Error(), "weight is 0") {
				t.Errorf("giving the gateway a slot gave %v", err)
			}
		}
		s.fault(t, sim.FaultCrash, 0, "m1")
		if s.Run(s.Now() + 20*time.Second); gateway.Stats().Slots > 0 {
			t.Error("the gateway has taken the slots of a failed member")
		}
	}
}

func TestClusterSurvivesTheZoneThatStartedFirst(t *testing.T) {
	c := newCluster(1, 3)
	c.configure = func(name string, o *engine.Options) { o.Zone = fmt.Sprint("zone-", slices.Index(c.names, name)/3) }
	c.await(t, c.names...)
	c.Run(c.Now() + 5*time.Second)
	for i := 4; i <= 9; i++ {
		c.addHost(fmt.Sprint("m", i))
	}
	c.await(t, c.names...)
	c.Run(c.Now() + 10*time.Second)
	c.fault(t, sim.FaultCrash, 0, c.names[:3]...)
	c.await(t, c.names[3:]...)
	c.must(t, func(done func(error)) { c.member("m9").Claim([]engine.Range{all}, done) })
	if zone := c.member("m9").View().Owner("a").Zone; zone != "zone-2" {
		t.Errorf("the owner's zone is %q", zone)
	}
}

func TestZoneAndWeightAreChecked(t *testing.T) {
	for want, options := range map[string]engine.Options{
		`Zone "eu west"`: {Zone: "eu west"}, `Zone "zzz`: {Zone: strings.Repeat("z", 65)},
		"Weight -1": {Weight: new(-1)}, "Weight 10001": {Weight: new(10001)},
	} {
		options.Address, options.Dir = "127.0.0.1:0", t.TempDir()
		if _, err := engine.Start(t.Context(), options); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
