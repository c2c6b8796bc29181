package engine_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
)

// runningCounters returns a cluster with two replicas that has taken some writes.
func runningCounters(t *testing.T, size int, configure func(name string, o *engine.Options)) *counters {
	t.Helper()
	c := newCounters(1, 2, size)
	c.loads, c.configure = true, configure
	c.until(t, "the first shard", c.isWhole)
	c.until(t, "a write of each key", func() bool { return len(c.mayStartEmpty) == 0 })
	return c
}

func (c *counters) primary() string { return c.shardOf("k0")[0] }

func (c *counters) isReady(name string) func() bool {
	return func() bool { return c.member(name) != nil && c.member(name).CheckInSync() == nil }
}

func (c *counters) expectNoLoss(t *testing.T) {
	t.Helper()
	if c.mustPass(t); c.losses > 0 {
		t.Error("a shard has lost all its in-sync members")
	}
}

func expectError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

func TestWritesPauseBrieflyWhenAMemberStops(t *testing.T) {
	c := runningCounters(t, 3, nil)
	c.pause = 10 * time.Millisecond
	for place, role := range []string{"primary", "replica"} {
		for _, planned := range []bool{false, true} {
			c.longestGap = 0
			limit := 2 * time.Second
			if victim := c.shardOf("k0")[place]; planned {
				limit = 200 * time.Millisecond
				c.close(t, victim, 3*time.Second)
			} else {
				c.fault(t, sim.FaultKill, 3*time.Second, victim)
			}
			if c.until(t, "the return", c.isWhole); c.longestGap >= limit {
				t.Errorf("writes pause for %v when the %s stops (planned: %t)", c.longestGap, role, planned)
			}
		}
	}
	c.expectNoLoss(t)
}

// The sweep rarely gets there, because a primary's own writes hold up its reads once it is cut off.
func TestPrimaryThatIsCutOffAnswersNoStaleRead(t *testing.T) {
	c := runningCounters(t, 3, nil)
	c.quiet = true
	c.Run(c.Now() + time.Second)
	former, writes := c.primary(), c.writes
	c.fault(t, sim.FaultPartition, 0, former)
	c.RunUntil(c.Now()+time.Minute, func() bool {
		if next := c.primary(); next != former {
			c.counter(next).add("k0")
		}
		return c.writes > writes
	})
	if c.writes == writes {
		t.Fatal("no other member has taken over")
	}
	c.counter(former).read("k0")
	c.expectNoLoss(t)
}

func TestRollThatWaitsForTheInSyncSetLosesNothing(t *testing.T) {
	for _, kind := range []sim.FaultKind{sim.FaultKill, sim.FaultWipe} {
		c := runningCounters(t, 3, nil)
		for _, name := range c.names {
			c.fault(t, kind, time.Millisecond, name)
			c.until(t, "readiness", c.isReady(name))
			if !slices.Contains(c.shardOf("k0"), name) {
				t.Errorf("after %v, %s is ready without the state", kind, name)
			}
			c.Run(c.Now() + 5*time.Second) // a new member becomes a voter
		}
		c.expectNoLoss(t)
	}
}

func TestShardsSpanZonesAndASpareReplacesALostMember(t *testing.T) {
	zoneOf := func(name string) string { return fmt.Sprint("zone", name[1]%3) }
	c := runningCounters(t, 7, func(name string, o *engine.Options) { o.Zone = zoneOf(name) })
	spansZones := func() bool {
		return c.activeShards() == 2 && c.isWhole() && !slices.ContainsFunc(counterKeys, func(key string) bool {
			s := c.shardOf(key)
			return zoneOf(s[0]) == zoneOf(s[1]) || zoneOf(s[0]) == zoneOf(s[2]) || zoneOf(s[1]) == zoneOf(s[2])
		})
	}
	c.until(t, "two shards in three zones", spansZones)
	shard := c.shardOf("k0")
	lost := shard[slices.IndexFunc(shard, func(name string) bool { return zoneOf(name) == zoneOf("m7") })]
	c.fault(t, sim.FaultKill, 0, lost)
	c.until(t, "the replacement", spansZones)
	c.expectNoLoss(t)
}

