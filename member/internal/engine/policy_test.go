package engine_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
)

func (c *counters) setReplicas(t *testing.T, name string, replicas int) error {
	t.Helper()
	errPending := errors.New("pending")
	outcome := errPending
	c.member(name).SetReplicas(replicas, func(err error) { outcome = err })
	c.until(t, "the outcome of SetReplicas", func() bool { return !errors.Is(outcome, errPending) })
	return outcome
}

func TestReplicasChangeUnderLoad(t *testing.T) {
	for _, c := range []*counters{newCounters(1, 1, 6), newDurableCounters(1, 1, 6)} {
		c.pause = calmPause
		c.until(t, "three shards", func() bool { return c.isWhole() && c.activeShards() == 3 })
		for _, replicas := range []int{2, 5, 1} {
			if err := c.setReplicas(t, "m4", replicas); err != nil {
				t.Fatal(err)
			}
			c.until(t, "the new shards", func() bool { return c.isWhole() && c.activeShards() == 6/(replicas+1) })
			c.close(t, "m2", time.Millisecond) // its option is still 1
			c.until(t, "the restart", func() bool { return c.agrees(c.names...) && c.isWhole() })
			if got := c.member("m2").View().Replicas(); got != replicas {
				t.Errorf("the view has %d replicas, want %d", got, replicas)
			}
		}
		if c.mustPass(t); c.losses > 0 {
			t.Errorf("%d shards have lost their state", c.losses)
		}
	}
}

func TestMinimumForAWriteFollowsTheReplicas(t *testing.T) {
	c := newCounters(1, 1, 3)
	c.grow(2)
	c.configure = func(name string, o *engine.Options) { // voters that take no member's place
		if name > "m3" {
			o.Weight = new(0)
		}
	}
	c.until(t, "a shard", func() bool { return c.agrees(c.names...) && c.isWhole() })
	for _, replicas := range []int{2, 1} {
		if err := c.setReplicas(t, "m5", replicas); err != nil {
			t.Fatal(err)
		}
		c.Run(c.Now() + 10*time.Second)
		c.until(t, "a whole shard", c.isWhole)
		primary := c.shardOf("k0")[0]
		for _, name := range c.names[:3] {
			if name != primary {
				c.fault(t, sim.FaultKill, 10*time.Second, name)
				c.Run(c.Now() + 2*time.Second)
			}
		}
		c.Run(c.Now() + 2*time.Second)
		writes := c.writes
		c.Run(c.Now() + time.Second)
		if acknowledges := c.writes > writes; acknowledges != (replicas == 1) {
			t.Errorf("with %d replicas, a primary that is alone acknowledges writes: %t", replicas, acknowledges)
		}
		c.until(t, "the return", func() bool { return c.agrees(c.names...) && c.isWhole() })
	}
	c.mustPass(t)
}

func TestSetReplicasRefuses(t *testing.T) {
	c := newCounters(1, 2, 3)
	c.until(t, "a shard", c.isWhole)
	expectError(t, c.setReplicas(t, "m1", 0), "not between 1 and 15")
	expectError(t, c.setReplicas(t, "m1", 3), "would need 4 members, and only 3")
	c.member("m2").AnnounceAsLastRelease()
	c.Run(c.Now() + time.Second)
	expectError(t, c.setReplicas(t, "m1", 1), "may run release 0.8.0")
	if replicas := c.member("m1").View().Replicas(); replicas != 2 {
		t.Errorf("the cluster has %d replicas", replicas)
	}
}

// newVolatileCounters returns a whole cluster whose members become durable as they are added to rolled.
func newVolatileCounters(t *testing.T, seed uint64, replicas, size int) (c *counters, rolled map[string]bool) {
	c, rolled = newDurableCounters(seed, replicas, size), map[string]bool{}
	c.configure = func(name string, o *engine.Options) { o.Durable = rolled[name] }
	c.until(t, "a shard", c.isWhole)
	return c, rolled
}

