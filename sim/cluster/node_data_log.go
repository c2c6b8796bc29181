package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
)

// Values of Config.AppendFsync. FsyncOff means appendonly no: the node could keep a data log, but
// does not. With an empty value nodes have no data log at all, and faults must not stop nodes that
// own slots (Config.Tolerates).
const (
	FsyncAlways      = settings.FsyncAlways
	FsyncEverySecond = settings.FsyncEverySecond
	FsyncNever       = settings.FsyncNever
	FsyncOff         = "off"
)

var fsyncPolicies = []string{"", FsyncAlways, FsyncEverySecond, FsyncNever, FsyncOff}

// keepsData reports whether a node with this policy writes a data log.
func keepsData(policy string) bool { return policy != "" && policy != FsyncOff }

// dataLog is a node's data log, on the same disk as its node log. Appended records are written at
// once, so only a power loss can lose them.
type dataLog struct {
	// dropsReplies is set for the rest of a step once the log has rejected a record that its
	// replies acknowledge. unanswered has their clients until the failure is reported.
	dropsReplies bool
	unanswered   []core.ClientID
	log          *storage.Log // nil if there is no data log
	logSync
	disk   *slowDisk
	policy string
	// powerLosses is the host's count of power losses when the log was opened.
	powerLosses int
	draws       *random.Moments
	// failure is the log's first error, until the log is reopened.
	failure error
	// rejected is set if that error came from an append, and not from a sync.
	rejected bool
	// beginning is set from when the log is turned on until beginData has done so.
	beginning bool
	// due is set while a sync or a report of written records is scheduled. wanted is set if the
	// node has requested a sync regardless of the policy.
	due, wanted bool
	// asked is the last record that the node appended, and persisted the last one reported to it as
	// persisted.
	asked, persisted uint64
	// unsynced counts the bytes appended since the last sync began.
	unsynced int64
	// unloaded has the recovered records that the node has not received yet.
	unloaded [][]byte
	// first is the position of unloaded[0].
	first uint64
	// read and size count the loaded and the recovered bytes.
	read, size int64
	// loading is set until the node has received all recovered records.
	loading  bool
	borrowed []borrowedRecord
}

// borrowedRecord is a record whose buffer the node must not change until it is persisted.
type borrowedRecord struct {
	position uint64
	bytes    []byte
	sum      uint32
}

func (r *borrowedRecord) changed() bool { return crc32.ChecksumIEEE(r.bytes) != r.sum }

// dataTimer handles a timer of the data log.
func (d *driver) dataTimer(token uint64) {
	switch token {
	case tokenLoad:
		d.load()
	case tokenDataDue:
		if d.data.due && !d.data.syncing { // otherwise the node has requested an earlier sync
			d.beginDataSync()
		}
	case tokenDataWritten:
		d.dataWritten()
	case tokenDataSyncBegins:
		d.dataSyncBegins()
	case tokenDataSync:
		d.dataSynced()
	case tokenDataReopen:
		d.reopenData()
	case tokenDataBegin:
		d.beginData()
	default:
		panic(fmt.Sprintf("cluster: unknown timer %d", token))
	}
}

// openData opens and reads the data log, if the node keeps one.
func (d *driver) openData() error {
	l := &d.data
	*l = dataLog{policy: d.cluster.configOf(d.host).AppendFsync, first: 1, powerLosses: d.host.PowerLosses()}
	if l.policy == "" {
		return nil
	}
	l.draws, l.loading = d.host.Moments("data"), true
	if !keepsData(l.policy) {
		d.cluster.recordSynced(d, 0) // the node ignores a log from an earlier boot
		return nil
	}
	err := d.openDataFiles(func(position uint64, record []byte) {
		if len(l.unloaded) == 0 {
			l.first = position
		}
		l.unloaded, l.size = append(l.unloaded, record), l.size+int64(len(record))
	})
	if err != nil {
		return fmt.Errorf("data: %w", err)
	}
	d.cluster.recordKilled(d)
	return nil
}

