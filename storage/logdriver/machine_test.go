package logdriver

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/storage"
)

// The tests of package wal cover the functions of disk.go, with crashes.

const segmentSize = 1000

var errDisk = errors.New("the disk has failed")

// testLog drives a Machine without a disk.
type testLog struct {
	Machine
	t   *testing.T
	now time.Duration
}

func newTestLog(t *testing.T, policy Policy) *testLog {
	l := &testLog{Machine: New(policy, DefaultLimits(segmentSize)), t: t, now: time.Hour}
	l.Asserts = true
	return l
}

func forEachPolicy(t *testing.T, test func(*testing.T, *testLog)) {
	for _, name := range []string{"always", "everysec", "no"} {
		t.Run(name, func(t *testing.T) { test(t, newTestLog(t, Policies[name])) })
	}
}

// add appends a record. A driver calls Next only if Appended says so, and passes the time only if
// StartsWait does, so add checks that nothing more is needed.
func (l *testLog) add(size int64) {
	l.t.Helper()
	work, at := l.Next(l.now)
	var now time.Duration
	if l.StartsWait() {
		now = l.now
	}
	if l.Appended(now, l.Last()+1, size) {
		return
	}
	if newWork, newAt := l.Next(l.now); newWork != work || newAt != at {
		l.t.Fatalf("record %d has changed the next work without notice", l.Last())
	}
}

// expect checks that work is due after exactly the given delay, and lets that time pass.
func (l *testLog) expect(want Work, after time.Duration) {
	l.t.Helper()
	if work, at := l.Next(l.now); after > 0 && (work != Wait || at != l.now+after) {
		l.t.Fatalf("the work is %d after %v, want to wait for %v", work, at-l.now, after)
	}
	l.now += after
	if work, _ := l.Next(l.now); work != want {
		l.t.Fatalf("the work is %d, want %d", work, want)
	}
}

func (l *testLog) expectIdle() {
	l.t.Helper()
	if work, at := l.Next(l.now); work != Wait || at != step.Never {
		l.t.Fatalf("the work is %d after %v, want none", work, at-l.now)
	}
}

func (l *testLog) expectReport(got, want Report) {
	l.t.Helper()
	if got != want {
		l.t.Fatalf("the report is %+v, want %+v", got, want)
	}
}

// sync runs a sync that is due after the given delay, and returns what it was to release.
func (l *testLog) sync(after time.Duration) (before uint64) {
	l.t.Helper()
	l.expect(Sync, after)
	removal, _ := l.BeginSync()
	before = removal.Before
	l.expectReport(l.EndSync(Outcome{Position: l.Last()}, nil), Report{Kind: Synced, Position: l.Last()})
	return before
}

func TestAlwaysSyncsAtOnce(t *testing.T) {
	l := newTestLog(t, SyncAlways)
	l.expectIdle()
	l.add(10)
	l.sync(0)
	l.expectIdle()
}

func TestLazyRecordSharesTheNextSync(t *testing.T) {
	l := newTestLog(t, SyncAlways)
	addLazily := func() { l.AppendedLazily(l.now, l.Last()+1, 10) }
	addLazily()
	l.now += time.Millisecond
	addLazily()
	l.sync(LazyDelay - time.Millisecond)

	addLazily()
	l.add(10)
	l.sync(0)

	l.add(10)
	addLazily() // must not delay the record before it
	l.sync(0)

	addLazily()
	l.RequestSync()
	l.sync(0)
	l.expectIdle()
}

func TestEverySecondCountsFromTheFirstUnsyncedRecord(t *testing.T) {
	l := newTestLog(t, SyncEverySecond)
	l.add(10)
	l.now += 300 * time.Millisecond
	l.add(10)
	l.expect(Sync, 700*time.Millisecond)
	l.BeginSync()
	l.add(10)
	l.now += 400 * time.Millisecond // a slow sync does not postpone the next
	l.expectReport(l.EndSync(Outcome{Position: 2}, nil), Report{Kind: Synced, Position: 2})
	l.sync(600 * time.Millisecond)
	l.expectIdle()
}

func TestFullSegmentIsSyncedAtOnce(t *testing.T) {
	forEachPolicy(t, func(_ *testing.T, l *testLog) {
		l.add(segmentSize - 1)
		l.add(1)
		l.sync(0)
	})
}

func TestNeverReportsRecordsAsWritten(t *testing.T) {
	l := newTestLog(t, SyncNever)
	for position := range uint64(2) {
		l.add(10)
		l.expect(Announce, ReportInterval)
		l.expectReport(l.Announce(), Report{Kind: Written, Position: position + 1})
		l.expectIdle()
	}
}

// The policy can change after Next has chosen to announce the written records. A record that is
// appended under SyncAlways must not be in that report.
func TestChangeOfPolicyReplacesAReportWithASync(t *testing.T) {
	l := newTestLog(t, SyncNever)
	l.add(10)
	l.expect(Announce, ReportInterval)
	l.SetPolicy(SyncAlways)
	l.add(10)
	l.expectReport(l.Announce(), Report{})
	l.sync(0)
}

func TestOnlyAChangeOfPolicyCausesASync(t *testing.T) {
	l := newTestLog(t, SyncEverySecond)
	l.add(10)
	l.SetPolicy(SyncEverySecond)
	l.sync(SyncInterval)
	l.add(10)
	l.SetPolicy(SyncNever)
	l.sync(0)
	l.expectIdle()
}

func TestRequestDuringASyncCausesAnother(t *testing.T) {
	forEachPolicy(t, func(_ *testing.T, l *testLog) {
		l.add(10)
		l.RequestSync()
		l.expect(Sync, 0)
		l.BeginSync()
		l.add(10)
		l.RequestSync()
		l.expectReport(l.EndSync(Outcome{Position: 1}, nil), Report{Kind: Synced, Position: 1})
		l.sync(0)
		l.RequestSync()
		l.expectIdle()
	})
}