func (c *counters) restart(t *testing.T, name string) {
	c.close(t, name, time.Millisecond)
	c.Run(c.Now() + 100*time.Millisecond)
	c.until(t, "the restart", func() bool { return c.agrees(c.names...) && c.isWhole() })
}

func TestRollTurnsDurabilityOn(t *testing.T) {
	c, rolled := newVolatileCounters(t, 1, 1, 4)
	for _, name := range c.names {
		if c.Run(c.Now() + 2*time.Second); c.member(name).View().Durable() {
			t.Fatalf("the cluster is durable before %s is", name)
		}
		rolled[name] = true
		c.restart(t, name)
	}
	c.quiet = true // the earlier writes must be on the disks too
	c.until(t, "durability", func() bool { return engine.IsDurable(c.newest) })
	c.fault(t, sim.FaultCrash, time.Millisecond, c.names...)
	c.checkRestoreOfAll()
	if c.mustPass(t); c.losses > 0 {
		t.Errorf("%d shards have lost their state", c.losses)
	}

	rolled["m2"] = false
	c.fault(t, sim.FaultKill, time.Millisecond, "m2")
	c.Run(c.Now() + time.Second)
	expectError(t, c.bootErrors["m2"], "cannot be turned off")
}

// The log of m1 is older than the shard's state, so the loss must show as in any volatile cluster.
func TestPowerLossHalfwayServesNoOldLog(t *testing.T) {
	for seed := range uint64(4) {
		c, rolled := newVolatileCounters(t, seed, 2, 3)
		rolled["m1"] = true
		c.restart(t, "m1")
		c.fault(t, sim.FaultCrash, 4*time.Second, "m1")
		c.Run(c.Now() + 3900*time.Millisecond)
		rolled["m2"], rolled["m3"] = true, true
		loaded := c.loaded
		c.fault(t, sim.FaultCrash, 100*time.Millisecond, "m2", "m3")
		c.until(t, "durability", func() bool { return engine.IsDurable(c.newest) })
		if c.mustPass(t); c.loaded < loaded+len(counterKeys) {
			t.Errorf("only %d keys have been loaded again", c.loaded-loaded)
		}
	}
}

func TestDurabilityWaitsForTwoMembersThatHaveNotRestarted(t *testing.T) {
	c := newDurableCounters(1, 1, 2)
	c.until(t, "a shard", c.isWhole)
	apply := func(state *topology.State, change topology.Command) *topology.State {
		next, result := state.Apply(change)
		if result.Err != nil {
			t.Fatal(result.Err)
		}
		return next
	}
	volatile := func() *topology.State { return apply(c.newest, topology.SetSetting{Name: "member-durable"}) }
	if !engine.MayBecomeDurable(volatile()) {
		t.Error("a whole shard may not become durable")
	}
	shard, _ := c.newest.Owner(0)
	primary, _ := shard.InSyncReplica(shard.Primary)
	alone := apply(volatile(), topology.Reconfigure{
		Shard: shard.ID, Epoch: shard.Epoch, Revision: shard.Revision, Primary: shard.Primary, Since: primary.Boot,
		InSync: []topology.InSyncReplica{primary},
	})
	if engine.MayBecomeDurable(alone) {
		t.Error("a shard with one in-sync member may become durable")
	}
	c.fault(t, sim.FaultCrash, time.Millisecond, c.names...)
	hasRestarted := func() bool { n, _ := c.newest.Node(primary.Node); return n.Boot > primary.Boot }
	if !c.RunUntil(c.Now()+time.Minute, hasRestarted) || engine.MayBecomeDurable(volatile()) {
		t.Error("a shard whose in-sync member has restarted may become durable")
	}
}

// A primary that counted on its log would begin the next epoch itself, and then discard its state.
func TestPrimaryThatCrashesHalfwayYieldsToItsReplica(t *testing.T) {
	c, rolled := newVolatileCounters(t, 1, 1, 3)
	for _, name := range c.shardOf("k0") {
		rolled[name] = true
		c.restart(t, name)
	}
	c.fault(t, sim.FaultKill, time.Millisecond, c.primary())
	c.Run(c.Now() + 5*time.Second)
	c.expectNoLoss(t)
}

