package wal

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disksim"
	"github.com/ember-cluster/ember/storage/logdriver"
)

// simulatedLog is a Log on a simulated disk, in a synctest bubble. Whenever the log reports a
// position as durable, it checks that a power loss would keep the records up to there.
type simulatedLog struct {
	*Log
	t    *testing.T
	disk *servertest.SimulatedDisk
	// policy is the one with which the log has started.
	policy logdriver.Policy

	mutex sync.Mutex
	// records are the records that the log has accepted. The first has position 1.
	records []string
	// persisted and written are the last positions that the log has reported.
	persisted, written uint64
	// failures counts the calls of Events.Failed, and down is set from then until Events.Reopened.
	failures int
	down     bool
	// releases are the calls of ReleaseBefore.
	releases []release
}

// release says that the records before a position are superseded by those up to another.
type release struct{ before, upTo uint64 }

// simulatedOptions has small segments, so that a few records fill one.
func simulatedOptions() storage.LogOptions {
	return storage.LogOptions{Name: "test", SegmentSize: 4096, Reserve: 1024, Unguarded: true}
}

func startSimulatedLog(t *testing.T, disk *servertest.SimulatedDisk, policy logdriver.Policy) *simulatedLog {
	t.Helper()
	l := &simulatedLog{Log: New(disk, simulatedOptions(), policy), t: t, disk: disk, policy: policy}
	if err := l.Open(func(_ uint64, record []byte) error { l.records = append(l.records, string(record)); return nil }); err != nil {
		t.Fatal(err)
	}
	l.Start(Events{
		Persisted: func(position uint64) { l.update(func() { l.persisted = position }) },
		Written:   func(position uint64) { l.update(func() { l.written = position }) },
		Failed:    func(error) { l.update(func() { l.failures, l.down = l.failures+1, true }) },
		Reopened:  func(position uint64) { l.update(func() { l.onReopened(position) }) },
		Damaged:   func(err error) { t.Errorf("the log is damaged: %v", err) },
		Slow:      func(int64) {},
	})
	t.Cleanup(l.Finish)
	synctest.Wait()
	return l
}

// update applies an event, and checks the disk.
func (l *simulatedLog) update(apply func()) {
	l.mutex.Lock()
	apply()
	l.mutex.Unlock()
	l.check(l.disk.AfterPowerLoss())
}

func (l *simulatedLog) onReopened(position uint64) {
	if position < l.persisted {
		l.t.Errorf("the log is reopened at %d, but %d was durable", position, l.persisted)
	}
	l.records, l.persisted, l.written, l.down = l.records[:position], position, 0, false
	l.releases = slices.DeleteFunc(l.releases, func(r release) bool { return r.upTo > position })
}

// check checks that a disk has every record that was reported as durable, except those that are
// superseded by records that it has.
func (l *simulatedLog) check(disk *servertest.SimulatedDisk) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	found := map[uint64]string{}
	options := simulatedOptions()
	options.Recover = func(position uint64, record []byte) error { found[position] = string(record); return nil }
	last, err := storage.ReadLog(disk, options)
	if err != nil {
		l.t.Errorf("after a crash the log is unreadable: %v", err)
		return
	}
	first := uint64(1)
	for _, r := range l.releases {
		if r.upTo <= last {
			first = max(first, r.before)
		}
	}
	for position := first; position <= l.persisted; position++ {
		if found[position] != l.records[position-1] {
			l.t.Errorf("a crash loses record %d, although the log has reported %d as durable", position, l.persisted)
			return
		}
	}
}

// add appends a record of about the given size, and lets the syncer run until it waits.
func (l *simulatedLog) add(size int) error {
	l.mutex.Lock()
	record := fmt.Sprint(len(l.records)+1, " ", l.failures, strings.Repeat("x", size))
	l.records = append(l.records, record) // a failed append may reach the disk too
	position := uint64(len(l.records))
	l.mutex.Unlock()
	err := l.Append(position, []byte(record))
	synctest.Wait()
	return err
}

func (l *simulatedLog) mustAdd(size int) {
	l.t.Helper()
	if err := l.add(size); err != nil {
		l.t.Fatal(err)
	}
}

