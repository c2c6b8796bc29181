package wal

import (
	"fmt"
	"sync"
	"time"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/logdriver"
)

// Log is one of the node's write-ahead logs. The event loop writes records to the page cache before
// it sends replies, so a killed process loses nothing. A goroutine, the syncer, waits for the disk.
// A logdriver.Machine tells it what to do.
//
// Writing on the loop is cheaper than handing the write to another goroutine and waiting: 80 KB,
// the changes of about 800 commands, take 23 µs. A concurrent sync barely delays it: during syncs
// of 8 to 30 MB the 99th percentile is 73 µs instead of 62, and the longest write 2 ms (ext4 on a
// virtual disk, 280 MB in 5 s). A write can block when dirty pages exceed vm.dirty_ratio, but the
// node limits its unsynced data long before that.
type Log struct {
	// Directory holds the files of the log.
	Directory storage.Directory
	options   storage.LogOptions
	// Storage is nil until the log is open.
	Storage *storage.Log
	events  Events
	// work wakes the syncer.
	work   chan struct{}
	thread threadWait
	ended  sync.WaitGroup
	// created is the origin of the machine's clock.
	created time.Time

	// mutex guards the fields below. It is held during a write, but never during a sync.
	mutex   sync.Mutex
	machine logdriver.Machine
	// appended is the number of bytes written since the log was created.
	appended int64
	// syncing is set during a sync, and syncBegan is when the last one began.
	syncing   bool
	syncBegan time.Duration
	// slowCheck is the pending call of checkSlow, or nil.
	slowCheck *time.Timer
	// delayed counts the syncs that took longer than SlowSync.
	delayed   int
	syncTimes syncTimes
	// slowReported is when Events.Slow was last called.
	slowReported time.Time
}

// SlowSync is the duration after which a sync is reported as slow, at most once per slowSyncPause.
const (
	SlowSync      = time.Second
	slowSyncPause = time.Minute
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
	// Wake, if not nil, is called after each sync, when the Log's mutex is free. Persisted can then
	// leave it to wake the event loop, which would otherwise run into that mutex. It also lets a busy
	// syncer keep its thread, so set it only if Go has a processor to spare for that.
	Wake func()
}

// New returns a Log that is not yet open.
func New(directory storage.Directory, options storage.LogOptions, policy logdriver.Policy) *Log {
	return &Log{
		Directory: directory, options: options, work: make(chan struct{}, 1), created: time.Now(),
		machine: logdriver.New(policy, logdriver.DefaultLimits(options.SegmentSize)),
	}
}

func (l *Log) now() time.Duration { return time.Since(l.created) }

// FitDisk shrinks the segments and the preallocation of a log on a small disk, because space is
// freed only in whole segments. It must be called before Open.
func (l *Log) FitDisk(bytes int64) {
	l.options.SegmentSize = min(l.options.SegmentSize, max(bytes/segmentsPerDisk, minSegmentSize))
	l.options.Reserve = min(l.options.Reserve, l.options.SegmentSize/2)
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.machine.Limits = logdriver.DefaultLimits(l.options.SegmentSize)
}

// SyncAfter lowers the number of bytes after which a sync begins under SyncEverySecond. It must be
// called after FitDisk.
func (l *Log) SyncAfter(bytes int64) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.machine.Limits.MaxUnsynced = min(l.machine.Limits.MaxUnsynced, bytes)
}

const (
	segmentsPerDisk = 64
	minSegmentSize  = 64 << 10
)

