package engine_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
)

// divergingDurable returns a quiet durable cluster in which a difference does not fail the run.
func divergingDurable(t *testing.T, replicas int) *counters {
	c := runningDurable(t, replicas, 3)
	c.plant, c.quiet = (*engine.Process).ExpectDivergence, true
	c.Run(c.Now() + 3*time.Second)
	return c
}

func (c *counters) hasFailed(name string) func() bool {
	return func() bool { return c.member(name).Stats().Failures > 0 }
}

func TestOnlyReplicaKeepsItsValuesDuringItsRepair(t *testing.T) {
	c := divergingCounters(t, 1)
	shard := c.shardOf("k0")
	primary, replica := c.counter(shard[0]), c.counter(shard[1])
	for _, key := range counterKeys[1:] {
		primary.add(key)
	}
	c.Run(c.Now() + time.Second)
	replica.values["k0"] += 100
	primary.add("k0")
	if !c.RunUntil(c.Now()+10*time.Second, func() bool {
		if len(replica.values) < len(counterKeys) {
			t.Fatalf("the replica has only %v", replica.values)
		}
		return replica.Stats().Repairs == 1 && c.isReady(shard[1])()
	}) || !maps.Equal(replica.values, primary.values) {
		t.Fatalf("the replica has %v and %+v", replica.values, replica.Stats())
	}
	c.close(t, shard[0], time.Second)
	c.expectNoLoss(t)
}

func TestVolatileReplicaIsSalvagedDuringItsRepair(t *testing.T) {
	t.Parallel()
	options := durableOptions(t.TempDir(), nil)
	options.Durable = false
	primary := startTallyWith(t, options, 2*time.Second)
	options.Dir, options.Seeds = t.TempDir(), []string{primary.options.Address}
	replica := startTallyWith(t, options, 0)
	awaitInSync(t, replica)
	counts := addEach(t, primary)
	if _, err := primary.add(t.Context(), slowKey); err != nil { // its export holds up the repair
		t.Fatal(err)
	}
	replica.Diverge()
	for end := time.Now().Add(time.Minute); replica.Stats().Repairs == 0; time.Sleep(time.Millisecond) { //nolint:forbidigo // a real repair
		if time.Now().After(end) {
			t.Fatal("no repair has begun")
		}
	}
	backup := t.TempDir()
	if err := replica.Salvage(t.Context(), backup); err != nil {
		t.Fatal(err)
	}
	expectCounts(t, counts, restoreAndStart(t, backup))
}

func TestFullSyncDropsAValueThatThePrimaryLacks(t *testing.T) {
	c := divergingCounters(t, 2)
	shard := c.shardOf("k0")
	primary, replica := c.counter(shard[0]), c.counter(shard[1])
	for _, key := range counterKeys {
		replica.values[key] += 100
	}
	replica.Diverge()
	c.until(t, "the repair", func() bool { return replica.Stats().Repairs == 1 && c.isReady(shard[1])() })
	if len(primary.values) == len(counterKeys) || !maps.Equal(replica.values, primary.values) {
		t.Errorf("the replica has %v, and the primary %v", replica.values, primary.values)
	}
}

func TestOnlyReplicaThatDiffersWaitsForItsPrimary(t *testing.T) {
	c := divergingDurable(t, 1)
	shard := c.shardOf("k0")
	// The primary fails before it can remove the replica from the in-sync set.
	if err := c.Apply(sim.Fault{Kind: sim.FaultDelay, Hosts: shard[1:], Amount: int64(20 * time.Millisecond)}); err != nil {
		t.Fatal(err)
	}
	replica := c.counter(shard[1])
	replica.values["k0"] += 100
	c.counter(shard[0]).add("k0")
	c.RunUntil(c.Now()+time.Second, c.hasFailed(shard[1]))
	c.fault(t, sim.FaultKill, 0, shard[0])
	epoch := c.epoch()
	if c.RunUntil(c.Now()+10*time.Second, func() bool { return c.epoch() != epoch || c.isReady(shard[1])() }) {
		t.Fatalf("the replica is ready, or has taken over: %v are in sync", c.shardOf("k0"))
	}
	c.Heal()
	c.mustPass(t)
}

func TestMemberThatFindsADifferenceAsItTakesOverStops(t *testing.T) {
	c := divergingDurable(t, 2)
	shard := c.shardOf("k0")
	for _, name := range shard[1:] {
		c.counter(name).values["k0"] += 100
	}
	c.counter(shard[0]).add("k0")
	c.RunUntil(c.Now()+time.Second, c.member(shard[1]).HasPendingEntries) // the replicas never learn of its commit
	c.fault(t, sim.FaultKill, 0, shard[0])
	c.until(t, "a stop", func() bool { return c.logged.count("the member stops") > 0 })
	c.Heal()
	c.mustPass(t)
}