func TestServiceLearnsThatItsShardHasLostTheState(t *testing.T) {
	c := runningCounters(t, 3, nil)
	// One replica survives, but lacks the last writes.
	shard := c.shardOf("k0")
	c.fault(t, sim.FaultPause, 0, shard[2])
	c.until(t, "its removal", func() bool { return len(c.shardOf("k0")) == 2 })
	c.Run(c.Now() + time.Second)
	loaded := c.loaded
	c.fault(t, sim.FaultKill, time.Millisecond, shard[0], shard[1])
	c.mustPass(t)
	if c.loaded-loaded != len(counterKeys) || c.member(c.primary()).Stats().SlotsStartedEmpty != engine.Slots {
		t.Errorf("%d keys have been loaded, with %+v", c.loaded-loaded, c.member(c.primary()).Stats())
	}
}

func TestShardWaitsForItsLastCopyUntilThatIsRemoved(t *testing.T) {
	for _, returns := range []bool{true, false} {
		c := runningCounters(t, 4, nil)
		shard, loaded := c.shardOf("k0"), c.loaded
		last := c.member(shard[0]).View().Self
		expectError(t, c.do(func(done func(error)) { c.member(shard[1]).Remove(last, done) }), "has not failed")
		c.fault(t, sim.FaultPause, 0, shard[0])
		c.fault(t, sim.FaultKill, time.Millisecond, shard[1], shard[2])
		if c.Run(c.Now() + 20*time.Second); c.loaded > loaded {
			t.Fatal("slots have started empty")
		}
		if returns {
			c.expectNoLoss(t)
			continue
		}
		c.fault(t, sim.FaultKill, 0, shard[0])
		c.must(t, func(done func(error)) { c.member(shard[1]).Remove(last, done) })
		c.until(t, "a new start", c.isWhole)
		if c.mustPass(t); c.loaded-loaded != len(counterKeys) {
			t.Errorf("%d keys have been loaded", c.loaded-loaded)
		}
	}
}

func TestSpareTakesTheSlotsOfAShardThatIsRemoved(t *testing.T) {
	c := newCounters(1, 1, 5)
	c.loads = true
	c.until(t, "two shards", func() bool { return c.isWhole() && c.activeShards() == 2 })
	c.Run(c.Now() + 3*time.Second)
	shard := c.shardOf("k0")
	other := c.member(c.names[slices.IndexFunc(c.names, func(name string) bool { return !slices.Contains(shard, name) })])
	primary, replica := c.member(shard[0]).View().Self, c.member(shard[1]).View().Self
	c.fault(t, sim.FaultKill, 0, shard...)
	c.Run(c.Now() + 10*time.Second)
	expectError(t, c.do(func(done func(error)) { other.Remove(primary, done) }), "remove it first")
	c.must(t, func(done func(error)) { other.Remove(replica, done) })
	c.must(t, func(done func(error)) { other.Remove(primary, done) })
	c.until(t, "a new primary", func() bool { return len(c.shardOf("k0")) == 1 && !c.mayStartEmpty["k0"] })
	c.mustPass(t)
}

func TestReplicaWhoseImportFailsIsOutOfSyncUntilItSucceeds(t *testing.T) {
	c := runningCounters(t, 3, nil)
	c.grow(3)
	var victim string
	c.fail = func(host, function string) error {
		shard, _ := c.newest.ShardOf(c.member(host).Self().Node)
		if isReplica := shard.Primary != c.member(host).Self().Node; victim == "" && isReplica && function == "Import" {
			victim = host
		}
		if host == victim && function == "Import" {
			return errors.New("no memory")
		}
		return nil
	}
	isInSync := func() bool {
		shard, _ := c.newest.ShardOf(c.member(victim).Self().Node)
		return slices.Contains(c.survivors(c.newest, &shard), victim)
	}
	c.until(t, "its removal", func() bool { return victim != "" && !isInSync() })
	if c.Run(c.Now() + 5*time.Second); isInSync() || c.member(victim).CheckInSync() == nil {
		t.Error("the replica is in sync again")
	}
	expectError(t, c.member(victim).Stats().LastFailure, "no memory")
	c.fail = nil
	c.expectNoLoss(t)
}

