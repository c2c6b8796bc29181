package node

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/logdriver"
)

// KeepsData reports whether a node with this policy writes a data log.
func KeepsData(policy string) bool { return policy != "" && policy != facts.FsyncOff }

// DefaultUnpersisted is the default of core.Limits.Unpersisted.
const DefaultUnpersisted = 256 << 20

// dataLog is a node's data log, on the same disk as its node log. Appended records are written at
// once, so only a power loss can lose them.
type dataLog struct {
	// syncer has no log if the node has never kept one during this boot.
	syncer
	// policy is the node's current value of Storage.Fsync.
	policy string
	// powerLosses is the host's count of power losses when the log was opened.
	powerLosses int
	// rejected is set if the failed log has rejected a record.
	rejected bool
	// beginning is set from when the log is turned on until beginData has done so.
	beginning bool
	// asked is the last record that the node appended, and persisted the last one reported to it as
	// persisted.
	asked, persisted uint64
	// unloaded has the recovered records that the node has not received yet.
	unloaded [][]byte
	// ahead has read all recovered records, or is nil if this boot replays them as they are.
	ahead *datalog.Lookahead
	// first is the position of unloaded[0].
	first uint64
	// read and size count the loaded and the recovered bytes.
	read, size int64
	// loading is set until the node has received all recovered records.
	loading bool
}

// openData opens and reads the data log, if the node keeps one.
func (d *driver) openData() error {
	l := &d.data
	*l = dataLog{policy: d.storage.Fsync, first: 1, powerLosses: d.host.PowerLosses()}
	l.syncer = d.newSyncer(core.DataLog, logdriver.Policies[l.policy], d.host.Moments("data"))
	if l.policy == "" {
		return nil
	}
	l.loading = true
	l.machine.Limits.ReportInterval = d.drawReportInterval()
	d.limitUnsynced()
	if !KeepsData(l.policy) {
		return nil // the node ignores a log from an earlier boot
	}
	err := d.openDataFiles(func(position uint64, record []byte) {
		if len(l.unloaded) == 0 {
			l.first = position
		}
		l.unloaded = append(l.unloaded, record)
		l.size += int64(len(record))
	})
	if err != nil {
		return fmt.Errorf("data: %w", err)
	}
	// The server looks ahead only in a large log.
	if d.host.Moments("lookahead").At(d.env.Now()).Chance(500_000) {
		l.ahead = new(datalog.Lookahead)
		for i, record := range l.unloaded {
			l.ahead.Read(l.first+uint64(i), record)
		}
	}
	return nil
}

// annotate tells the node which full syncs in an event's records will finish. It is called after
// the checks have seen the records as they are on disk.
func (l *dataLog) annotate(event core.Event) {
	e, loads := event.(*core.DataRecords)
	if !loads || l.ahead == nil {
		return
	}
	for i, record := range e.Records {
		if datalog.BeginsFullSync(record) {
			e.Records[i] = l.ahead.Annotate(e.First+uint64(i), record)
		}
	}
}

// drawReportInterval draws this boot's logdriver.Limits.ReportInterval, which is the server's or
// none. Without one, a report arrives before any other event can.
func (d *driver) drawReportInterval() time.Duration {
	if d.host.Moments("report interval").At(d.env.Now()).Chance(500_000) {
		return 0
	}
	return logdriver.ReportInterval
}

// limitUnsynced sets logdriver.Limits.MaxUnsynced. Before the heal there is no limit, so that the
// node takes its disk for slow and throttles its peers. Afterwards the limit is scaled like the
// node's own. On a small disk it is one segment, as in the server.
func (d *driver) limitUnsynced() {
	limits := &d.data.machine.Limits
	limit := int64(math.MaxInt64)
	if !d.env.InChaos() {
		limit = int64(d.env.Facts.Scale.Of(DefaultUnpersisted) / 8)
	}
	if d.hasSmallDisk() {
		limit = limits.SegmentSize
	}
	if limit != limits.MaxUnsynced {
		limits.MaxUnsynced = limit
		d.data.schedule()
	}
}

// openDataFiles opens the data log on the host's disk, and calls found for each record.
func (d *driver) openDataFiles(found func(position uint64, record []byte)) error {
	l, salt := &d.data, d.host.Moments("data salt").At(d.env.Now()).Uint64()
	l.disk = &slowDisk{Directory: d.host.Disk()}
	log, err := openDataLog(l.disk, d.storage.Segment, salt, found)
	if err == nil {
		l.opened(log)
		l.asked = log.Last()
		l.persisted = log.Last()
	}
	return err
}

