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

// Log keeps one of the node's logs on disk. The loop writes records to the page cache before anybody is answered, so that a process that is
// killed loses nothing; waiting for the disk is the business of a goroutine of its own, the syncer. What gathers during one sync is made durable
// by the next.
//
// To write in the loop costs less than to have another goroutine do it and to wait for that: 80 KB, the changes of some 800 commands, take 23 µs.
// A sync that is under way does not hold it up: beside syncs of 8 to 30 MB the 99th percentile is 73 µs instead of 62, the longest write 2 ms
// (ext4 on a virtual disk, 280 MB in 5 s). What can hold it up is a disk that lags behind by more than the system allows
// (vm.dirty_ratio); the node bounds what waits for its disk long before that.
//
// A log that fails is opened again by the syncer, once the loop knows of the failure and appends nothing more:
//
//	works ──error──► failed ──retry──► tried again and again ──► works, once the loop has been told
//	                                                   └── damaged: stays as it is until the next start
type Log struct {
	// Directory holds the files of the log.
	Directory storage.Directory
	options   storage.LogOptions
	// Storage is nil until the journal is open.
	Storage *storage.Log
	events  Events
	// work wakes the syncer.
	work  chan struct{}
	ended sync.WaitGroup

	// mutex guards what is below. It is held while a record is written, never during a sync.
	mutex  sync.Mutex
	policy SyncPolicy
	// last is the position of the last record that was written.
	last uint64
	// unsynced is how many bytes have been written since the last sync began.
	unsynced int64
	// durable is the position up to which the log is synced for certain, wanted the one up to which the node wants that whatever the policy says.
	durable, wanted uint64
	// reported is the position up to which the log was called persisted, firstWaiting when the first record behind it was written, or behind
	// the last sync.
	reported     uint64
	firstWaiting time.Time
	// policyChanged has the next sync come at once.
	policyChanged bool
	// release is the position before which records are not needed, released the one up to which that has been carried out. They only grow.
	release, released uint64
	// failed says that the log has failed, retryAt when it is tried again, zero while the loop does not know or there is no hope. lacking is how
	// many bytes could not be written.
	failed bool
	// cause is what has ended the log last.
	cause   error
	retryAt time.Time
	lacking int64
	// RetryDelay is how long the next attempt waits. It grows until something has become durable again.
	RetryDelay time.Duration
	// syncing is since when a sync is under way, zero if none is. delayed counts those that took long, and toldSlow is when somebody was last
	// told of one.
	syncing  time.Time
	delayed  int
	toldSlow time.Time
	// closed ends the syncer, after a last sync.
	closed bool
}

// SyncPolicy says when a journal syncs what it has written.
type SyncPolicy uint8

const (
	// syncAlways syncs as soon as there is something.
	syncAlways SyncPolicy = iota
	// syncEverySecond syncs once a second, and sooner when much has come together.
	syncEverySecond
	// syncNever leaves it to the operating system, until a file of the log is full.
	syncNever
)

// SyncPolicies are the values of appendfsync.
var SyncPolicies = map[string]SyncPolicy{
	settings.FsyncAlways: syncAlways, settings.FsyncEverySecond: syncEverySecond, settings.FsyncNever: syncNever,
}

const (
	// syncInterval is how long something may wait for its sync with syncEverySecond, and mostUnsynced after how many bytes it comes before
	// that: the node keeps in memory what is not durable.
	syncInterval = time.Second
	mostUnsynced = 8 << 20
	// reportInterval is how long the node waits with syncNever until it hears that something is written.
	reportInterval = 50 * time.Millisecond
	// SlowSync is when a sync takes so long that somebody should know, and slowSyncPause for how long nobody is told of another one.
	SlowSync      = time.Second
	slowSyncPause = time.Minute
)

// firstPause is how long a log that has failed is left alone, and MaxRetryDelay how long at most.
const (
	firstPause    = time.Second
	MaxRetryDelay = 5 * time.Second
)

// RecordOverhead is about what a record takes beyond its bytes, on the disk and in memory.
const RecordOverhead = 32

// reopenRoom is how many bytes must be free for that, beyond what waits to be written.
const reopenRoom = 64 << 10