func TestStateThatDiffersIsNotRewritten(t *testing.T) {
	c := divergingDurable(t, 2)
	shard := c.shardOf("k0")
	c.fault(t, sim.FaultKill, 0, shard[2]) // so that the shard cannot spare the other replica for a repair
	c.Run(c.Now() + 3*time.Second)
	replica := c.counter(shard[1])
	replica.values["k0"] += 100
	c.counter(shard[0]).add("k0")
	c.until(t, "the difference", c.hasFailed(shard[1]))
	c.entryPadding, c.quiet = 150, false
	rewrites := c.logged.count("has been rewritten")
	if !c.RunUntil(c.Now()+time.Minute, func() bool {
		if replica.Differs() && replica.RewriteBatch() > 0 {
			t.Fatal("the replica rewrites its log")
		}
		return c.logged.count("has been rewritten") > rewrites+3
	}) {
		t.Fatalf("the primary has not rewritten its log after %d writes; %v", c.writes, c.Failure())
	}
}

func TestAcceptedDivergenceEndsWithARewrite(t *testing.T) {
	t.Parallel()
	a := startTallyWith(t, durableOptions(t.TempDir(), nil), 0)
	counts := addEach(t, a)
	closeAll(t, a)
	start := func(accepts bool) (*tally, error) {
		s := &tally{}
		changed := func(slot int, entry []byte) []byte { return append(s.apply(slot, entry), 1) }
		options := a.options
		options.State, options.AcceptDivergence = &engine.State{Apply: changed, Export: s.export, Import: s.load, Drop: s.drop}, accepts
		var err error
		s.Member, err = engine.Start(t.Context(), options)
		return s, err
	}
	_, err := start(false)
	expectError(t, err, "set Options.AcceptDivergence")
	for _, accepts := range []bool{true, false} {
		s, err := start(accepts)
		if err != nil {
			t.Fatal(err)
		}
		expectCounts(t, counts, s)
		for s.IsRewriting() {
			time.Sleep(time.Millisecond) //nolint:forbidigo // a real rewrite
		}
		if _, err := s.Write(t.Context(), "another key", nil); err != nil { // it syncs the rewrite's end
			t.Fatal(err)
		}
		closeAll(t, s)
	}
}

func TestVersionOfTheStateSurvivesRewritesAndFullSyncs(t *testing.T) {
	c := newDurableCounters(1, 2, 3)
	versions := map[string]uint16{"m1": 2, "m2": 1, "m3": 1}
	c.configure = func(name string, o *engine.Options) { o.Version = versions[name] }
	restartAs := func(name string, version uint16) {
		versions[name] = version
		c.fault(t, sim.FaultKill, time.Millisecond, name)
		c.Run(c.Now() + 5*time.Second)
	}
	c.until(t, "the first shard", c.isWhole)
	c.wasWhole = false // the slots without a key may still be starting empty
	if restartAs("m1", 1); c.member("m1") == nil {
		t.Fatalf("an unfinished roll cannot be undone: %v", c.bootErrors["m1"])
	}
	for _, name := range c.names {
		restartAs(name, 2)
	}
	rewrites := c.logged.count("has been rewritten")
	c.until(t, "rewrites", func() bool { return c.logged.count("has been rewritten") > rewrites+9 })
	restartAs("m2", 1)
	expectError(t, c.bootErrors["m2"], "was written under version 2")

	c.wipes["m2"] = true
	c.until(t, "a full sync that stops it", func() bool { return c.logged.count("the member stops") > 0 })
	if c.Run(c.Now() + 5*time.Second); slices.Contains(c.shardOf("k0"), "m2") {
		t.Error("the older version is in sync")
	}
	versions["m2"] = 2
	c.mustPass(t)
}

func TestSlotsDoNotMoveToAnOlderVersion(t *testing.T) {
	c := newDurableCounters(1, 1, 2)
	older := uint16(1)
	c.configure = func(name string, o *engine.Options) {
		if o.Version = 2; name > "m2" {
			o.Version = older
		}
	}
	c.until(t, "the first shard", c.isWhole)
	c.wasWhole = false // the slots without a key may still be starting empty
	c.Run(c.Now() + 3*time.Second)
	c.grow(2)
	if c.RunUntil(c.Now()+20*time.Second, func() bool { return c.activeShards() > 1 }) {
		t.Fatal("the older members have slots")
	}
	older = 2
	c.fault(t, sim.FaultKill, time.Millisecond, "m3", "m4")
	c.until(t, "two shards", func() bool { return c.activeShards() == 2 })
}

func TestMemberIsReadyOnlyWhileItsShardTakesWrites(t *testing.T) {
	c := newDurableCounters(1, 2, 1)
	c.Run(c.Now() + 10*time.Second)
	expectError(t, c.member("m1").CheckInSync(), "a write needs a second member")
	c.grow(2)
	c.until(t, "readiness", func() bool { return c.isReady("m1")() && c.isReady("m2")() && c.isReady("m3")() })
	c.Run(c.Now() + 3*time.Second)
	for _, name := range c.shardOf("k0")[:2] {
		c.fault(t, sim.FaultPartition, 0, name)
	}
	c.Run(c.Now() + 1500*time.Millisecond)
	for _, name := range c.names {
		if c.isReady(name)() {
			t.Errorf("%s is ready, although it is cut off", name)
		}
	}
}
