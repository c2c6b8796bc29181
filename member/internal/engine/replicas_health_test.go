package engine_test

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
)

func (c *counters) epoch() uint64 {
	shard, _ := c.newest.Owner(slotOf("k0"))
	return shard.Epoch
}

// Writes pause for about one failover, whatever one member suffers, and the sick member is the one that goes.
func TestOneFaultCostsAtMostOneFailover(t *testing.T) {
	const failover = 2500 * time.Millisecond
	for name, fault := range map[string]sim.Fault{
		"a short partition": {Kind: sim.FaultPartition, For: 2 * time.Second},
		"a long partition":  {Kind: sim.FaultPartition, For: 10 * time.Second},
		"a quick restart":   {Kind: sim.FaultKill, For: 1400 * time.Millisecond},
		"a pause":           {Kind: sim.FaultPause, For: 5 * time.Second},
		"a one-way cut":     {Kind: sim.FaultPartitionOneWay, For: 10 * time.Second},
	} {
		for place, role := range []string{"primary", "replica"} {
			c := runningCounters(t, 3, nil)
			c.Run(c.Now() + 3*time.Second) // all become voters
			fault.Hosts, c.longestGap = c.shardOf("k0")[place:place+1], 0
			if err := c.Apply(fault); err != nil {
				t.Fatal(err)
			}
			if c.Run(c.Now() + fault.For + 5*time.Second); c.longestGap > failover || c.Now()-c.writtenAt > time.Second {
				t.Errorf("%s of the %s pauses writes for %v", name, role, max(c.longestGap, c.Now()-c.writtenAt))
			}
			c.expectNoLoss(t)
		}
	}
}

func TestReplicaThatKeepsCrashingIsLeftOut(t *testing.T) {
	c := runningCounters(t, 3, nil)
	c.Run(c.Now() + 3*time.Second)
	victim, pauses := c.shardOf("k0")[1], 0
	for range 12 {
		c.longestGap = 0
		c.fault(t, sim.FaultCrash, 1500*time.Millisecond, victim)
		if c.Run(c.Now() + 3*time.Second); c.longestGap > 500*time.Millisecond {
			pauses++
		}
	}
	if pauses > 4 {
		t.Errorf("%d of 12 crashes have paused the writes", pauses)
	}
	c.expectNoLoss(t)
}

// Without a hearing, a primary whose network drops large packets would remove its healthy replica,
// and the shard would end with it.
func TestVotersFindThePrimaryWhoseNetworkIsSick(t *testing.T) {
	c := newCounters(1, 1, 3)
	c.entryPadding = 2000
	c.until(t, "the first shard", c.isWhole)
	c.Run(c.Now() + 3*time.Second)
	shard := c.shardOf("k0")
	if err := c.Apply(sim.Fault{Kind: sim.FaultMTU, Hosts: shard[:1], Amount: 1200}); err != nil {
		t.Fatal(err)
	}
	if c.Run(c.Now() + 15*time.Second); c.primary() != shard[1] {
		t.Errorf("%v are in sync, and %s is sick", c.shardOf("k0"), shard[0])
	}
	c.expectNoLoss(t)
}

func TestBusyMemberKeepsItsPlaceUntilTheFailureTimeout(t *testing.T) {
	c := runningCounters(t, 3, func(_ string, o *engine.Options) { o.FailureTimeout = 6 * time.Second })
	c.Run(c.Now() + 3*time.Second)
	shard, epoch := c.shardOf("k0"), c.epoch()
	for _, name := range shard[:2] {
		c.fault(t, sim.FaultBusy, 3*time.Second, name)
		if c.RunUntil(c.Now()+6*time.Second, func() bool { return c.epoch() != epoch || len(c.shardOf("k0")) < 3 }) {
			t.Fatalf("%v are in sync after a long step of %s, of %v", c.shardOf("k0"), name, shard)
		}
	}
	c.fault(t, sim.FaultBusy, time.Minute, shard[0])
	if c.Run(c.Now() + 12*time.Second); c.primary() == shard[0] {
		t.Error("a primary that hangs is not replaced")
	}
	c.expectNoLoss(t)
}

// divergingCounters returns a quiet cluster in which a difference does not fail the run.
func divergingCounters(t *testing.T, replicas int) *counters {
	c := newCounters(1, replicas, 3)
	c.plant = (*engine.Process).ExpectDivergence
	c.until(t, "the first shard", c.isWhole)
	c.quiet = true
	c.Run(c.Now() + time.Second)
	return c
}

func TestReplicasThatDifferFetchTheStateInTurn(t *testing.T) {
	c := divergingCounters(t, 2)
	shard := c.shardOf("k0")
	for _, name := range shard[1:] {
		c.counter(name).values["k0"] += 100
	}
	c.counter(shard[0]).add("k0")
	isRepaired := func(name string) bool { return c.member(name).Stats().Repairs == 1 && c.isReady(name)() }
	if !c.RunUntil(c.Now()+10*time.Second, func() bool {
		if len(c.shardOf("k0")) < 2 {
			t.Fatal("the primary has the only copy")
		}
		return isRepaired(shard[1]) && isRepaired(shard[2])
	}) {
		t.Fatalf("the replicas have %+v and %+v", c.member(shard[1]).Stats(), c.member(shard[2]).Stats())
	}
	c.close(t, shard[0], time.Second)
	c.expectNoLoss(t)
}

