package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/logdriver"
)

// testLog is a Log that sends its events to channels.
type testLog struct {
	*Log
	t                   *testing.T
	disk                *servertest.FaultyDisk
	last                uint64
	persisted, reopened chan uint64
	failed, lost        chan error
	slow                chan int64
}

func startTestLog(t *testing.T, dir string, options storage.LogOptions, policy logdriver.Policy) *testLog {
	t.Helper()
	return startWakingLog(t, dir, options, policy, nil)
}

// startWakingLog is startTestLog with Events.Wake.
func startWakingLog(t *testing.T, dir string, options storage.LogOptions, policy logdriver.Policy, wake func()) *testLog {
	t.Helper()
	options.Name = "test"
	disk := servertest.OpenFaultyDisk(t, dir)
	p := &testLog{
		Log: New(disk, options, policy), t: t, disk: disk,
		persisted: make(chan uint64, 1000), reopened: make(chan uint64, 10), failed: make(chan error, 10), lost: make(chan error, 10),
		slow: make(chan int64, 10),
	}
	p.SetRetryDelay(time.Millisecond)
	if err := p.Open(nil); err != nil {
		t.Fatal(err)
	}
	p.last = p.Storage.Last()
	p.Start(Events{
		Persisted: func(position uint64) { p.persisted <- position }, Written: func(position uint64) { p.persisted <- position }, Failed: func(err error) { p.failed <- err },
		Reopened: func(position uint64) { p.reopened <- position }, Damaged: func(err error) { p.lost <- err }, Slow: func(waiting int64) { p.slow <- waiting },
		Wake: wake,
	})
	t.Cleanup(func() {
		p.Finish()
		if err := errors.Join(p.Close(), disk.Close()); err != nil {
			t.Error(err)
		}
	})
	return p
}

func (p *testLog) write(record string) {
	p.last++
	_ = p.Append(p.last, []byte(record)) // Events.Failed reports the error
}

// awaitPersisted waits until all written records are persisted.
func (p *testLog) awaitPersisted() {
	p.t.Helper()
	for position := range p.persisted {
		if position > p.last {
			p.t.Fatalf("record %d is persisted, %d is the last one", position, p.last)
		}
		if position == p.last {
			return
		}
	}
}

// hasReleased reports whether the log has removed what precedes its last record.
func (p *testLog) hasReleased() bool {
	_, release, removed := p.Usage()
	return removed && release == p.last
}

// Under every policy, records become persisted and released segments are removed.
func TestSyncerSyncsAndReleases(t *testing.T) {
	for name, policy := range logdriver.Policies {
		t.Run(name, func(t *testing.T) {
			p := startTestLog(t, t.TempDir(), storage.LogOptions{SegmentSize: 4096}, policy)
			for range 3 {
				p.write(strings.Repeat(name, 1500)) // two of them are more than a segment
				p.awaitPersisted()
				p.ReleaseBefore(p.last)
				servertest.Await(t, "it is released", p.hasReleased)
			}
			names, err := p.disk.List()
			if err != nil || len(names) == 0 || slices.Contains(names, "test-000001.wal") {
				t.Errorf("after record %d the files are %v (%v)", p.last, names, err)
			}
		})
	}
}

// The policy determines what is durable when a record is reported as persisted.
func TestSyncerFollowsItsPolicy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startTestLog(t, t.TempDir(), storage.LogOptions{SegmentSize: 1 << 20}, logdriver.SyncNever)
		p.write("a")
		if p.awaitPersisted(); p.Storage.Durable() != 0 {
			t.Error("SyncNever synced a record")
		}
		p.SetPolicy(logdriver.SyncEverySecond)
		servertest.Await(t, "a policy change triggers a sync", func() bool { return p.Storage.Durable() == 1 })
		began := time.Now()
		p.write("b")
		if p.awaitPersisted(); p.Storage.Durable() != 2 || time.Since(began) < logdriver.SyncInterval/2 {
			t.Errorf("after %v up to record %d is durable", time.Since(began), p.Storage.Durable())
		}
		p.write("c")
		p.SetPolicy(logdriver.SyncAlways)
		p.awaitPersisted()
		began = time.Now()
		p.write("d")
		if p.awaitPersisted(); p.Storage.Durable() != 4 || time.Since(began) > logdriver.SyncInterval/2 {
			t.Errorf("after %v up to record %d is durable", time.Since(began), p.Storage.Durable())
		}
	})
}