// openDataFiles opens the data log on the host's disk, and calls found for each record.
func (d *driver) openDataFiles(found func(position uint64, record []byte)) error {
	l, salt := &d.data, d.host.Moments("data salt").At(d.cluster.World.Now()).Uint64()
	l.disk = &slowDisk{Directory: d.host.Disk()}
	log, err := openDataLog(l.disk, d.cluster.configOf(d.host).LogSegment, salt, found)
	if err == nil {
		l.log, l.asked, l.persisted = log, log.Last(), log.Last()
	}
	return err
}

// configureData handles a change of appendonly or appendfsync, just before the node applies it.
func (d *driver) configureData(changed *settings.Settings) error {
	l := &d.data
	if changed.AppendOnly && d.savesDumps() {
		return errors.New("a simulated node that saves dumps cannot keep a data log")
	}
	had := keepsData(l.policy)
	// The earlier commands of this step were answered without an fsync.
	if had && l.policy != FsyncAlways && !l.loading {
		d.ledger.commitOffset(len(d.ledger.bytes))
		d.losses.relied = max(d.losses.relied, d.node.DataLog().Last())
	}
	switch {
	case l.policy == "":
		return nil
	case changed.AppendOnly:
		l.policy = changed.AppendFsync
	default:
		l.policy = FsyncOff
	}
	if had && !keepsData(l.policy) {
		d.ledger.off(len(d.ledger.bytes))
	}
	switch {
	case l.loading || !keepsData(l.policy):
	case !had:
		l.beginning = true
		d.host.After(0, tokenDataBegin)
	case l.log != nil && l.failure == nil: // sync pending records at once
		l.due = true
		d.beginDataSync()
	}
	return nil
}

// beginData resumes the data log after it was off. Its contents are outdated, so the node rewrites
// it.
func (d *driver) beginData() {
	l := &d.data
	if !l.beginning {
		return // this is the retry of an earlier attempt
	}
	// after a failure, reopenData tells the node
	if !keepsData(l.policy) || l.failure != nil {
		l.beginning = false
		return
	}
	// it was off from the start
	if l.log == nil && d.openDataFiles(func(uint64, []byte) {}) != nil {
		d.host.After(reopenAfter, tokenDataBegin)
		return
	}
	d.reportReopened(l.log.Last())
}

// reportReopened tells the node that its data log is usable and ends at last. The node appends the
// later records again if it still has them. Otherwise it leaves a gap and reuses their positions.
func (d *driver) reportReopened(last uint64) {
	l, log := &d.data, d.node.DataLog()
	l.beginning, l.rejected = false, false
	if keepsData(l.policy) && (!log.IsOpen() || last < log.LastPersisted()) {
		l.asked = last
		d.ledger.beginGap(last)
	}
	d.step(&core.LogReopened{Log: core.DataLog, Position: last})
}

// openDataLog opens a data log and calls found for each record.
func openDataLog(disk storage.Directory, segment int64, salt uint64, found func(position uint64, record []byte)) (*storage.Log, error) {
	return storage.OpenLog(disk, storage.LogOptions{
		Name: "data", Unguarded: true, Salt: salt, SegmentSize: segment,
		Recover: func(position uint64, record []byte) error {
			found(position, append([]byte(nil), record...))
			return nil
		},
	})
}

// load passes a random number of the recovered records to the node.
func (d *driver) load() {
	l, draw := &d.data, d.data.draws.At(d.cluster.World.Now())
	count := len(l.unloaded)
	if count > 1 && draw.Chance(800_000) {
		count = 1 + draw.IntN(count)
	}
	event := &core.DataRecords{Records: l.unloaded[:count], First: l.first, Size: l.size, End: count == len(l.unloaded)}
	for _, record := range event.Records {
		l.read += int64(len(record))
	}
	event.Read = l.read
	if event.End {
		event.Last, l.loading = max(l.persisted, d.dump.last), false
	}
	l.unloaded, l.first = l.unloaded[count:], l.first+uint64(count)
	d.step(event)
	if !event.End {
		d.host.After(draw.Exponential(loadPause), tokenLoad)
	}
}

