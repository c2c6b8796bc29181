package engine_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
)

// runningDurable returns a cluster with Durable that has taken some writes.
func runningDurable(t *testing.T, replicas, size int) *counters {
	t.Helper()
	c := newDurableCounters(1, replicas, size)
	c.until(t, "the first shard", c.isWhole)
	c.wasWhole = false // the slots without a key may still be starting empty
	c.until(t, "a write of each key", func() bool { return len(c.mayStartEmpty) == 0 })
	return c
}

// logSize returns the size of the segments of a member's data log.
func (c *counters) logSize(t *testing.T, name string) (size int64) {
	t.Helper()
	disk := c.Host(name).SimulatedDisk()
	names, err := disk.List()
	for _, file := range names {
		if f, openErr := disk.Open(file); strings.HasPrefix(file, engine.DataLogName+"-") && openErr == nil {
			bytes, sizeErr := f.Size()
			size, err = size+bytes, errors.Join(err, sizeErr, f.Close())
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return size
}

const fullSyncBegins = "full sync to a replica"

func TestPowerLossOfAllNeedsNoFullSync(t *testing.T) {
	c := runningDurable(t, 2, 3)
	c.pause = 3 * time.Millisecond
	before := c.logged.count(fullSyncBegins)
	for range 5 {
		c.Run(c.Now() + 300*time.Millisecond)
		c.fault(t, sim.FaultCrash, time.Second, c.names...)
		c.until(t, "the restart", c.isWhole)
	}
	if c.mustPass(t); before == 0 || c.logged.count(fullSyncBegins) != before {
		t.Errorf("the restarts have caused full syncs: %d before, and then %v", before, c.logged)
	}
}

func TestRestartedMemberCatchesUpFromThePrimarysLog(t *testing.T) {
	c := newDurableCounters(1, 2, 3)
	c.logBytes = 1 << 20
	c.until(t, "the first shard", c.isWhole)
	c.wasWhole = false
	before := c.logged.count(fullSyncBegins)
	for _, place := range []int{1, 0} {
		c.until(t, "a primary", c.isWhole)
		writes := c.writes
		c.fault(t, sim.FaultCrash, 0, c.shardOf("k0")[place])
		c.until(t, "more writes than the primary has in memory", func() bool { return c.writes > writes+100 })
		c.Heal()
	}
	if c.mustPass(t); before == 0 || c.logged.count(fullSyncBegins) != before {
		t.Errorf("the restarts have caused full syncs: %d before, and then %v", before, c.logged)
	}
}

func TestDataLogGrowsWithTheStateAndNotWithItsHistory(t *testing.T) {
	c := runningDurable(t, 2, 3)
	c.pause, c.entryPadding = 3*time.Millisecond, 2000
	const stateBytes = 32 * 260
	var largest int64
	c.until(t, "many writes", func() bool {
		for _, name := range c.names {
			largest = max(largest, c.logSize(t, name))
		}
		return c.writes > 2000
	})
	if c.mustPass(t); largest > 40*stateBytes {
		t.Errorf("a log has had %d bytes, for a state of %d and entries of %d", largest, stateBytes, c.writes*c.entryPadding)
	}
}

func TestFailingDiskStopsOnlyItsMember(t *testing.T) {
	for _, fault := range []sim.Fault{{Kind: sim.FaultDiskFull}, {Kind: sim.FaultDiskSyncError, Amount: 1_000_000}} {
		c := runningDurable(t, 2, 3)
		victim, writes := c.primary(), c.writes
		if fault.Hosts = []string{victim}; c.Apply(fault) != nil {
			t.Fatal(fault)
		}
		c.until(t, "writes without it", func() bool { return c.writes > writes+50 })
		if c.logged.count("the member stops") != 1 || c.primary() == victim || c.bootErrors[victim] == nil {
			t.Errorf("%v: %s starts with %v, and the log has %v", fault.Kind, victim, c.bootErrors[victim], c.logged)
		}
		c.mustPass(t)
	}
}

func TestDamagedLogIsRefusedAndCanBeFetchedAgain(t *testing.T) {
	c := runningDurable(t, 2, 3)
	victim := c.primary()
	c.fault(t, sim.FaultKill, 0, c.names...)
	disk := c.Host(victim).SimulatedDisk()
	names, _ := disk.List()
	isSegment := func(name string) bool { return strings.HasPrefix(name, engine.DataLogName+"-") }
	file, err := disk.Open(names[slices.IndexFunc(names, isSegment)])
	if err != nil || file.Truncate(40) != nil {
		t.Fatal(err)
	}
	size := c.logSize(t, victim)
	c.Heal()
	writes := c.writes
	c.until(t, "writes without it", func() bool { return c.writes > writes+50 })
	expectError(t, c.bootErrors[victim], "move the files member-data* out of the directory")
	if _, isDamaged := errors.AsType[*storage.DamageError](c.bootErrors[victim]); !isDamaged || c.logSize(t, victim) != size {
		t.Errorf("the error is %v, and the log has gone from %d to %d bytes", c.bootErrors[victim], size, c.logSize(t, victim))
	}
	c.wipes[victim] = true
	c.mustPass(t)
}

func TestImportThatFailsInAReplayLosesNothing(t *testing.T) {
	c := runningDurable(t, 1, 3)
	c.until(t, "a rewrite", func() bool { return c.logged.count("has been rewritten") > 4 })
	c.fail = func(string, string) error { return errors.New("no memory") }
	c.fault(t, sim.FaultCrash, time.Millisecond, c.names...)
	c.Run(c.Now() + 3*time.Second)
	expectError(t, errors.Join(c.bootErrors["m1"], c.bootErrors["m2"]), "cannot load the data log: Import of slot")
	c.fail = nil
	c.mustPass(t)
}

// A replica is in a full sync when the only in-sync member loses its log, or is removed.
func TestOldCopyServesIfTheShardHasNoOther(t *testing.T) {
	for _, isRemoved := range []bool{false, true} {
		c := runningDurable(t, 1, 3)
		c.quiet = true
		c.Run(c.Now() + 3*time.Second) // all become voters
		primary, replica := c.primary(), c.shardOf("k0")[1]
		c.member(primary).StopPlanning()
		c.plant = (*engine.Process).StopPlanning // so that the spare replaces nobody
		old := c.counter(primary).values["k0"]
		c.fault(t, sim.FaultKill, 0, replica)
		c.quiet, c.pause = false, 3*time.Millisecond
		rewrites := c.logged.count("has been rewritten")
		c.until(t, "rewrites without the replica", func() bool { return c.logged.count("has been rewritten") > rewrites+2 })
		c.Heal()
		if !c.RunUntil(c.Now()+time.Minute, func() bool { return c.inPhase("beside the old copy") == replica }) {
			t.Fatal("the replica has no full sync")
		}
		c.quiet = true
		if id := c.member(primary).View().Self; isRemoved {
			c.fault(t, sim.FaultCrash, 0, primary)
			c.Run(c.Now() + 10*time.Second)
			_ = c.do(func(done func(error)) { c.member(replica).Remove(id, done) }) // it stops meanwhile
		} else {
			c.wipes[primary] = true
			c.fault(t, sim.FaultCrash, time.Millisecond, primary)
		}
		value := 0
		c.until(t, "a read of the old copy", func() bool {
			s := c.counter(replica)
			return s != nil && s.Read("k0", func() { value = s.values["k0"] }, func(error) {}) == nil
		})
		if value < old || c.Failure() != nil {
			t.Errorf("removed: %t: k0 is %d, but was %d before; %v", isRemoved, value, old, c.Failure())
		}
	}
}

func TestRemoveKeepsAShardWhoseInSyncMemberHasRestarted(t *testing.T) {
	c := runningDurable(t, 1, 5)
	c.until(t, "two shards", func() bool { return c.activeShards() == 2 && c.isWhole() })
	c.Run(c.Now() + 5*time.Second)
	shard := c.shardOf("k0")
	other := c.names[slices.IndexFunc(c.names, func(name string) bool { return !slices.Contains(shard, name) })]
	primary := c.member(shard[0]).View().Self
	c.fault(t, sim.FaultCrash, 0, shard[0])
	c.fault(t, sim.FaultCrash, time.Millisecond, shard[1])
	c.Run(c.Now() + time.Second)
	c.fault(t, sim.FaultCrash, 0, shard[1])
	c.Run(c.Now() + 10*time.Second)
	expectError(t, c.do(func(done func(error)) { c.member(other).Remove(primary, done) }), "has the shard's state")
	c.mustPass(t)
}

func TestVolatileMemberOfADurableClusterStopsAndKeepsItsData(t *testing.T) {
	for _, test := range []struct {
		odd, want string
	}{
		{"m3", "the directory has a data log, so the member needs package replicated, without Volatile"},
		{"m4", "the cluster is durable, which cannot be turned off, so no member may set Volatile"},
	} {
		c := newDurableCounters(1, 2, 3)
		c.until(t, "a write of each key", func() bool { return len(c.mayStartEmpty) == 0 })
		var log strings.Builder
		c.configure = func(name string, o *engine.Options) {
			if name != test.odd {
				return
			}
			o.Durable, o.Logger = !o.Durable, newLogger(&log)
			o.State.Drop = func(context.Context, int) error { t.Error("the service is called"); return nil }
		}
		var size int64
		if test.odd == "m4" {
			c.grow(1)
		} else {
			c.fault(t, sim.FaultKill, time.Millisecond, test.odd)
			size = c.logSize(t, test.odd)
		}
		c.Run(c.Now() + 10*time.Second)
		expectError(t, errors.Join(c.bootErrors[test.odd], errors.New(log.String())), test.want)
		if now := c.logSize(t, test.odd); now != size {
			t.Errorf("%+v: the data log has gone from %d to %d bytes", test, size, now)
		}
		c.configure = nil
		c.mustPass(t)
	}
}

func TestReplayFindsAnApplyThatHasChanged(t *testing.T) {
	c := runningDurable(t, 2, 3)
	c.skew = map[string]int{"m1": 1, "m2": 1, "m3": 1}
	c.fault(t, sim.FaultKill, time.Millisecond, c.names...)
	c.Run(c.Now() + time.Second)
	if failure := c.Failure(); failure == nil || !strings.Contains(fmt.Sprint(failure), "Apply is not deterministic") {
		t.Errorf("the run gives %v", failure)
	}
}

func TestRewriteWaitsForAnExportThatFails(t *testing.T) {
	c := runningDurable(t, 2, 3)
	c.fail = func(_, function string) error {
		if function == "Export" {
			return io.ErrShortWrite
		}
		return nil
	}
	c.until(t, "the failures", func() bool { return c.logged.count("so a rewrite of the data log waits") > 6 })
	rewrites := c.logged.count("has been rewritten")
	c.fault(t, sim.FaultCrash, time.Millisecond, c.names...)
	c.fail = nil
	c.until(t, "a rewrite", func() bool { return c.logged.count("has been rewritten") > rewrites })
	c.mustPass(t)
}

// valueOf returns the value of a key at whichever member serves it, or -1.
func (c *counters) valueOf(key string) (value int) {
	for _, name := range c.names {
		if s := c.counter(name); s != nil && s.View() != nil && s.Read(key, func() { value = s.values[key] }, func(error) {}) == nil {
			return value
		}
	}
	return -1
}

func (c *counters) others(names ...string) []string {
	return slices.DeleteFunc(slices.Clone(c.names), func(name string) bool { return slices.Contains(names, name) })
}

// acceptLoss lets all slots start empty.
func (c *counters) acceptLoss() {
	c.quiet, c.losses = true, 1
	for _, key := range counterKeys {
		c.mayStartEmpty[key] = true
	}
}

func TestSlowReplicaRewritesItsLog(t *testing.T) {
	c := runningDurable(t, 2, 3)
	c.pause, c.entryPadding = time.Millisecond, 1000
	slow := c.shardOf("k0")[1]
	c.member(slow).SlowDownAttempts(func(task func()) { c.counter(slow).after(100*time.Millisecond, task) })
	var largest int64
	writes := c.writes
	c.until(t, "many writes", func() bool {
		largest = max(largest, c.logSize(t, slow))
		return c.writes > writes+4000
	})
	c.fault(t, sim.FaultCrash, time.Millisecond, c.names...)
	if c.mustPass(t); largest > 1_200_000 {
		t.Errorf("its log has had %d bytes, for entries of 4,000,000", largest)
	}
}

func TestRewriteExportsLargerBatchesToKeepPaceWithTheWrites(t *testing.T) {
	c := newDurableCounters(1, 1, 1)
	c.quiet, c.logBytes = true, 256<<10
	c.until(t, "the start", func() bool { return c.valueOf("k0") >= 0 })
	c.Run(c.Now() + 5*time.Second) // all slots start empty
	m := c.member("m1")
	write := func(key string, size int) {
		if err := m.Write(key, make([]byte, size), func([]byte, error) {}); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 1000 { // so that many slots have a state
		write(fmt.Sprint("key", i), 1)
	}
	write("k0", 256<<10) // causes a rewrite
	if !c.RunUntil(c.Now()+time.Second, func() bool { return m.RewriteBatch() > 0 }) {
		t.Fatal("no rewrite begins")
	}
	first, largest := m.RewriteBatch(), 0
	for range 4 {
		write("k0", 256<<10)
	}
	c.RunUntil(c.Now()+time.Second, func() bool {
		largest = max(largest, m.RewriteBatch())
		return c.logged.count("has been rewritten") > 0
	})
	if largest <= first {
		t.Errorf("the first batch has %d slots, and the largest after 1 MiB of writes has %d", first, largest)
	}
}

// A rewrite repeats the uncommitted entries, so they must not make the next one due before they are applied.
func TestPendingEntriesCauseAnotherRewriteOnlyOnceApplied(t *testing.T) {
	c := runningDurable(t, 2, 3)
	c.until(t, "the replicas", c.isWhole)
	c.quiet = true
	c.Run(c.Now() + 5*time.Second) // the rewrites end
	shard, before := c.shardOf("k0"), c.logged.count("has been rewritten")
	c.fault(t, sim.FaultCrash, 0, shard[2])
	if err := c.member(shard[0]).Write("k0", make([]byte, 100_000), func([]byte, error) {}); err != nil {
		t.Fatal(err)
	}
	c.Run(c.Now() + 20*time.Millisecond)
	c.fault(t, sim.FaultCrash, 0, shard[0]) // so the entry stays uncommitted at the other replica
	c.Run(c.Now() + 10*time.Second)
	if rewrites := c.logged.count("has been rewritten") - before; rewrites < 1 || rewrites > 2 {
		t.Errorf("one write has caused %d rewrites at two members", rewrites)
	}
	c.Heal()
	c.until(t, "a log without the applied entry", func() bool { return c.logSize(t, shard[1]) < 100_000 })
}

func TestRewriteGoesOnBesideAnUnfinishedImport(t *testing.T) {
	longtest.Costly(t)
	c := runningDurable(t, 1, 3)
	source, failed := c.shardOf("k0"), false
	c.configure = func(name string, o *engine.Options) {
		load := o.State.Import
		o.State.Import = func(ctx context.Context, slot int, r io.Reader) error {
			if m := c.member(name); !failed && m != nil && m.View() != nil && m.Stats().Slots > 3000 {
				failed = true
				_, _ = io.ReadAll(r)
				return io.ErrUnexpectedEOF
			}
			return load(ctx, slot, r)
		}
	}
	c.grow(2)
	if !c.RunUntil(c.Now()+time.Minute, func() bool { return failed }) {
		t.Fatal("no import has failed")
	}
	c.fault(t, sim.FaultCrash, 0, source...)
	c.checkLogSizes(t)
	c.fault(t, sim.FaultCrash, time.Millisecond, c.others(source...)...)
	c.mustPass(t)
}

func TestFullSyncsThatFailDoNotFillTheDisk(t *testing.T) {
	c := runningDurable(t, 2, 3)
	replica := c.shardOf("k0")[1]
	c.plant = (*engine.Process).StopPlanning
	c.queueLimit, c.wipes[replica] = 2000, true // so that a full sync waits for the disk
	c.fault(t, sim.FaultKill, time.Millisecond, replica)
	var sizes []int64
	for range 30 {
		if !c.RunUntil(c.Now()+time.Minute, func() bool { return c.member(replica) != nil && c.member(replica).FullSyncBytes() > 3000 }) {
			t.Fatal("the replica has no full sync after", sizes)
		}
		c.fault(t, sim.FaultKill, time.Millisecond, replica)
		sizes = append(sizes, c.logSize(t, replica))
		c.Run(c.Now() + 2*time.Millisecond)
	}
	if c.mustPass(t); slices.Max(sizes) > 40_000 {
		t.Errorf("the sizes of its log are %v", sizes)
	}
}

func TestSmallFailedFullSyncsKeepAnOldCopyWithPendingEntries(t *testing.T) {
	c := newDurableCounters(1, 2, 3)
	c.logBytes = 100_000
	c.until(t, "the replicas", c.isWhole)
	c.wasWhole = false
	c.until(t, "a write of each key", func() bool { return len(c.mayStartEmpty) == 0 })
	c.quiet = true
	c.Run(c.Now() + 5*time.Second)
	shard := c.shardOf("k0")
	replica := shard[1]
	c.plant = (*engine.Process).StopPlanning
	c.fault(t, sim.FaultCrash, time.Second, shard[2])
	if err := c.member(shard[0]).Write("k0", make([]byte, 400_000), func([]byte, error) {}); err != nil {
		t.Fatal(err)
	}
	c.Run(c.Now() + 20*time.Millisecond)
	c.fault(t, sim.FaultCrash, 2*time.Second, shard[0]) // so the entry stays uncommitted at the replica
	c.Run(c.Now() + 900*time.Millisecond)
	c.fault(t, sim.FaultKill, 0, replica)
	if !engine.HasPendingRecord(c.Host(replica).SimulatedDisk()) {
		t.Fatal("the replica's snapshot repeats no entry")
	}

	c.quiet, c.pause, c.entryPadding = false, 3*time.Millisecond, 4000
	rewrites := c.logged.count("has been rewritten")
	c.until(t, "rewrites without the replica", func() bool { return c.logged.count("has been rewritten") > rewrites+10 })
	c.quiet, c.queueLimit = true, 2000 // so that a full sync waits for the disk
	c.Run(c.Now() + time.Second)
	c.Heal()
	hasFullSync := func() bool { return c.member(replica) != nil && c.member(replica).FullSyncBytes() > 0 }
	for failed := range 6 {
		if !c.RunUntil(c.Now()+time.Minute, hasFullSync) {
			t.Fatal("the replica has no full sync")
		}
		if c.logged.count("gives up its old copy") > 0 {
			t.Fatalf("the replica gives up its old copy after %d small full syncs", failed)
		}
		c.fault(t, sim.FaultKill, time.Millisecond, replica)
		c.Run(c.Now() + 2*time.Millisecond)
	}
}

func TestShardGoesOnAfterRemoveIfItsReplicaHasLostItsLog(t *testing.T) {
	c := runningDurable(t, 1, 3)
	c.Run(c.Now() + 5*time.Second) // all become voters
	shard := c.shardOf("k0")
	primary := c.member(shard[0]).View().Self
	c.acceptLoss()
	c.wipes[shard[1]] = true
	c.fault(t, sim.FaultCrash, 0, shard[0])
	c.fault(t, sim.FaultCrash, time.Second, shard[1])
	c.Run(c.Now() + 20*time.Second)
	c.must(t, func(done func(error)) { c.member(c.others(shard...)[0]).Remove(primary, done) })
	c.until(t, "an empty start", func() bool { return c.valueOf("k0") > 0 })
}

// Both in-sync members are gone. One live replica has an older state, and another has none.
func TestRemoveLetsTheMemberWithAStateGoOn(t *testing.T) {
	for seed := range uint64(4) {
		c := newDurableCounters(seed, 3, 5)
		c.until(t, "a write of each key", func() bool { return len(c.mayStartEmpty) == 0 })
		c.until(t, "the first shard", c.isWhole)
		c.Run(c.Now() + 5*time.Second) // all become voters
		shard := c.shardOf("k0")
		ids, old := []engine.ID{c.member(shard[1]).View().Self, c.member(shard[0]).View().Self}, c.counter(shard[2]).values["k0"]
		c.wipes[shard[3]] = true
		c.fault(t, sim.FaultCrash, 3500*time.Millisecond, shard[2], shard[3])
		c.until(t, "their removal from the set", func() bool { s, _ := c.newest.Owner(slotOf("k0")); return len(s.InSync) == 2 })
		c.fault(t, sim.FaultCrash, 0, shard[0], shard[1])
		c.quiet = true
		for _, id := range ids {
			c.Run(c.Now() + 20*time.Second)
			c.must(t, func(done func(error)) { c.member(c.others(shard...)[0]).Remove(id, done) })
		}
		c.until(t, "a read", func() bool { return c.valueOf("k0") >= 0 })
		if value := c.valueOf("k0"); value < old || c.Failure() != nil {
			t.Errorf("seed %d: k0 is %d, but was %d; %v", seed, value, old, c.Failure())
		}
	}
}

// The only in-sync replica returns with its log and the weight 0. Remove comes before it has taken over.
func TestRemovePrefersAnInSyncReplicaOfWeightZeroToASpare(t *testing.T) {
	c := runningDurable(t, 1, 5)
	c.until(t, "two shards", func() bool { return c.activeShards() == 2 && c.isWhole() })
	c.Run(c.Now() + 5*time.Second) // all become voters
	shard := c.shardOf("k0")
	other, primary := c.member(c.others(shard...)[0]), c.member(shard[0]).View().Self
	c.quiet = true
	c.configure = func(_ string, o *engine.Options) { o.Weight = new(0) }
	c.fault(t, sim.FaultCrash, 0, shard[0])
	c.fault(t, sim.FaultCrash, 10*time.Second, shard[1])
	c.until(t, "the replica's start", func() bool { return c.member(shard[1]) != nil && c.member(shard[1]).View() != nil })
	if err := c.do(func(done func(error)) { other.Remove(primary, done) }); err != nil {
		t.Fatal(err, c.Failure())
	}
	c.until(t, "a read", func() bool { return c.valueOf("k0") >= 0 })
	if value := c.valueOf("k0"); value < c.acknowledged["k0"] || c.Failure() != nil {
		t.Errorf("k0 is %d, but a write has returned %d; %v", value, c.acknowledged["k0"], c.Failure())
	}
}

// Remove appoints a replica without a state, which restarts while it waits for one that has an older state.
func TestAppointedMemberWithoutAStateStillWaitsAfterARestart(t *testing.T) {
	c := runningDurable(t, 3, 7)
	c.Run(c.Now() + 5*time.Second) // the voters are chosen
	shard := c.shardOf("k0")
	older, empty, spare := shard[2], shard[3], c.member(c.others(shard...)[0])
	primary, replica := c.member(shard[0]).View().Self, c.member(shard[1]).View().Self
	old := c.counter(older).values["k0"]
	c.plant, c.wipes[empty] = (*engine.Process).StopPlanning, true
	c.fault(t, sim.FaultCrash, 3500*time.Millisecond, older, empty)
	c.until(t, "their removal from the set", func() bool { s, _ := c.newest.Owner(slotOf("k0")); return len(s.InSync) == 2 })
	c.fault(t, sim.FaultCrash, 0, shard[0], shard[1])
	c.quiet = true
	c.Run(c.Now() + 20*time.Second)
	c.must(t, func(done func(error)) { spare.Remove(replica, done) })
	c.Run(c.Now() + 5*time.Second)
	c.fault(t, sim.FaultCrash, 30*time.Second, older)
	c.Run(c.Now() + 10*time.Second)
	c.must(t, func(done func(error)) { spare.Remove(primary, done) })
	c.Run(c.Now() + time.Second)
	c.fault(t, sim.FaultKill, time.Second, empty)
	c.until(t, "a read", func() bool { return c.valueOf("k0") >= 0 })
	if value := c.valueOf("k0"); value < old || c.Failure() != nil {
		t.Errorf("k0 is %d, but was %d; %v", value, old, c.Failure())
	}
}

func TestRestoreOfAllDisksHasEveryWriteDuringAMove(t *testing.T) {
	c := runningDurable(t, 1, 3)
	c.pause, c.entryPadding = 3*time.Millisecond, 200
	c.mustBackUp(t)
	source := c.shardOf("k0")
	c.grow(1)
	for _, phase := range []string{"copying", "imported", "committing"} {
		if !c.RunUntil(c.Now()+time.Minute, func() bool { return c.inPhase(phase) != "" }) {
			t.Fatal("no member is in the phase", phase)
		}
		c.checkRestoreOfAll()
	}
	// The source drops the slots before the target's primary knows that it owns them.
	target := c.inPhase("imported")
	c.fault(t, sim.FaultPause, time.Second, target)
	if !c.RunUntil(c.Now()+900*time.Millisecond, func() bool { return slices.Contains(source, c.inPhase("dropping")) }) {
		t.Fatal("the source drops nothing")
	}
	c.Run(c.Now() + 50*time.Millisecond)
	c.checkRestoreOfAll()
	c.mustPass(t)
}

func TestRestoredStateSurvivesFaultsDuringTheFirstStart(t *testing.T) {
	old := runningDurable(t, 1, 2)
	least := maps.Clone(old.acknowledged)
	old.mustBackUp(t)
	restarts := 0
	for seed := range uint64(longtest.Pick(6, 60)) {
		c := newDurableCounters(seed, 1, 1)
		c.options.Seeds, c.quiet, c.wasWhole, c.mayStartEmpty = nil, true, true, nil
		ignore := &counter{all: &counters{}, values: map[string]int{}, service: service{host: c.Host("m1")}}
		state := &engine.State{Apply: ignore.apply, Import: ignore.load, Drop: ignore.drop}
		if _, err := engine.RestoreInto(state, c.Host("m1").SimulatedDisk(), old.backups...); err != nil {
			t.Fatal(err)
		}
		fault := sim.Fault{Kind: sim.FaultDiskSyncError, Hosts: c.names, For: 5 * time.Second, Amount: 150_000}
		if seed%2 == 0 {
			c.RunUntil(time.Second, func() bool { return c.member("m1") != nil })
			fault = sim.Fault{Kind: sim.FaultCrash, Hosts: c.names, For: time.Second, Amount: int64(1 + seed/2)}
		}
		if err := c.Apply(fault); err != nil {
			t.Fatal(err)
		}
		c.Run(6 * time.Second)
		c.until(t, "a read", func() bool { return c.member("m1") != nil && c.valueOf("k0") >= 0 })
		for _, key := range counterKeys {
			if value := c.counter("m1").values[key]; value < least[key] || c.Failure() != nil {
				t.Fatalf("seed %d: %s is %d, but was %d; %v", seed, key, value, least[key], c.Failure())
			}
		}
		restarts += c.logged.count("has loaded its data log") - 1
	}
	if restarts == 0 {
		t.Error("no fault has stopped the member")
	}
}

func TestPrimaryWithoutItsLeaseMakesNoBackup(t *testing.T) {
	c := runningDurable(t, 2, 3)
	c.quiet = true // so that the primary has only committed entries
	c.Run(c.Now() + time.Second)
	primary := c.primary()
	c.fault(t, sim.FaultPartition, 0, primary)
	c.Run(c.Now() + 5*time.Second)
	expectError(t, c.backUp(primary, func() {}), "deadline exceeded")
}

func TestMemberThatHasLostItsIdentityKeepsItsDataLog(t *testing.T) {
	c := runningDurable(t, 2, 3)
	c.fault(t, sim.FaultKill, time.Second, "m1")
	disk := c.Host("m1").SimulatedDisk()
	names, _ := disk.List()
	for _, name := range names {
		if !strings.HasPrefix(name, engine.DataLogName) && name != "member.cluster" && disk.Remove(name) != nil {
			t.Fatal(name)
		}
	}
	c.Run(c.Now() + 5*time.Second)
	expectError(t, c.bootErrors["m1"], "no member's identity")
}

// The other members are down when the primary starts with the older log, so only it can know.
func TestOlderCopyOfADataLogDoesNotCountAsIntact(t *testing.T) {
	c := runningDurable(t, 1, 3)
	c.Run(c.Now() + 5*time.Second) // all become voters
	c.plant = (*engine.Process).StopPlanning
	shard, old := c.shardOf("k0"), newSimulatedDisk()
	disk := c.Host(shard[0]).SimulatedDisk()
	copyDataLog(t, old, disk)
	c.fault(t, sim.FaultKill, time.Millisecond, shard[0])
	writes := c.writes
	c.until(t, "more writes", func() bool { return c.writes > writes+100 && c.isWhole() })
	c.fault(t, sim.FaultKill, time.Second, shard[0])
	c.fault(t, sim.FaultKill, 30*time.Second, shard[1])
	copyDataLog(t, disk, old)
	c.Run(c.Now() + 29*time.Second)
	c.mustPass(t)
}

func copyDataLog(t *testing.T, to, from storage.Directory) {
	names, err := from.List()
	if err := errors.Join(err, removeDataLog(to)); err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if !strings.HasPrefix(name, engine.DataLogName) {
			continue
		}
		file, err := to.Create(name)
		if err != nil || errors.Join(file.Append(readAll(t, from, name)), file.Sync(), to.Sync()) != nil {
			t.Fatal(name, err)
		}
	}
}

func TestFirstReplicaAcknowledgesNoWriteThatIsNotSynced(t *testing.T) {
	c := newDurableCounters(1, 1, 1)
	c.until(t, "a write of each key", func() bool { return len(c.mayStartEmpty) == 0 })
	c.stuck = "m1"
	c.Run(c.Now() + 200*time.Millisecond)
	writes := c.writes
	c.grow(1)
	c.until(t, "the replica", func() bool { return len(c.newest.Shards()) == 1 && len(c.newest.Nodes()) == 2 })
	if c.Run(c.Now() + time.Second); c.writes != writes {
		t.Errorf("%d writes are acknowledged while the only disk hangs", c.writes-writes)
	}
}

func TestWaitForTheDisksDoesNotShrinkTheMoves(t *testing.T) {
	c := runningDurable(t, 1, 3)
	before := c.newest.Version
	c.grow(1)
	c.until(t, "two equal shards", func() bool {
		shard, _ := c.newest.Owner(0)
		count := c.newest.SlotsOf(shard.ID).Len()
		return count > engine.Slots*48/100 && count < engine.Slots*52/100
	})
	if changes := c.newest.Version - before; changes > 200 {
		t.Errorf("half of the slots have taken %d changes of the configuration", changes)
	}
}