func TestFullSyncThatStallsQueuesFewWrites(t *testing.T) {
	c := newCounters(1, 2, 3)
	c.quiet, c.queueLimit = true, 1000
	c.until(t, "the first shard", c.isWhole)
	// The other keys have no state, so they arrive first, and their writes queue at the replica.
	for _, key := range counterKeys[:20] {
		c.counter(c.primary()).add(key)
	}
	victim := c.shardOf("k0")[1]
	c.fail = func(host, _ string) error {
		if host == victim {
			return errors.New("unknown format")
		}
		return nil
	}
	c.fault(t, sim.FaultKill, time.Millisecond, victim)
	c.Run(c.Now() + 5*time.Second)
	if !c.member(victim).InSyncPhase("loading") || !c.member(c.primary()).InSyncPhase("captured") {
		t.Fatal("the full sync has not stalled")
	}
	c.quiet, c.pause = false, 3*time.Millisecond
	c.Run(c.Now() + 5*time.Second)
	for role, name := range map[string]string{"primary": c.primary(), "replica": victim} {
		if queued := c.member(name).QueuedWrites(); queued > 100 || c.writes < 800 {
			t.Errorf("the %s has queued %d of %d writes", role, queued, c.writes)
		}
	}
	c.fail = nil
	c.until(t, "the full sync's end", c.isWhole)
	c.expectNoLoss(t)
}

// Such a member can apply nothing, so the shard would stop serving if it took over.
func TestFormerPrimaryWhoseExportHangsIsOutOfSync(t *testing.T) {
	c := runningCounters(t, 3, nil)
	shard := c.shardOf("k0")
	former := shard[0]
	c.stuck = former
	c.fault(t, sim.FaultKill, time.Millisecond, shard[1])
	c.until(t, "an export", func() bool { return len(c.stuckTasks) > 0 })
	c.fault(t, sim.FaultPause, 4*time.Second, former)
	c.Run(c.Now() + 20*time.Second)
	if now := c.shardOf("k0"); len(now) != 2 || slices.Contains(now, former) {
		t.Errorf("%v are in sync, and %s was the primary", now, former)
	}
	expectError(t, c.member(former).Stats().LastFailure, "no progress")
	c.resumeTasks()
	c.expectNoLoss(t)
}

// After a failover, StartEmpty would run again and might load something else.
func TestReadWaitsUntilTheReplicasKnowThatASlotHasStartedEmpty(t *testing.T) {
	failing := true
	c := newCounters(1, 2, 3)
	c.quiet = true
	c.configure = func(_ string, o *engine.Options) {
		o.State.StartEmpty = func(_ context.Context, slot int) error {
			if failing && slot == engine.SlotOf("k0") {
				return errors.New("the database is down")
			}
			return nil
		}
	}
	c.until(t, "the other slots", func() bool {
		return c.newest != nil && len(c.shardOf("k0")) == 3 && c.member(c.primary()).Stats().SlotsStartedEmpty == engine.Slots-1
	})
	c.stuck = c.primary()
	c.until(t, "another attempt", func() bool { return len(c.stuckTasks) > 0 })
	c.Run(c.Now() + 100*time.Millisecond)
	failing = false
	c.resumeTasks()
	answered := false
	done := func(err error) { answered = err == nil }
	isAdmitted := func() bool { return c.member(c.primary()).Read("k0", func() {}, done) == nil }
	if !c.RunUntil(c.Now()+time.Second, isAdmitted) || answered {
		t.Fatalf("the read is not admitted, or is answered at once: %t", answered)
	}
	if c.Run(c.Now() + time.Second); !answered {
		t.Error("the read is not answered")
	}
}

func TestApplyThatIsNotDeterministicFailsTheRun(t *testing.T) {
	c := runningCounters(t, 3, nil)
	c.quiet = true
	c.Run(c.Now() + time.Second)
	c.skew = map[string]int{c.shardOf("k0")[1]: 1}
	c.counter(c.primary()).add("k0")
	c.Run(c.Now() + time.Second)
	expectError(t, fmt.Errorf("%v", c.Failure()), fmt.Sprint("not deterministic: in slot ", engine.SlotOf("k0")))
}