// configureData handles a change of appendonly or appendfsync, just before the node applies it.
func (d *driver) configureData(changed *settings.Settings) error {
	l := &d.data
	if changed.AppendOnly && d.storage.SavesDumps {
		return errors.New("a simulated node that saves dumps cannot keep a data log")
	}
	had := KeepsData(l.policy)
	switch {
	case l.policy == "":
		return nil
	case changed.AppendOnly:
		l.policy = changed.AppendFsync
	default:
		l.policy = facts.FsyncOff
	}
	if !had && KeepsData(l.policy) && !l.loading {
		l.beginning = true
		d.host.After(0, tokenDataBegin)
	}
	l.machine.SetPolicy(logdriver.Policies[changed.AppendFsync])
	l.schedule()
	return nil
}

// beginData resumes the data log after it was off. Its contents are outdated, so the node rewrites
// it.
func (d *driver) beginData() {
	l := &d.data
	if !l.beginning {
		return // this is the retry of an earlier attempt
	}
	// after a failure, the syncer tells the node
	if !KeepsData(l.policy) || l.failure != nil {
		l.beginning = false
		return
	}
	// it was off from the start
	if l.log == nil && d.openDataFiles(func(uint64, []byte) {}) != nil {
		d.host.After(ReopenAfter, tokenDataBegin)
		return
	}
	d.reportReopened(l.log.Last())
}

// reportReopened tells the node that its data log is usable and ends at last. The node appends the
// later records again if it still has them. Otherwise it leaves a gap and reuses their positions.
func (d *driver) reportReopened(last uint64) {
	l, log := &d.data, d.node.DataLog()
	l.beginning = false
	l.rejected = false
	if KeepsData(l.policy) && (!log.IsOpen() || last < log.LastPersisted()) {
		l.asked = last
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
	l, draw := &d.data, d.data.draws.At(d.env.Now())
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
		event.Last = max(l.persisted, d.dump.last)
		l.loading = false
	}
	l.unloaded = l.unloaded[count:]
	l.first += uint64(count)
	d.step(event)
	if !event.End {
		d.host.After(draw.Exponential(loadPause), tokenLoad)
	}
}

// loadPause is the mean time between two batches of loaded records.
const loadPause = 5 * time.Millisecond

// appendData writes a record to the data log, and reports whether the log has accepted it.
func (d *driver) appendData(effect *core.Effect) bool {
	l := &d.data
	l.asked = max(l.asked, effect.Position)
	if l.loading || l.log == nil {
		return false
	}
	d.limitUnsynced()
	l.rejected = !l.append(effect)
	if !l.rejected {
		d.facts.DataLogWritten.Emit(effect)
	}
	return !l.rejected
}

// onDataLogReport tells the node that its data log is written, synced or reopened.
func (d *driver) onDataLogReport(r logdriver.Report) {
	switch r.Kind {
	case logdriver.Written, logdriver.Synced:
		d.data.persisted = max(d.data.persisted, r.Position)
		d.step(&core.Persisted{Log: core.DataLog, Position: r.Position, Written: r.Kind == logdriver.Written})
	case logdriver.Reopened:
		d.data.persisted = r.Position
		d.facts.DataLogRepaired.Emit(r.Position)
		d.reportReopened(r.Position) // in place of beginData, if the log has just been turned on
	}
}

// logRead is an unanswered request of core.Options.ReadLog.
type logRead struct {
	request, first uint64
	bytes          int
}

// readLog implements core.Options.ReadLog. A read takes as long as a sync, so that the log may be
// released, fail or be turned off meanwhile.
func (d *driver) readLog(request, first uint64, bytes int) {
	d.reads = append(d.reads, logRead{request, first, bytes})
	d.host.After(d.host.DiskLatency(), tokenRead)
}

// endRead answers the oldest request.
func (d *driver) endRead() {
	read := d.reads[0]
	d.reads = d.reads[1:]
	records, err := d.data.log.Read(read.first, read.bytes)
	event := &core.DataRead{Request: read.request, Records: records}
	if err != nil && !errors.Is(err, storage.ErrNoRecord) {
		event.Reason = err.Error()
	}
	d.step(event)
}
