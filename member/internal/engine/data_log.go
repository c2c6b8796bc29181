package engine

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/logdriver"
)

// A dataLog keeps a shard's state on the disk of a member with Options.Durable:
//
//	Write, entries, pages ─► batch ─► a task appends and syncs it ─► replication.Machine.Persisted
//	rewrite (rewrite.go)  ─┘          and removes the segments before the last snapshot
//
// Steps only add to the batch, so they never wait for this log, and all records that are added during
// one sync share the next. A batch leaves at the end of a step, when the member's own log has the
// configuration that the records rely on.
//
// An error of the disk stops the member. It has acknowledged only what was synced, so its log is
// intact if it can be opened again.
type dataLog struct {
	local *local
	shard loggedShard
	// machine is nil until the member has a view.
	machine loggedMachine
	// inBackground runs work outside the steps, and then done within one.
	inBackground func(work, done func())
	sizes        logSizes
	// file is nil until a member without a log has joined a cluster that agrees with its options.
	file   *storage.Log
	driver logdriver.Machine
	index  logIndex
	// recovered is kept until the machine starts.
	recovered recoveredEntries

	// batch has the records for the next sync, and running is the sync in progress, or nil.
	batch   [][]byte
	running *logSync
	// synced is the last sync that has succeeded.
	synced logSync
	// fullSyncEnd is the number of the record that ends the last full sync.
	fullSyncEnd uint64

	// rewrite is the cursor of the running rewrite, or nil.
	rewrite pageSource
}

// A loggedShard is what a data log needs from the replicator.
type loggedShard interface {
	shardID() topology.ShardID
	// newRewrite begins a copy of the state.
	newRewrite() pageSource
}

// A pageSource yields the pages of a rewrite; see cursor.
type pageSource interface {
	Ready() bool
	Page(dst []byte, size int) []byte
	Done() bool
	Close()
}

// A loggedMachine is what a data log needs from replication.Machine.
type loggedMachine interface {
	Applied() replication.Position
	Committed() uint64
	End() replication.Position
	EachPending(func(after replication.Position, e replication.Entry))
	Incomplete() bool
	ExpectsCatchUp() bool
	Persisted(now time.Duration, end replication.Position)
}

// attach lets the log follow a machine. l may be nil.
func (l *dataLog) attach(machine loggedMachine) {
	if l != nil {
		l.machine = machine
	}
}

func (l *dataLog) isOpen() bool                    { return l.file != nil }
func (l *dataLog) header() logHeader               { return l.index.header }
func (l *dataLog) hasOldCopy() bool                { return l.index.hasOldCopy() }
func (l *dataLog) syncedEnd() replication.Position { return l.synced.end }

// A logSync says how far a sync takes the log.
type logSync struct {
	// These are the fields of the index when the sync began.
	last, size uint64
	base       snapshot
	// end is the end of the shard's history then.
	end replication.Position
}

// logSizes are the thresholds of a data log, in bytes. Tests lower them.
type logSizes struct {
	segment int64
	// rewrite is the least growth that causes a rewrite.
	rewrite uint64
	// page is the size of a rewrite's pages, and of the batches in which the log is read.
	page int
}

var defaultLogSizes = logSizes{segment: 16 << 20, rewrite: 64 << 20, page: 1 << 20}

// dataLogName begins the names of the log's files.
const dataLogName = "member-data"

func (s logSizes) options(salt uint64) storage.LogOptions {
	return storage.LogOptions{Name: dataLogName, Salt: salt, SegmentSize: s.segment, Reserve: s.segment / 16, Unguarded: true}
}

func hasDataLog(dir storage.Directory) (bool, error) {
	names, err := dir.List()
	return slices.ContainsFunc(names, isDataLogFile), err
}

// isDataLogFile reports whether a name is that of a segment or of the end file. Other programs may have
// files with similar names in the same directory.
func isDataLogFile(name string) bool {
	digits := strings.TrimSuffix(strings.TrimPrefix(name, dataLogName+"-"), ".wal")
	number, err := strconv.ParseUint(digits, 10, 64)
	isSegment := err == nil && name == fmt.Sprintf("%s-%06d.wal", dataLogName, number)
	return isSegment || name == dataLogName+".end"
}

// open opens or creates the log, and records this boot in it.
func (l *dataLog) open() (err error) {
	options := l.sizes.options(l.local.host.Random("member").Uint64())
	options.Recover = l.index.read
	if l.file, err = storage.OpenLog(l.local.host.Disk(), options); err != nil {
		return err
	}
	// Each boot gets here before its number is in the member's own log. After a gap, this log is an older
	// copy or a new one, and may lack entries that the member has acknowledged.
	header, boot := l.index.header, l.local.node.Boot()
	if followsLastBoot := header.boot > 0 && (boot == header.boot || boot == header.boot+1); !followsLastBoot {
		header.since = boot
	}
	header.boot = boot
	first := logRecord{kind: headerKind, header: header}
	encoded := first.encode()
	if _, err := l.file.Append(encoded); err != nil {
		return err
	}
	last, err := l.file.Sync()
	l.index.add(last, &first, len(encoded))
	l.synced = logSync{last: last, size: l.index.size, base: l.index.base}
	l.driver = logdriver.New(logdriver.SyncAlways, logdriver.DefaultLimits(l.sizes.segment))
	l.driver.Opened(last)
	return err
}

