package engine_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
)

// A firstLoad is a cluster whose founder has loaded all slots but that of k0.
type firstLoad struct {
	*counters
	founder string
	// allLoad gives StartEmpty to the other members too, from their next boot.
	allLoad bool
	// isStuck makes the load of k0 fail.
	isStuck bool
}

func newFirstLoad(t *testing.T, durable bool) *firstLoad {
	t.Helper()
	c := &firstLoad{counters: newDurableCounters(1, 2, 1), founder: "m1", isStuck: true}
	c.quiet, c.options.Durable = true, durable
	if !durable {
		c.logBytes = 0
	}
	c.configure = func(name string, o *engine.Options) {
		load := o.State.StartEmpty
		o.State.StartEmpty = func(ctx context.Context, slot int) error {
			if c.isStuck && slot == engine.SlotOf("k0") {
				return errors.New("the database is down")
			}
			if counterOfSlot[slot] == "" {
				return nil
			}
			return load(ctx, slot)
		}
		if name != c.founder && !c.allLoad {
			o.State.StartEmpty = nil
		}
	}
	c.until(t, "the other slots", func() bool {
		return c.newest != nil && c.member(c.founder).Stats().SlotsStartedEmpty == engine.Slots-1
	})
	c.grow(2)
	c.until(t, "the replicas", func() bool { return len(c.shardOf("k0")) == 3 })
	c.Run(c.Now() + 5*time.Second) // all become voters
	return c
}

func (c *firstLoad) serves(key string) bool {
	names := c.shardOf(key)
	return len(names) > 0 && c.member(names[0]).Read(key, func() {}, func(error) {}) == nil
}

func (c *firstLoad) hasEnded() bool {
	_, isSet := c.newest.Setting("member-loads")
	return !isSet
}

// expectWait checks that the primary serves what is loaded, and only that.
func (c *firstLoad) expectWait(t *testing.T) {
	t.Helper()
	c.Run(c.Now() + 20*time.Second)
	if c.serves("k0") {
		t.Fatal("a slot that was never loaded is served")
	}
	if !c.serves("k1") || c.isReady(c.primary())() || c.logged.count("restart the members with Options.Load") == 0 {
		t.Fatalf("a loaded slot is not served, the primary is ready, or the log has no advice: %v", c.logged)
	}
}

func TestSuccessorWithoutLoadLetsTheRemainingSlotsWait(t *testing.T) {
	for _, durable := range []bool{true, false} {
		c := newFirstLoad(t, durable)
		c.fault(t, sim.FaultKill, 10*time.Second, c.founder)
		c.expectWait(t)

		c.allLoad, c.isStuck = true, false
		for _, name := range []string{"m2", "m3"} {
			c.close(t, name, time.Second)
			c.Run(c.Now() + 10*time.Second)
		}
		c.until(t, "the end of the load", c.hasEnded)
		if !c.serves("k0") || c.counter(c.primary()).values["k0"] == 0 || c.loaded != len(counterKeys) {
			t.Errorf("%d keys have been loaded, and the primary has %v", c.loaded, c.counter(c.primary()).values)
		}
		c.expectNoLoss(t)
	}
}

func TestFounderThatRestartsWithoutLoadLetsTheRemainingSlotsWait(t *testing.T) {
	c := newFirstLoad(t, true)
	c.founder = ""
	c.fault(t, sim.FaultCrash, time.Second, c.names...)
	c.expectWait(t)
}

func TestFirstLoadEndsWithTheLastSlotOfAnyShard(t *testing.T) {
	c := newFirstLoad(t, true)
	c.grow(3)
	c.until(t, "a second shard", func() bool { return c.activeShards() == 2 && !c.newest.Migrating() })
	c.Run(c.Now() + 5*time.Second)
	if c.hasEnded() {
		t.Fatal("the load has ended without the last slot")
	}
	c.isStuck = false
	c.until(t, "the end of the load", c.hasEnded)
}

func TestSlotsStartEmptyWithoutLoadAfterTheFirstLoad(t *testing.T) {
	c := newFirstLoad(t, false)
	c.isStuck = false
	c.until(t, "the end of the load", c.hasEnded)
	c.founder = ""
	c.fault(t, sim.FaultKill, time.Second, c.names...)
	c.Run(c.Now() + 5*time.Second)
	c.until(t, "an empty slot", func() bool { return c.serves("k0") })
}