// Events are what a journal tells. They must not wait for the loop, which may be the one that calls them, nor ask the journal.
type Events struct {
	// Persisted is told the position up to which the log is durable, written the one up to which it is written, if the policy asks for no more.
	Persisted, Written func(position uint64)
	// Failed is told the error that has ended the log.
	Failed func(error)
	// Reopened is told where the log ends that is open again.
	Reopened func(position uint64)
	// Damaged is told why it will not be opened again.
	Damaged func(error)
	// Slow is told of a sync that takes long, while it does, with the bytes that wait for it.
	Slow func(waiting int64)
}

// New returns a journal that is not open.
func New(directory storage.Directory, options storage.LogOptions, policy SyncPolicy) *Log {
	return &Log{Directory: directory, options: options, policy: policy, RetryDelay: firstPause, work: make(chan struct{}, 1)}
}

// Open opens the log, calling recover for each record that it holds.
func (j *Log) Open(recover func(position uint64, record []byte) error) (err error) {
	options := j.options
	options.Recover = recover
	if j.Storage, err = storage.OpenLog(j.Directory, options); err != nil {
		return err
	}
	j.last = j.Storage.Last()
	j.reported, j.durable = j.last, j.last
	return nil
}

// wake makes the syncer look for work.
func (j *Log) wake() {
	select {
	case j.work <- struct{}{}:
	default: // it will look anyway
	}
}

// Append writes the record at a position. A log that has failed takes nothing until it is open again.
func (j *Log) Append(position uint64, record []byte) error {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	size := int64(len(record)) + RecordOverhead
	if j.failed {
		j.lacking += size
		return j.cause
	}
	written, err := j.Storage.Append(record)
	if err != nil {
		j.lacking = size
		j.fail(err)
		return err
	}
	if written != position {
		panic(fmt.Sprintf("embernode: the log numbers a record %d that the node calls %d", written, position))
	}
	before, allReported := j.unsynced, j.reported == j.last
	j.last, j.unsynced = position, before+size
	if allReported || before == 0 {
		j.firstWaiting = time.Now()
		j.wake()
	}
	if before < mostUnsynced && j.unsynced >= mostUnsynced {
		j.wake()
	}
	return nil
}

// ReleaseBefore says that the records before the position are not needed. They are removed after some later sync.
func (j *Log) ReleaseBefore(position uint64) {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	j.release = max(j.release, position)
	j.wake()
}

// RequestSync has what is written synced, whatever the policy.
func (j *Log) RequestSync() {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	j.wanted = j.last
	j.wake()
}

// SetPolicy changes when the journal syncs. What waits is synced at once.
func (j *Log) SetPolicy(policy SyncPolicy) {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	if policy != j.policy {
		j.policy, j.policyChanged = policy, true
		j.wake()
	}
}

// End returns where the log ends. There is no end while it has failed.
func (j *Log) End() (position uint64, works bool) {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	return j.last, !j.failed
}

// Retry has the log opened again after a while. Whoever calls it knows that the log has failed, and appends nothing until it is told that the
// log is open.
func (j *Log) Retry() {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	j.retryAt = time.Now().Add(j.RetryDelay)
	j.RetryDelay = min(2*j.RetryDelay, max(MaxRetryDelay, j.RetryDelay))
	j.wake()
}

// Finish syncs what is left and stops the syncer; its calls have all been made when finish returns.
func (j *Log) Finish() {
	j.mutex.Lock()
	j.closed = true
	j.wake()
	j.mutex.Unlock()
	j.ended.Wait()
}

// Close gives the log back. The syncer must not be running.
func (j *Log) Close() error {
	if j.Storage == nil {
		return nil
	}
	return j.Storage.Close()
}

// fail notes that the log has failed, and tells of it once. Called with the mutex held.
func (j *Log) fail(err error) {
	if !j.failed {
		j.failed, j.cause = true, err
		j.events.Failed(err)
	}
}

// IsDamage reports whether an error says that a log has lost what was durable.
func IsDamage(err error) bool {
	_, damaged := errors.AsType[*storage.DamageError](err)
	return damaged
}

// Info is what INFO shows of a log's disk.
func (j *Log) Info() []command.Field {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	pending := "0"
	if !j.syncing.IsZero() {
		pending = "1"
	}
	return []command.Field{
		{Name: "aof_pending_bio_fsync", Value: pending}, {Name: "aof_delayed_fsync", Value: fmt.Sprint(j.delayed)},
		{Name: "aof_unsynced_bytes", Value: fmt.Sprint(j.unsynced)},
	}
}

// SkipTo records that the caller has appended the records up to position directly to Storage. The
// syncer must not be running.
func (j *Log) SkipTo(position uint64) { j.last, j.reported = position, position }
