package wal

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/storage"
)

// Log is one of the node's write-ahead logs. The event loop writes records to the page cache before
// it sends replies, so a killed process loses nothing. A goroutine, the syncer, waits for the disk.
// Records written during one sync become durable with the next (group commit).
//
// Writing on the loop is cheaper than handing the write to another goroutine and waiting: 80 KB,
// the changes of about 800 commands, take 23 µs. A concurrent sync barely delays it: during syncs
// of 8 to 30 MB the 99th percentile is 73 µs instead of 62, and the longest write 2 ms (ext4 on a
// virtual disk, 280 MB in 5 s). A write can block when dirty pages exceed vm.dirty_ratio, but the
// node limits its unsynced data long before that.
//
// The syncer reopens a failed log once the loop has acknowledged the failure by calling Retry:
//
//	working ──error──► failed ──Retry──► reopening, with backoff ──► working (Events.Reopened)
//	                                         └──► damaged, until the next start
type Log struct {
	// Directory holds the files of the log.
	Directory storage.Directory
	options   storage.LogOptions
	// Storage is nil until the log is open.
	Storage *storage.Log
	events  Events
	// work wakes the syncer.
	work  chan struct{}
	ended sync.WaitGroup

	// mutex guards the fields below. It is held during a write, but never during a sync.
	mutex  sync.Mutex
	policy SyncPolicy
	// last is the position of the last record that was written.
	last uint64
	// unsynced is the number of bytes written since the last sync began.
	unsynced int64
	// durable is the last position known to be synced. wanted is the position up to which the node
	// has requested a sync regardless of the policy.
	durable, wanted uint64
	// reported is the last position reported as persisted or written.
	reported uint64
	// firstWaiting is when the first record after reported, or after the last sync, was written.
	firstWaiting time.Time
	// policyChanged forces an immediate sync.
	policyChanged bool
	// Records before release are no longer needed, and those before released have been removed.
	release, released uint64
	// failed is set from a failure until the log is reopened.
	failed bool
	// cause is the error of the last failure.
	cause error
	// retryAt is the time of the next attempt to reopen. It is zero before Retry is called, and if
	// the log is damaged.
	retryAt time.Time
	// unwritten is the number of bytes that could not be written.
	unwritten int64
	// RetryDelay is the delay before the next attempt. It grows until a sync succeeds.
	RetryDelay time.Duration
	// syncing is when the current sync began, or zero between syncs.
	syncing time.Time
	// delayed counts the syncs that took longer than SlowSync.
	delayed int
	// slowReported is when Events.Slow was last called.
	slowReported time.Time
	// closed ends the syncer after a final sync.
	closed bool
}

// SyncPolicy decides when a Log syncs.
type SyncPolicy uint8

const (
	// syncAlways syncs as soon as a record is written.
	syncAlways SyncPolicy = iota
	// syncEverySecond syncs once a second, or earlier after maxUnsynced bytes.
	syncEverySecond
	// syncNever syncs only when a segment is full.
	syncNever
)

// SyncPolicies maps the values of appendfsync to policies.
var SyncPolicies = map[string]SyncPolicy{
	settings.FsyncAlways: syncAlways, settings.FsyncEverySecond: syncEverySecond, settings.FsyncNever: syncNever,
}

const (
	// With syncEverySecond, a sync starts after syncInterval or maxUnsynced bytes. The byte limit
	// exists because the node keeps unsynced records in memory.
	syncInterval = time.Second
	maxUnsynced  = 8 << 20
	// reportInterval is the delay before written records are reported with syncNever.
	reportInterval = 50 * time.Millisecond
	// SlowSync is the duration after which a sync is reported as slow, at most once per
	// slowSyncPause.
	SlowSync      = time.Second
	slowSyncPause = time.Minute
)

// The delay before a failed log is reopened doubles from minRetryDelay up to MaxRetryDelay.
const (
	minRetryDelay = time.Second
	MaxRetryDelay = 5 * time.Second
)

// RecordOverhead is the approximate size of a record without its payload, on disk and in memory.
const RecordOverhead = 32

// reopenRoom is the free space needed to reopen a log, in addition to the unwritten bytes.
const reopenRoom = 64 << 10