// A sync that is already running may not cover the records that supersede the released ones.
func TestReleaseWaitsForASyncThatBeginsAfterIt(t *testing.T) {
	forEachPolicy(t, func(t *testing.T, l *testLog) {
		l.add(10)
		l.BeginSync()
		l.add(10)
		l.Release(2)
		l.EndSync(Outcome{Position: 1}, nil)
		if _, removed := l.Released(); removed {
			t.Fatal("the earlier sync has removed the records")
		}
		before := l.sync(0)
		if _, removed := l.Released(); before != 2 || !removed {
			t.Fatalf("the next sync releases before %d, and has done so: %t", before, removed)
		}
		l.expectIdle()
	})
}

func TestFailedLogDoesNothingUntilItIsRetried(t *testing.T) {
	forEachPolicy(t, func(t *testing.T, l *testLog) {
		l.add(10)
		l.BeginSync()
		l.add(10)
		l.expectReport(l.AppendFailed(30, errDisk), Report{Kind: Failed, Err: errDisk})
		l.expectReport(l.EndSync(Outcome{}, errors.New("a later error")), Report{})
		if err := l.Admit(40); err != errDisk || l.Unwritten() != 70 {
			t.Fatalf("Admit returns %v, and %d bytes are unwritten", err, l.Unwritten())
		}
		if _, ok := l.BeginSync(); ok || l.NeedsFlush() {
			t.Fatal("the failed log is to be synced")
		}
		l.expectReport(l.Announce(), Report{})
		l.RequestSync()
		l.expectIdle()
		l.Retry(l.now)
		l.expect(Recover, MinRetryDelay)
		l.expectReport(l.EndReopen(l.now, 1, nil), Report{Kind: Reopened, Position: 1})
		l.expectIdle() // the request was for a lost record
		if l.Admit(10) != nil || l.Last() != 1 || l.Unwritten() != 0 {
			t.Fatalf("the reopened log is %+v", l.Machine)
		}
	})
}

func TestRetryDelayGrowsUntilASyncSucceeds(t *testing.T) {
	l := newTestLog(t, SyncAlways)
	fail := func(delay time.Duration) {
		t.Helper()
		l.AppendFailed(10, errDisk)
		l.Retry(l.now)
		l.expect(Recover, delay)
	}
	fail(time.Second)
	for _, seconds := range []time.Duration{2, 4, 5, 5} {
		l.expectReport(l.EndReopen(l.now, 0, errDisk), Report{})
		l.expect(Recover, seconds*time.Second)
	}
	l.EndReopen(l.now, 0, nil)
	fail(5 * time.Second)
	l.EndReopen(l.now, 0, nil)
	l.add(10)
	l.sync(0)
	fail(time.Second)
}

func TestDamagedLogIsNotRetried(t *testing.T) {
	l, damage := newTestLog(t, SyncAlways), &storage.DamageError{}
	l.AppendFailed(10, errDisk)
	l.Retry(l.now)
	l.expectReport(l.EndReopen(l.now, 0, damage), Report{Kind: Damaged, Err: damage})
	l.expectIdle()
	if l.Admit(10) == nil {
		t.Error("the damaged log accepts records")
	}
}

func TestReleaseIsCancelledIfReportedRecordsAreLost(t *testing.T) {
	for last, want := range []uint64{0, 0, 2} {
		l := newTestLog(t, SyncNever)
		l.add(10)
		l.add(10)
		l.Announce()
		l.Release(2)
		l.BeginSync()
		l.EndSync(Outcome{}, errDisk)
		l.EndReopen(l.now, uint64(last), nil)
		if removal, _ := l.BeginSync(); removal.Before != want {
			t.Errorf("reopened at %d, the log releases before %d, want %d", last, removal.Before, want)
		}
	}
}

func TestFinishedLogSyncsEveryRecordAndIsNotReopened(t *testing.T) {
	forEachPolicy(t, func(_ *testing.T, l *testLog) {
		l.add(10)
		l.Finish()
		l.sync(0)
		l.expect(Done, 0)
		l.add(10)
		l.sync(0)
		l.add(10)
		l.AppendFailed(10, errDisk)
		l.Retry(l.now)
		l.expect(Done, 0)
	})
}

func TestRepliesAreDroppedAfterAnAcknowledgedRecordIsRejected(t *testing.T) {
	var r Replies
	var sent []step.ClientID
	reply := func(client step.ClientID) {
		if !r.Drop(client) {
			sent = append(sent, client)
		}
	}
	r.Rejected(false) // its replies wait for the log
	reply(1)
	r.Rejected(true)
	reply(2)
	r.Rejected(false)
	reply(3)
	r.EndStep()
	reply(4)
	if unanswered := *r.TakeUnanswered(); !slices.Equal(sent, []step.ClientID{1, 4}) || !slices.Equal(unanswered, []step.ClientID{2, 3}) {
		t.Errorf("clients %v got a reply, and %v are unanswered", sent, unanswered)
	}
	if again := *r.TakeUnanswered(); len(again) > 0 {
		t.Errorf("clients %v are reported twice", again)
	}
}

// The bound on the size of the data log relies on this.
func TestASyncRemovesMoreThanItWrites(t *testing.T) {
	l := newTestLog(t, SyncEverySecond)
	l.add(segmentSize * 5 / 2)
	l.Release(1)
	if removal, _ := l.BeginSync(); removal.Segments != 3 {
		t.Errorf("a sync of two and a half segments removes %d", removal.Segments)
	}
}