// Open opens the log and calls recover for each of its records.
func (l *Log) Open(recover func(position uint64, record []byte) error) (err error) {
	options := l.options
	options.Recover = recover
	if l.Storage, err = storage.OpenLog(l.Directory, options); err != nil {
		return err
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.machine.Opened(l.Storage.Last())
	return nil
}

// wake makes the syncer look for work.
func (l *Log) wake() {
	l.postWork()
	l.thread.futex.wake()
}

// postWork is like wake, but lets a wait on the syncer's thread run out first.
func (l *Log) postWork() {
	select {
	case l.work <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// Append writes records, of which the last is at position. A failed log rejects records until it is
// reopened.
func (l *Log) Append(position uint64, records ...[]byte) error {
	changed, err := l.writeRecords(position, records, false)
	if changed {
		l.wake() // not under the mutex, which the syncer takes first
	}
	return err
}

// AppendLazily is Append for records whose sync nothing waits for; see logdriver.LazyDelay.
func (l *Log) AppendLazily(position uint64, records ...[]byte) error {
	changed, err := l.writeRecords(position, records, true)
	if changed {
		l.postWork() // a syncer that waits on its thread sees that soon enough
	}
	return err
}

// writeRecords is Append, but only reports whether the syncer must be woken.
func (l *Log) writeRecords(position uint64, records [][]byte, lazy bool) (changed bool, err error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	var size int64
	for _, record := range records {
		size += int64(len(record)) + RecordOverhead
	}
	if err := l.machine.Admit(size); err != nil {
		return false, err
	}
	written, err := l.Storage.AppendAll(records...)
	if err != nil {
		l.report(l.machine.AppendFailed(size, err))
		return false, err
	}
	if written != position {
		panic(fmt.Sprintf("embernode: the log wrote a record at position %d, but the node expected %d", written, position))
	}
	l.appended += size
	var now time.Duration
	if l.machine.StartsWait() {
		now = l.now()
	}
	if lazy {
		return l.machine.AppendedLazily(now, position, size), nil
	}
	return l.machine.Appended(now, position, size), nil
}

// ReleaseBefore allows the records before position to be removed after a later sync.
func (l *Log) ReleaseBefore(position uint64) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.machine.Release(position)
	l.wake()
}

// Usage returns the bytes that Append has written, the position before which records are to be
// removed, and whether they have been.
func (l *Log) Usage() (appended int64, release uint64, removed bool) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	release, removed = l.machine.Released()
	return l.appended, release, removed
}

// Measure implements core.Options.MeasureLog. The log must be open.
func (l *Log) Measure() (size int64, removing bool) {
	_, _, removed := l.Usage()
	return l.Storage.Size(), !removed
}

// RequestSync requests a sync of all written records, regardless of the policy.
func (l *Log) RequestSync() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.machine.RequestSync()
	l.wake()
}

// SetPolicy changes the sync policy. A change triggers an immediate sync.
func (l *Log) SetPolicy(policy logdriver.Policy) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.machine.SetPolicy(policy)
	l.wake()
}

// End returns the last position. It is meaningless if ok is false, which means that the log has
// failed.
func (l *Log) End() (position uint64, ok bool) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.machine.Last(), l.machine.Failure() == nil
}

// Retry schedules an attempt to reopen a failed log. The caller must append nothing until
// Events.Reopened is called.
func (l *Log) Retry() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.machine.Retry(l.now())
	l.wake()
}

// SetRetryDelay sets the delay of the next Retry, for tests.
func (l *Log) SetRetryDelay(delay time.Duration) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.machine.RetryDelay = delay
}

// Finish syncs the remaining records and stops the syncer. The syncer makes no callbacks after
// Finish returns.
func (l *Log) Finish() {
	l.mutex.Lock()
	l.machine.Finish()
	l.wake()
	l.mutex.Unlock()
	l.ended.Wait()
}

// Close closes the log's files. The syncer must not be running.
func (l *Log) Close() error {
	l.mutex.Lock()
	if l.slowCheck != nil {
		l.slowCheck.Stop()
	}
	l.mutex.Unlock()
	if l.Storage == nil {
		return nil
	}
	return l.Storage.Close()
}

// Info returns the log's fields for INFO persistence.
func (l *Log) Info() []command.Field {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	pending := "0"
	if l.syncing {
		pending = "1"
	}
	return []command.Field{
		{Name: "aof_pending_bio_fsync", Value: pending}, {Name: "aof_delayed_fsync", Value: fmt.Sprint(l.delayed)},
		{Name: "aof_unsynced_bytes", Value: fmt.Sprint(l.machine.Unsynced())},
		{Name: "aof_fsyncs", Value: l.syncTimes.String()},
	}
}

// SkipTo records that the caller has appended the records up to position directly to Storage. The
// syncer must not be running.
func (l *Log) SkipTo(position uint64) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.machine.SkipTo(position)
}