// loadPause is the mean time between two batches of loaded records.
const loadPause = 5 * time.Millisecond

// appendData writes a record to the data log, and schedules a sync according to the policy.
func (d *driver) appendData(effect *core.Effect) {
	l := &d.data
	l.asked = max(l.asked, effect.Position)
	if l.loading || l.log == nil {
		d.cluster.World.Fail(sim.Violation, "data log", fmt.Sprintf("%s appended record %d before its data log was ready", d.host.Name(), effect.Position))
		return
	}
	if l.rejected = l.failure != nil; l.rejected {
		return
	}
	// A write that fails may still leave the whole record on the disk.
	d.ledger.wrote(effect.Position, shard.Ends(effect.Bytes))
	position, err := l.log.Append(effect.Bytes)
	if err != nil {
		l.failure, l.rejected = err, true
		return
	}
	if position != effect.Position {
		panic(fmt.Sprintf("cluster: the data log put a record at position %d, but the node expected %d", position, effect.Position))
	}
	l.unsynced += int64(len(effect.Bytes))
	if !d.cluster.Config.Unchecked {
		l.borrowed = append(l.borrowed, borrowedRecord{position, effect.Bytes, crc32.ChecksumIEEE(effect.Bytes)})
	}
	if !l.due {
		d.scheduleDataSync()
	} else if d.syncsEarly() {
		d.beginDataSync()
	}
}

// syncsEarly reports whether so much is unsynced that appendfsync everysec does not wait for the
// second to end. The server does the same, because the node would otherwise take a healthy disk for
// slow and throttle its peers. Before the heal the driver does wait, to exercise that backpressure.
func (d *driver) syncsEarly() bool {
	config := &d.cluster.Config
	return d.data.policy == FsyncEverySecond && d.cluster.World.Now() >= config.Chaos &&
		d.data.unsynced >= int64(points.Scale(config.Scale).Of(defaultUnpersisted)/8)
}

// releaseData drops the records before a position, once the records that replace them are durable.
func (d *driver) releaseData(before uint64) {
	l := &d.data
	if l.release = before; before == 0 || l.failure != nil || l.busy() {
		return
	}
	l.release = 0
	d.ledger.closeGaps(l.asked)
	if l.policy == FsyncNever {
		var durable uint64
		if durable, l.failure = l.log.Sync(); l.failure != nil {
			return
		}
		d.cluster.recordSynced(d, durable)
	}
	l.failure = l.log.Release(before)
}

// scheduleDataSync schedules what the policy requires for the appended records.
func (d *driver) scheduleDataSync() {
	l := &d.data
	l.due = true
	l.wanted = l.wanted || d.stopping
	switch {
	case l.policy == settings.FsyncEverySecond && !l.wanted && !d.syncsEarly():
		d.host.After(time.Second, tokenDataDue)
	case l.policy == settings.FsyncNever && !l.wanted && l.unsynced < cmp.Or(d.cluster.configOf(d.host).LogSegment, storage.DefaultSegmentSize):
		d.host.After(0, tokenDataWritten)
	default:
		d.beginDataSync()
	}
}

// syncData handles the node's request for a sync, which follows any sync in progress.
func (d *driver) syncData() {
	switch l := &d.data; {
	case !l.due:
		l.wanted = true
		d.scheduleDataSync()
	case l.policy == settings.FsyncEverySecond && !l.syncing:
		d.beginDataSync()
	default:
		l.wanted = true
	}
}