func (c *counters) finishRoll(t *testing.T, rolled map[string]bool) {
	for _, name := range c.names {
		if !rolled[name] {
			rolled[name] = true
			c.restart(t, name)
		}
	}
	c.until(t, "durability", func() bool { return engine.IsDurable(c.newest) })
}

func TestShardThatFormsHalfwayBecomesDurable(t *testing.T) {
	c, rolled := newVolatileCounters(t, 1, 1, 2)
	c.logBytes = 1 << 20 // a rewrite would hide a log that lacks its beginning
	rolled["m3"], rolled["m4"] = true, true
	c.grow(2)
	c.until(t, "two shards", func() bool { return c.activeShards() == 2 && c.isWhole() })
	c.finishRoll(t, rolled)
	c.quiet = true
	c.Run(c.Now() + time.Second)
	for _, name := range []string{"m3", "m4"} { // each has its shard's state
		c.checkRestore(c.acknowledged, c.Host("m1").SimulatedDisk(), c.Host(name).SimulatedDisk())
	}
	c.fault(t, sim.FaultCrash, time.Millisecond, c.names...)
	c.expectNoLoss(t)
}

func TestRestoreKnowsOfTheSlotsThatAVolatilePrimaryGaveAway(t *testing.T) {
	c, rolled := newVolatileCounters(t, 1, 1, 3)
	first := c.shardOf("k0")
	rolled[first[1]] = true
	c.restart(t, first[1])
	c.restart(t, first[0])                              // the durable member becomes the primary, and records that the shard has all slots
	if err := c.member(first[1]).Resign(); err != nil { // a restart would discard that record
		t.Fatal(err)
	}
	c.until(t, "a handover", func() bool { return c.isWhole() && c.primary() == first[0] })
	c.grow(1)
	c.until(t, "two equal shards", func() bool { return c.member(first[0]).Stats().Slots < engine.Slots*52/100 && c.isWhole() })
	c.Run(c.Now() + 5*time.Second)
	c.finishRoll(t, rolled)
	s := &counter{all: &counters{}, values: map[string]int{}, service: service{host: c.Host("m1")}}
	state := &engine.State{Apply: s.apply, Import: s.load, Drop: s.drop}
	if missing, err := engine.RestoreInto(state, newSimulatedDisk(), c.Host(first[0]).SimulatedDisk()); missing.Empty() || err != nil {
		t.Errorf("one of two shards lacks the slots %q, with %v", missing, err)
	}
}

// handOver makes the primary resign, and returns its successor.
func (c *counters) handOver(t *testing.T) string {
	t.Helper()
	before := c.primary()
	if err := c.member(before).Resign(); err != nil {
		t.Fatal(err)
	}
	c.until(t, "a handover", func() bool { return c.isWhole() && c.primary() != before })
	return c.primary()
}

// A full sync from a volatile primary does not say which slots are whole. The next durable primary must
// therefore repeat that, even if it has said the same in an earlier term.
func TestRestoreFromAReplicaThatAVolatilePrimaryHasSynced(t *testing.T) {
	c, rolled := newVolatileCounters(t, 1, 2, 3)
	durable, volatile := c.handOver(t), c.handOver(t)
	replica := c.names[slices.IndexFunc(c.names, func(name string) bool { return name != durable && name != volatile })]
	handOverTo := func(want string) {
		if got := c.handOver(t); got != want {
			t.Fatalf("%s has taken over, but the test needs %s", got, want)
		}
	}
	rolled[durable] = true
	c.restart(t, durable)
	handOverTo(durable)
	handOverTo(volatile)
	rolled[replica] = true
	c.restart(t, replica)
	handOverTo(durable)
	c.finishRoll(t, rolled)
	c.fault(t, sim.FaultCrash, time.Millisecond, c.names...)
	c.checkRestore(c.acknowledged, c.Host(replica).SimulatedDisk())
	c.expectNoLoss(t)
}