func TestLeaveWaitsForAReplacement(t *testing.T) {
	c := runningCounters(t, 3, nil)
	leaver := c.primary()
	expectError(t, c.do(c.member(leaver).Leave), "start another first")
	c.grow(1)
	c.until(t, "the spare", c.isReady("m4"))
	c.longestGap = 0
	c.must(t, c.member(leaver).Leave)
	if shard := c.shardOf("k0"); len(shard) != 3 || slices.Contains(shard, leaver) || c.longestGap > 300*time.Millisecond {
		t.Errorf("the shard has %v, and writes have paused for %v", shard, c.longestGap)
	}
	c.fault(t, sim.FaultKill, time.Millisecond, leaver)
	c.expectNoLoss(t)
}

func TestGatewayGetsNoState(t *testing.T) {
	c := runningCounters(t, 6, func(name string, o *engine.Options) {
		if name > "m3" {
			o.Weight, o.State = new(0), nil
		}
	})
	c.Run(c.Now() + 5*time.Second)
	if shard := c.shardOf("k0"); c.activeShards() != 1 || slices.Max(shard) != "m3" || !c.isReady("m4")() {
		t.Errorf("there are %d shards, of which the first has %v", c.activeShards(), shard)
	}
	err := c.member("m4").Write("k0", nil, nil)
	if other, ok := errors.AsType[*engine.NotOwnerError](err); !ok || other.Owner.Metadata != c.primary() {
		t.Errorf("a write at the gateway gives %v", err)
	}
	c.expectNoLoss(t)
}

func TestReplicaNamesItsPrimary(t *testing.T) {
	c := runningCounters(t, 3, nil)
	primary, replica := c.member(c.primary()), c.member(c.shardOf("k0")[1])
	expectError(t, replica.Read("k0", nil, nil), "belongs to member "+string(primary.View().Self))
	if owned := replica.View().SlotsOf(replica.View().Self); owned != nil || replica.Stats().InSync != 3 {
		t.Errorf("a replica owns %v, with %+v", owned, replica.Stats())
	}
}

func TestMemberOfTheOtherPackageStops(t *testing.T) {
	for _, counts := range [][2]int{{2, 0}, {0, 2}} {
		c := newCounters(1, counts[0], 3)
		odd, called := "m4", false
		c.configure = func(name string, o *engine.Options) {
			if name == odd {
				o.Replicas = counts[1]
				o.State.Drop = func(context.Context, int) error { called = true; return nil }
			}
			if o.Replicas == 0 {
				o.State.Apply = nil
			}
		}
		c.await(t, c.names...)
		// First a new member disagrees, and then one that restarts.
		for _, odd = range []string{"m4", "m3"} {
			var log strings.Builder
			c.options.Logger = slog.New(slog.NewTextHandler(&log, nil))
			if odd == "m4" {
				c.grow(1)
			} else {
				c.fault(t, sim.FaultKill, time.Millisecond, odd)
			}
			want := "its state, so its members need package"
			c.RunUntil(c.Now()+time.Minute, func() bool { return strings.Contains(log.String(), want) })
			c.fault(t, sim.FaultKill, 0, odd)
			c.Run(c.Now() + time.Second)
			if members := len(c.member("m1").View().Members); !strings.Contains(log.String(), want) || members != 3 || called {
				t.Errorf("%v, %s: the cluster has %d members, Drop was called: %t, and the log is\n%s", counts, odd, members, called, &log)
			}
		}
		if odd = ""; counts[0] > 0 {
			c.expectNoLoss(t)
		}
	}
}

func TestSlotsSpreadOverManyShardsWithoutDetours(t *testing.T) {
	c := newCounters(1, 1, 3)
	c.pause = 200 * time.Millisecond
	c.until(t, "the first shard", c.isWhole)
	c.grow(5)
	var sent uint64
	c.until(t, "four equal shards", func() bool {
		equal := 0
		sent = 0
		for _, name := range c.names {
			if m := c.member(name); m != nil {
				sent += m.Stats().SlotsSent
				if m.Stats().Slots > engine.Slots/4*97/100 {
					equal++
				}
			}
		}
		return equal == 4
	})
	if sent > engine.Slots {
		t.Errorf("%d slots have moved", sent)
	}
	c.expectNoLoss(t)
}