// Events are the callbacks of a Log. They must not call the Log, and must not wait for the event
// loop, which may be their caller.
type Events struct {
	// Persisted reports the position up to which the log is durable. Written reports the position
	// up to which it is written, if the policy requires no more than that.
	Persisted, Written func(position uint64)
	// Failed reports the error that disabled the log.
	Failed func(error)
	// Reopened reports the last position of the log after it was reopened. The log is durable up
	// to there.
	Reopened func(position uint64)
	// Damaged reports why the log cannot be reopened.
	Damaged func(error)
	// Slow is called during a slow sync, with the number of bytes waiting for the next one.
	Slow func(waiting int64)
}

// New returns a Log that is not yet open.
func New(directory storage.Directory, options storage.LogOptions, policy SyncPolicy) *Log {
	return &Log{Directory: directory, options: options, policy: policy, RetryDelay: minRetryDelay, work: make(chan struct{}, 1)}
}

// Open opens the log and calls recover for each of its records.
func (l *Log) Open(recover func(position uint64, record []byte) error) (err error) {
	options := l.options
	options.Recover = recover
	if l.Storage, err = storage.OpenLog(l.Directory, options); err != nil {
		return err
	}
	l.last = l.Storage.Last()
	l.reported, l.durable = l.last, l.last
	return nil
}

// wake makes the syncer look for work.
func (l *Log) wake() {
	select {
	case l.work <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// Append writes records, of which the last is at position. A failed log rejects records until it is
// reopened.
func (l *Log) Append(position uint64, records ...[]byte) error {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	var size int64
	for _, record := range records {
		size += int64(len(record)) + RecordOverhead
	}
	if l.failed {
		l.unwritten += size
		return l.cause
	}
	written, err := l.Storage.AppendAll(records...)
	if err != nil {
		l.unwritten = size
		l.fail(err)
		return err
	}
	if written != position {
		panic(fmt.Sprintf("embernode: the log wrote a record at position %d, but the node expected %d", written, position))
	}
	before, allReported := l.unsynced, l.reported == l.last
	l.last, l.unsynced = position, before+size
	if allReported || before == 0 {
		l.firstWaiting = time.Now()
		l.wake()
	}
	if before < maxUnsynced && l.unsynced >= maxUnsynced {
		l.wake()
	}
	return nil
}

// ReleaseBefore allows the records before position to be removed after a later sync.
func (l *Log) ReleaseBefore(position uint64) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.release = max(l.release, position)
	l.wake()
}

// RequestSync requests a sync of all written records, regardless of the policy.
func (l *Log) RequestSync() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.wanted = l.last
	l.wake()
}

// SetPolicy changes the sync policy. A change triggers an immediate sync.
func (l *Log) SetPolicy(policy SyncPolicy) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if policy != l.policy {
		l.policy, l.policyChanged = policy, true
		l.wake()
	}
}

// End returns the last position. It is meaningless if ok is false, which means that the log has
// failed.
func (l *Log) End() (position uint64, ok bool) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.last, !l.failed
}

// Retry schedules an attempt to reopen a failed log. The caller must append nothing until
// Events.Reopened is called.
func (l *Log) Retry() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.retryAt = time.Now().Add(l.RetryDelay)
	l.RetryDelay = min(2*l.RetryDelay, max(MaxRetryDelay, l.RetryDelay))
	l.wake()
}

// Finish syncs the remaining records and stops the syncer. The syncer makes no callbacks after
// Finish returns.
func (l *Log) Finish() {
	l.mutex.Lock()
	l.closed = true
	l.wake()
	l.mutex.Unlock()
	l.ended.Wait()
}

// Close closes the log's files. The syncer must not be running.
func (l *Log) Close() error {
	if l.Storage == nil {
		return nil
	}
	return l.Storage.Close()
}

// fail marks the log as failed and reports that once. The mutex must be held.
func (l *Log) fail(err error) {
	if !l.failed {
		l.failed, l.cause = true, err
		l.events.Failed(err)
	}
}

// IsDamage reports whether err means that a log has lost durable records.
func IsDamage(err error) bool {
	_, damaged := errors.AsType[*storage.DamageError](err)
	return damaged
}

// Info returns the log's fields for INFO persistence.
func (l *Log) Info() []command.Field {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	pending := "0"
	if !l.syncing.IsZero() {
		pending = "1"
	}
	return []command.Field{
		{Name: "aof_pending_bio_fsync", Value: pending}, {Name: "aof_delayed_fsync", Value: fmt.Sprint(l.delayed)},
		{Name: "aof_unsynced_bytes", Value: fmt.Sprint(l.unsynced)},
	}
}

// SkipTo records that the caller has appended the records up to position directly to Storage. The
// syncer must not be running.
func (l *Log) SkipTo(position uint64) { l.last, l.reported = position, position }