func TestReplicaThatDiffersDoesNotTakeOver(t *testing.T) {
	for place := range 2 {
		c := divergingCounters(t, 2)
		shard := c.shardOf("k0")
		c.counter(shard[1+place]).values["k0"] += 100
		c.counter(shard[0]).add("k0")
		c.RunUntil(c.Now()+time.Second, func() bool { return c.member(shard[1+place]).Stats().Failures > 0 })
		c.fault(t, sim.FaultKill, 0, shard[0])
		if c.Run(c.Now() + 5*time.Second); c.primary() != shard[2-place] {
			t.Errorf("%s has taken over", c.primary())
		}
		c.expectNoLoss(t)
	}
}

// Otherwise a result that names its member would leave the shard a replica short.
func TestReplicaThatKeepsDifferingStaysInSync(t *testing.T) {
	c := divergingCounters(t, 2)
	replica := c.shardOf("k0")[1]
	c.skew, c.quiet = map[string]int{replica: 1}, false
	c.Run(c.Now() + 30*time.Second)
	if stats := c.member(replica).Stats(); stats.Repairs != 3 || stats.InSync != 3 {
		t.Errorf("the replica has %+v", stats)
	}
	c.Run(c.Now() + time.Minute)
	if stats := c.member(replica).Stats(); stats.Repairs != 4 {
		t.Errorf("a minute later, the replica has %+v", stats)
	}
}

func TestLowestVersionRisesWithTheLastMember(t *testing.T) {
	upgraded := map[string]bool{}
	c := runningCounters(t, 3, func(name string, o *engine.Options) {
		if o.Version = 1; upgraded[name] {
			o.Version = 2
		}
	})
	for i, name := range c.names {
		upgraded[name] = true
		c.close(t, name, time.Second)
		c.until(t, "readiness", c.isReady(name))
		c.Run(c.Now() + time.Second)
		if lowest, want := c.member("m1").View().LowestVersion(), []uint16{1, 1, 2}[i]; lowest != want {
			t.Errorf("after the upgrade of %s, the lowest version is %d", name, lowest)
		}
	}
}

func TestViewShowsTheShards(t *testing.T) {
	c := newCounters(1, 1, 5)
	c.until(t, "two shards", func() bool { return c.isWhole() && c.activeShards() == 2 })
	c.Run(c.Now() + 3*time.Second)
	hosts := c.shardOf("k0")
	primary, replica := c.member(hosts[0]).View().Self, c.member(hosts[1]).View().Self
	own := func() engine.Shard {
		shards := c.member(hosts[0]).View().Shards()
		if len(shards) != 2 || shards[0].Slots[0].First != 0 {
			t.Fatalf("the shards are %v", shards)
		}
		return shards[slices.IndexFunc(shards, func(s engine.Shard) bool { return s.Primary == primary })]
	}
	if s := own(); !slices.Equal(s.Replicas, []engine.ID{replica}) || len(s.InSync) != 2 {
		t.Errorf("the shard is %v", s)
	}
	c.fault(t, sim.FaultKill, 0, hosts[1])
	c.Run(c.Now() + 3*time.Second)
	if s := own(); !slices.Contains(s.Replicas, replica) || !slices.Equal(s.InSync, []engine.ID{primary}) {
		t.Errorf("without its replica, the shard is %v", s)
	}
}

func TestLogWarnsOfPlacementAndOfTheLastCopy(t *testing.T) {
	var log strings.Builder
	c := runningCounters(t, 3, func(_ string, o *engine.Options) {
		o.Zone, o.Logger = "a", slog.New(slog.NewTextHandler(&log, nil))
	})
	c.Run(c.Now() + 6*time.Second)
	shard := c.shardOf("k0")
	for _, name := range []string{shard[2], shard[1], shard[0]} {
		if strings.Contains(log.String(), "last live copy") {
			t.Errorf("the log warns before %s stops", name)
		}
		c.member(name).Close()
		c.Run(c.Now() + time.Second)
	}
	for _, want := range []string{
		"down if zone a fails", "last live copy", `address="10.0.0.3:7946 (m3)"`, "becomes a replica of 10.0.0.",
	} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %q:\n%s", want, &log)
		}
	}
}

// The primary has died before it could announce the commit, and no majority is left to promote the replica.
func TestSurvivorWithoutAMajorityAppliesAllWritesAtClose(t *testing.T) {
	t.Run("before it has noticed the loss", func(t *testing.T) { closeSurvivorAfter(t, time.Second) })
	t.Run("afterwards", func(t *testing.T) { closeSurvivorAfter(t, 20*time.Second) })
}

func closeSurvivorAfter(t *testing.T, delay time.Duration) {
	c := runningCounters(t, 3, nil)
	c.quiet = true
	c.Run(c.Now() + 3*time.Second)
	shard, writes := c.shardOf("k0"), c.writes
	survivor := c.counter(shard[1])
	if err := c.Apply(sim.Fault{Kind: sim.FaultDelay, Hosts: shard[:1], Amount: int64(20 * time.Millisecond)}); err != nil {
		t.Fatal(err)
	}
	c.counter(shard[0]).add("k0")
	c.RunUntil(c.Now()+time.Second, func() bool { return len(survivor.values) > 0 && survivor.HasPendingEntries() })
	c.fault(t, sim.FaultPartitionOneWay, 0, shard[0])
	c.RunUntil(c.Now()+time.Second, func() bool { return c.writes > writes })
	want := c.counter(shard[0]).values["k0"]
	c.fault(t, sim.FaultKill, 0, shard[0], shard[2])
	if c.Run(c.Now() + delay); c.writes == writes || survivor.values["k0"] == want {
		t.Fatal("the write is not acknowledged, or the survivor has applied it")
	}
	if survivor.Close(); survivor.values["k0"] != want {
		t.Errorf("the survivor has %d, want %d", survivor.values["k0"], want)
	}
}