func (d *driver) beginDataSync() {
	if d.data.syncing {
		return // dataSynced schedules another sync for later records
	}
	d.data.syncing, d.data.wanted = true, false
	d.host.After(0, tokenDataSyncBegins)
	d.host.After(d.syncTime(), tokenDataSync)
}

func (d *driver) dataSyncBegins() {
	if l := &d.data; l.failure == nil {
		l.unsynced = 0
		l.begin(l.log, l.disk, l.draws.At(d.cluster.World.Now()))
	}
}

// dataWritten tells the node that all records are written, which suffices for appendfsync no.
func (d *driver) dataWritten() {
	switch d.data.due = false; {
	case d.data.failure != nil:
	case d.data.policy == FsyncAlways: // the policy has changed since the report was scheduled
		d.scheduleDataSync()
	default:
		d.persistedData(d.data.log.Last(), true)
	}
}

// dataSynced tells the node which records are durable, and schedules a sync for later ones.
func (d *driver) dataSynced() {
	l := &d.data
	l.due = false
	position, err := l.end(l.log)
	if l.failure != nil {
		return
	}
	if err != nil {
		d.failData(err)
		return
	}
	d.cluster.recordSynced(d, position)
	if d.releaseData(l.release); l.failure != nil {
		d.reportDataFailure()
		return
	}
	d.persistedData(position, false)
}

// persistedData tells the node that its records up to position are synced or, if written is set,
// only written.
func (d *driver) persistedData(position uint64, written bool) {
	l := &d.data
	for len(l.borrowed) > 0 && l.borrowed[0].position <= position {
		if l.borrowed[0].changed() {
			d.cluster.World.Fail(sim.Violation, "lent record", fmt.Sprintf("%s modified the buffer of data log record %d before it was persisted", d.host.Name(), l.borrowed[0].position))
			return
		}
		l.borrowed = l.borrowed[1:]
	}
	l.persisted = max(l.persisted, position)
	if l.policy == settings.FsyncAlways {
		d.ledger.commit(position)
	}
	d.step(&core.Persisted{Log: core.DataLog, Position: position, Written: written})
	if l.failure == nil && !l.due && (l.wanted || l.log.Last() > position) {
		d.scheduleDataSync()
	}
}

// failData tells the node that its data log has failed, and schedules a reopen, because a file must
// not be synced again after a failed sync.
func (d *driver) failData(err error) {
	d.data.failure = err
	d.reportDataFailure()
}

func (d *driver) reportDataFailure() {
	d.data.failureReported = true
	d.step(&core.LogFailed{Log: core.DataLog, Reason: d.data.failure.Error(), Unanswered: d.data.takeUnanswered()})
	d.host.After(reopenAfter, tokenDataReopen)
}

func (l *dataLog) takeUnanswered() *[]core.ClientID {
	clients := l.unanswered
	l.unanswered = nil
	return &clients
}

// reopenData reopens a failed data log, and retries until the disk works. If the disk has lost
// synced data, the log stays failed.
func (d *driver) reopenData() {
	l := &d.data
	l.finish()
	err := l.log.Reopen(0)
	if isDamage(err) {
		return
	}
	// If only a Release had failed, Reopen has synced nothing.
	if err == nil && l.log.Durable() < l.log.Last() {
		_, err = l.log.Sync()
	}
	if err != nil {
		d.host.After(reopenAfter, tokenDataReopen)
		return
	}
	l.failure, l.failureReported, l.syncing, l.release, l.due, l.wanted = nil, false, false, 0, false, false
	l.borrowed, l.unsynced, l.persisted = nil, 0, l.log.Last()
	if err := d.cluster.checkSynced(d, l.persisted); err != nil {
		d.cluster.World.Fail(sim.Violation, "durable data", err.Error())
		return
	}
	d.cluster.recordSynced(d, l.persisted)
	d.ledger.commit(l.persisted)
	d.reportReopened(l.persisted) // in place of beginData, if the log has just been turned on
}