func (l *dataLog) append(r logRecord) {
	encoded := r.encode()
	l.batch = append(l.batch, encoded)
	l.index.add(l.index.last+1, &r, len(encoded))
	l.driver.Appended(l.local.at.Now, l.index.last, int64(len(encoded)))
}

// appendEntry logs an entry that follows a position. l may be nil.
func (l *dataLog) appendEntry(after replication.Position, e replication.Entry) {
	if l != nil {
		l.append(logRecord{kind: entryKind, at: e.Position, after: after, committed: l.machine.Committed(), data: e.Data})
	}
}

// appendPage logs a page of a full sync. A restart loads the old copy until the last page is on
// the disk. l may be nil.
func (l *dataLog) appendPage(page replication.Page) {
	if l == nil {
		return
	}
	if page.First {
		l.releaseFailedFullSyncs()
		l.beginFullSync(page.After)
	}
	l.append(logRecord{kind: pageKind, at: page.After, data: page.Data})
	if page.Last {
		l.endFullSync(page.After)
	}
}

// maxFailedFullSyncs is how many large full syncs a log holds that have no end.
const maxFailedFullSyncs = 3

// releaseFailedFullSyncs keeps those from filling the disk. They can be released only together with the old
// copy before them. A primary has just begun another, so the shard has its state.
func (l *dataLog) releaseFailedFullSyncs() {
	// The machine has the position of the new copy. The old copy still needs the entries that it repeats.
	var noneApplied replication.Position
	isLarge := l.index.growth(noneApplied) >= 2*l.allowedGrowth(noneApplied)
	if l.index.fullSyncs < maxFailedFullSyncs || !isLarge {
		return
	}
	if l.index.isReplicated {
		l.local.logger.Warn("several full syncs have failed, so the member gives up its old copy to make room")
	}
	l.resetAt(replication.Position{})
}

func (l *dataLog) endFullSync(at replication.Position) {
	l.append(logRecord{kind: endKind, at: at})
	l.fullSyncEnd = l.index.last
}

func (l *dataLog) beginFullSync(at replication.Position) {
	l.stopRewrite()
	l.append(logRecord{kind: fullSyncKind, at: at, header: l.currentHeader()})
	// The positions of the earlier records are those of another history.
	l.synced.end = replication.Position{}
	if l.running != nil {
		l.running.end = replication.Position{}
	}
}

// reset logs that the state is empty, in the shard that the member is now in. l may be nil.
func (l *dataLog) reset() {
	if l != nil {
		l.resetAt(l.machine.Applied())
	}
}

func (l *dataLog) resetAt(at replication.Position) {
	l.beginFullSync(at)
	l.append(logRecord{kind: pageKind, at: at, data: appendArrived(nil, allSlots)})
	l.endFullSync(at)
}

func (l *dataLog) currentHeader() logHeader {
	header := l.index.header
	header.cluster = l.local.node.State().Cluster
	header.shard = l.shard.shardID()
	return header
}

// unsynced returns the size of the records that wait for the disk. l may be nil.
func (l *dataLog) unsynced() int {
	if l == nil {
		return 0
	}
	return int(l.index.size - l.synced.size)
}

// awaitsFullSync reports whether a full sync has ended, but is not on the disk yet. l may be nil.
func (l *dataLog) awaitsFullSync() bool { return l != nil && l.synced.last < l.fullSyncEnd }

// flush begins the next sync if one is due. It runs at the end of each step.
func (l *dataLog) flush() {
	if l.machine == nil || l.running != nil {
		return
	}
	l.driver.Release(l.synced.base.first)
	if work, _ := l.driver.Next(l.local.at.Now); work != logdriver.Sync {
		return
	}
	removal, _ := l.driver.BeginSync() // the log works, because a failure stops the member
	batch := l.batch
	l.batch = make([][]byte, 0, len(batch))
	l.running = &logSync{last: l.index.last, size: l.index.size, base: l.index.base, end: l.machine.End()}
	var outcome logdriver.Outcome
	var err error
	sync := func() {
		if _, err = l.file.AppendAll(batch...); err == nil {
			outcome, err = logdriver.SyncAndRelease(l.file, removal)
		}
	}
	l.inBackground(sync, func() { l.onSynced(outcome, err) })
}

func (l *dataLog) onSynced(outcome logdriver.Outcome, err error) {
	if report := l.driver.EndSync(outcome, err); report.Kind == logdriver.Failed {
		l.local.fatal = fmt.Errorf("the data log has failed: %w", report.Err)
		return
	}
	l.synced, l.running = *l.running, nil
	l.machine.Persisted(l.local.at.Now, l.synced.end)
}