func (l *simulatedLog) expectPersisted(position uint64) {
	l.t.Helper()
	synctest.Wait()
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.persisted != position {
		l.t.Fatalf("the log has reported %d as durable, want %d", l.persisted, position)
	}
}

// state returns whether the log is down, and how often it has failed.
func (l *simulatedLog) state() (down bool, failures int) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.down, l.failures
}

// pass lets the bubble's time pass.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// slowSyncs makes each sync return long after it has taken effect.
func slowSyncs(_ string, done bool) {
	if done {
		<-time.After(time.Minute)
	}
}

func forEachPolicy(t *testing.T, test func(*testing.T, *simulatedLog)) {
	for _, name := range slices.Sorted(maps.Keys(logdriver.Policies)) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test(t, startSimulatedLog(t, servertest.NewSimulatedDisk(1), logdriver.Policies[name]))
			})
		})
	}
}

func TestRecordAppendedDuringASyncWaitsForTheNext(t *testing.T) {
	forEachPolicy(t, func(t *testing.T, l *simulatedLog) {
		l.disk.OnSync(slowSyncs)
		l.mustAdd(10)
		l.RequestSync()
		synctest.Wait()
		l.mustAdd(10)
		l.expectPersisted(0)
		pass(time.Hour)
		if l.policy == logdriver.SyncNever {
			l.expectPersisted(1)
			l.RequestSync()
			pass(time.Hour)
		}
		l.expectPersisted(2)
	})
}

func TestRequestedSyncStartsAtOnce(t *testing.T) {
	forEachPolicy(t, func(t *testing.T, l *simulatedLog) {
		l.mustAdd(10)
		l.RequestSync()
		l.expectPersisted(1)
	})
}

// Later records must not postpone the sync of the first.
func TestEverySecondSyncsDuringSteadyWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startSimulatedLog(t, servertest.NewSimulatedDisk(1), logdriver.SyncEverySecond)
		for second := range uint64(3) {
			for range 10 {
				l.mustAdd(10)
				l.expectPersisted(10 * second)
				pass(time.Second / 10)
			}
		}
		l.expectPersisted(30)
	})
}

func TestShutdownSyncsEveryRecord(t *testing.T) {
	forEachPolicy(t, func(t *testing.T, l *simulatedLog) {
		l.mustAdd(10)
		l.Finish()
		l.expectPersisted(1)
		l.mustAdd(10)
		if !l.Flush() || l.Flush() {
			t.Error("Flush must report a record once")
		}
		l.expectPersisted(2)
	})
}

// The node takes what it reads at a start for durable, also if the last process never synced it.
func TestRecordsFoundAfterAKillAreDurable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		killed := startSimulatedLog(t, servertest.NewSimulatedDisk(1), logdriver.SyncNever)
		killed.mustAdd(10)
		l := startSimulatedLog(t, killed.disk.AfterKill(), logdriver.SyncNever)
		if len(l.records) != 1 {
			t.Fatalf("the log has %d records after a kill, want 1", len(l.records))
		}
		l.update(func() { l.persisted = 1 })
	})
}

// The node must learn of a failure before the log works again, or it would append at a position
// that the log has lost.
func TestFailedLogRejectsRecordsUntilItIsRetried(t *testing.T) {
	for name, faults := range map[string]disksim.Faults{"sync": {SyncErrors: random.Million}, "append": {WriteErrors: random.Million}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := startSimulatedLog(t, servertest.NewSimulatedDisk(1), logdriver.SyncAlways)
				l.mustAdd(10)
				l.disk.SetFaults(faults)
				if err := l.add(10); (err != nil) != (name == "append") {
					t.Errorf("the append returned %v", err)
				}
				l.disk.SetFaults(disksim.Faults{})
				pass(time.Hour)
				if _, works := l.End(); works || l.add(10) == nil {
					t.Fatal("the failed log accepts records")
				}
				if down, failures := l.state(); !down || failures != 1 {
					t.Fatalf("the log has reported %d failures, and is down: %v", failures, down)
				}
				l.expectPersisted(1)
				l.Retry()
				pass(logdriver.MaxRetryDelay)
				l.mustAdd(10)
				l.expectPersisted(uint64(len(l.records)))
			})
		})
	}
}