// A lazy record is written at once, and synced with the next record or after a delay.
func TestLazyAppend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startTestLog(t, t.TempDir(), storage.LogOptions{}, logdriver.SyncAlways)
		writeLazily := func() {
			p.last++
			_ = p.AppendLazily(p.last, []byte("lazy")) // Events.Failed reports the error
			synctest.Wait()
			if p.Storage.Last() != p.last || len(p.persisted) > 0 {
				t.Fatalf("record %d is not written, or is synced already", p.last)
			}
		}
		began := time.Now()
		writeLazily()
		p.write("urgent")
		if position := <-p.persisted; position != p.last || time.Since(began) != 0 {
			t.Errorf("after %v up to record %d is durable", time.Since(began), position)
		}
		writeLazily()
		if p.awaitPersisted(); time.Since(began) != logdriver.LazyDelay {
			t.Errorf("a lazy record is durable after %v", time.Since(began))
		}
	})
}

// With everysec, MaxUnsynced bytes trigger a sync before the second has passed.
func TestSyncerSyncsLargeWritesEarly(t *testing.T) {
	p := startTestLog(t, t.TempDir(), storage.LogOptions{}, logdriver.SyncEverySecond)
	p.mutex.Lock()
	p.machine.Limits.SyncInterval = time.Hour
	p.mutex.Unlock()
	p.write(strings.Repeat("x", logdriver.MaxUnsynced/2))
	p.write(strings.Repeat("x", logdriver.MaxUnsynced/2))
	p.awaitPersisted()
}

// A slow sync is reported while it runs, and does not block appends.
func TestSlowDiskIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startTestLog(t, t.TempDir(), storage.LogOptions{}, logdriver.SyncAlways)
		p.disk.Slow.Store(int64(SlowSync * 5 / 4))
		p.write("first")
		servertest.Await(t, "it is synced", func() bool {
			return slices.Contains(p.Info(), command.Field{Name: "aof_pending_bio_fsync", Value: "1"})
		})
		began := time.Now()
		p.write("second")
		if took := time.Since(began); took > SlowSync/2 {
			t.Errorf("an append blocked for %v", took)
		}
		if waiting := <-p.slow; waiting == 0 || len(p.persisted) > 0 {
			t.Errorf("%d bytes wait for a sync that is under way", waiting)
		}
		p.disk.Slow.Store(0) // only now is it certain that the first sync has read this
		p.awaitPersisted()
		if info := p.Info(); !slices.Contains(info, command.Field{Name: "aof_delayed_fsync", Value: "1"}) {
			t.Errorf("INFO: %v", info)
		}
	})
}

// A sync is timed from its own start, although an earlier one has started the timer.
func TestSlowSyncAfterAFastOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startTestLog(t, t.TempDir(), storage.LogOptions{}, logdriver.SyncAlways)
		p.write("first") // its sync also creates the end file
		p.awaitPersisted()
		p.disk.Slow.Store(int64(SlowSync / 2))
		p.write("fast")
		p.awaitPersisted()
		p.disk.Slow.Store(int64(SlowSync * 5 / 4))
		began := time.Now()
		p.write("slow")
		<-p.slow
		if took := time.Since(began); took != SlowSync {
			t.Errorf("the sync is reported after %v", took)
		}
		p.disk.Slow.Store(0)
	})
}

// A syncer that keeps its thread syncs each record, whether it comes at once or after the syncer has
// returned to its channel. It calls Wake after Persisted.
func TestSyncerOnItsOwnThread(t *testing.T) {
	woken := make(chan struct{}, 1000)
	p := startWakingLog(t, t.TempDir(), storage.LogOptions{}, logdriver.SyncAlways, func() { woken <- struct{}{} })
	for i := range 100 {
		if i%10 == 0 {
			<-time.After(2 * maxThreadWait)
		}
		p.write("record")
		<-woken
		if len(p.persisted) != 1 || <-p.persisted != p.last {
			t.Fatalf("record %d is not reported before the wake-up", p.last)
		}
	}
}

// With SyncNever the disk may lose records that were reported. The older records that they
// superseded must then be kept, because they are the only copy.
func TestNothingIsReleasedForLostRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		p := startTestLog(t, dir, storage.LogOptions{SegmentSize: 4096}, logdriver.SyncNever)
		for full := range uint64(2) {
			p.write(strings.Repeat("x", 5000))
			synctest.Wait() // a record is durable before the next file exists
			servertest.Await(t, "a file is full", func() bool { return p.Storage.Durable() == full+1 })
			p.awaitPersisted()
		}
		third := filepath.Join(dir, "test-000003.wal")
		before, err := os.Stat(third)
		if err != nil {
			t.Fatal(err)
		}
		p.write("new snapshot")
		p.awaitPersisted()
		p.disk.FailSyncs("test", syscall.EIO)
		p.ReleaseBefore(p.last)
		<-p.failed
		if err := os.Truncate(third, before.Size()); err != nil {
			t.Fatal(err)
		}
		p.disk.Fail("test", nil)
		p.Retry()
		if p.last = <-p.reopened; p.last != 2 {
			t.Fatalf("the log is open again at %d", p.last)
		}
		p.SetPolicy(logdriver.SyncAlways)
		p.write("more")
		p.awaitPersisted()
		if _, err := os.Stat(filepath.Join(dir, "test-000001.wal")); err != nil {
			t.Error(err)
		}
		p.ReleaseBefore(p.last)
		servertest.Await(t, "old records are released after a sync", p.hasReleased)
	})
}

// A failed log is reopened at its last durable position, unless durable records are missing.
func TestSyncerReopensFailedLog(t *testing.T) {
	dir := t.TempDir()
	p := startTestLog(t, dir, storage.LogOptions{SegmentSize: 1 << 20}, logdriver.SyncAlways)
	for want := uint64(1); want <= 3; want++ {
		p.write("record")
		p.awaitPersisted()
		p.disk.Fail("test", syscall.ENOSPC)
		p.write("lost")
		if err := <-p.failed; !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("the log has failed with %v", err)
		}
		p.write("rejected") // the node does not know yet
		p.disk.Fail("test", nil)
		p.Retry()
		if p.last = <-p.reopened; p.last != want {
			t.Errorf("the log is open again at %d, want %d", p.last, want)
		}
	}
	p.disk.FailSyncs("test", syscall.EIO)
	p.write("lost")
	<-p.failed
	if err := os.Truncate(filepath.Join(dir, "test-000001.wal"), 100); err != nil {
		t.Fatal(err)
	}
	p.disk.Fail("test", nil)
	p.Retry()
	if err := <-p.lost; !strings.Contains(err.Error(), "the log was durable up to record 3") {
		t.Errorf("the damage is %v", err)
	}
	if len(p.failed)+len(p.reopened) > 0 {
		t.Errorf("%d more failures, opened %d times more", len(p.failed), len(p.reopened))
	}
}

// slowRemovals is a directory in which the removal of a file takes a time.
type slowRemovals struct {
	storage.Directory
	takes time.Duration
}

func (d slowRemovals) Remove(name string) error {
	<-time.After(d.takes)
	return d.Directory.Remove(name)
}

// The wait for a sync must not grow with the number of segments that a rewrite has released.
func TestSyncsGoOnWhileSegmentsAreRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const segments, removal = 30, 200 * time.Millisecond
		disk := servertest.OpenFaultyDisk(t, t.TempDir())
		defer disk.Close()
		log := New(slowRemovals{disk, removal}, storage.LogOptions{Name: "test", SegmentSize: 4096}, logdriver.SyncAlways)
		if err := log.Open(nil); err != nil {
			t.Fatal(err)
		}
		defer log.Close()
		p := &testLog{Log: log, t: t, persisted: make(chan uint64, 1000)}
		p.Start(Events{Persisted: func(position uint64) { p.persisted <- position }, Slow: func(int64) {}})
		defer p.Finish()
		for range segments {
			p.write(strings.Repeat("x", 4096))
			p.awaitPersisted()
		}
		p.ReleaseBefore(p.last + 1)
		for removed := false; !removed; _, _, removed = p.Usage() {
			began := time.Now()
			p.write("a")
			p.awaitPersisted()
			if took := time.Since(began); took > 2*removal {
				t.Fatalf("a sync took %v", took)
			}
		}
		if first := p.Storage.First(); first != segments+1 {
			t.Errorf("the log begins with record %d", first)
		}
		// The syncs that removed no segment took no time.
		_, times, _ := strings.Cut(fmt.Sprint(p.Info()), "aof_fsyncs ")
		var count int
		fmt.Sscanf(times, "count=%d", &count)
		buckets := fmt.Sprintf("le_64000=%d,le_250000=%d,", count-segments, count)
		if !strings.Contains(times, "usec=6000000,") || !strings.Contains(times, buckets) {
			t.Errorf("aof_fsyncs is %s, want 6 s and %s", times, buckets)
		}
	})
}