// A segment that cannot be removed fails the Log, but not its storage, which then has nothing to
// recover. The records that were appended during the last sync still need a sync of their own.
func TestLogIsDurableWhenReopenedAfterAFailedRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startSimulatedLog(t, servertest.NewSimulatedDisk(1), logdriver.SyncAlways)
		l.mustAdd(5000) // fills a segment
		l.mustAdd(10)
		l.disk.OnSync(slowSyncs)
		l.disk.FailRemoves(disksim.ErrFault)
		l.mustAdd(10)
		l.releaseReported()
		l.mustAdd(10)
		pass(90 * time.Second) // into the next sync, after which the segment is removed
		l.mustAdd(10)
		pass(time.Hour)
		if down, _ := l.state(); !down {
			t.Fatal("the log has not failed")
		}
		l.disk.FailRemoves(nil)
		l.Retry()
		pass(time.Hour)
		l.expectPersisted(5)
	})
}

// The log runs through random appends, releases, changes of policy and disk errors while its syncs
// take time. Before and after each sync, a crash must keep what the log has reported.
func TestCrashKeepsWhatWasReportedAsDurable(t *testing.T) {
	failures, releases := 0, 0
	for seed := range longtest.Pick[uint64](8, 60) {
		synctest.Test(t, func(t *testing.T) {
			l := startSimulatedLog(t, servertest.NewSimulatedDisk(seed), logdriver.Policy(seed%3))
			l.runRandomly(seed)
			l.Finish()
			failures, releases = failures+l.failures, releases+len(l.releases)
			if t.Failed() {
				t.Logf("seed %d", seed)
			}
		})
	}
	if failures == 0 || releases == 0 {
		t.Errorf("the runs had %d failures and %d releases", failures, releases)
	}
}

func (l *simulatedLog) runRandomly(seed uint64) {
	choices, syncs := rand.New(rand.NewPCG(seed, 1)), rand.New(rand.NewPCG(seed, 2))
	l.disk.OnSync(func(string, bool) {
		<-time.After(time.Duration(1 + syncs.Int64N(int64(20*time.Millisecond))))
		l.check(l.disk.AfterCrash(syncs.Uint64()))
	})
	if seed%2 == 1 {
		l.disk.SetFaults(disksim.Faults{SyncErrors: random.Million / 50, WriteErrors: random.Million / 100})
	}
	retried := 0
	for range 200 {
		pass(time.Duration(choices.Int64N(int64(40 * time.Millisecond))))
		down, failures := l.state()
		switch choice := choices.IntN(20); {
		case l.t.Failed():
			return
		case down && retried < failures:
			retried = failures
			l.Retry()
		case down:
			pass(time.Second)
		case choice == 0:
			l.SetPolicy(logdriver.Policy(choices.IntN(3)))
		case choice == 1:
			l.RequestSync()
		case choice == 2:
			l.releaseReported()
		default:
			_ = l.add(choices.IntN(600)) // Events.Failed reports the error
		}
	}
}

// releaseReported releases what the last reported record supersedes, as after a rewrite.
func (l *simulatedLog) releaseReported() {
	l.mutex.Lock()
	reported := max(l.persisted, l.written)
	l.releases = append(l.releases, release{before: reported, upTo: reported})
	l.mutex.Unlock()
	l.ReleaseBefore(reported)
}

// Whenever the machine crashes, the partial data log of an interrupted load is either gone or still
// marked as partial.
func TestUnfinishedDumpLosesItsMarkerLast(t *testing.T) {
	disk := servertest.NewSimulatedDisk(1)
	for _, name := range []string{DataLogName + "-000001.wal", DataLogName + ".end", DumpMarker} {
		file, err := disk.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := cmp.Or(file.Close(), disk.Sync()); err != nil {
			t.Fatal(err)
		}
	}
	disk.OnSync(func(string, bool) {
		for seed := range uint64(30) {
			if names, err := disk.AfterCrash(seed).List(); err != nil || len(names) > 0 && !slices.Contains(names, DumpMarker) {
				t.Fatalf("a crash leaves %v (%v)", names, err)
			}
		}
	})
	if err := ClearUnfinishedDump(disk); err != nil {
		t.Fatal(err)
	}
	if names, err := disk.AfterPowerLoss().List(); err != nil || len(names) > 0 {
		t.Errorf("a power loss afterwards leaves %v (%v)", names, err)
	}
}
