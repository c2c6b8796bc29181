package cluster

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
)

// append writes a record to the node log and schedules a sync.
func (d *driver) append(effect *core.Effect) {
	if d.logFailure != nil {
		return
	}
	position, err := d.log.Append(effect.Bytes)
	if err != nil {
		d.failLog(err)
		return
	}
	if d.boot.position == 0 {
		d.boot.position = position
	}
	if position != effect.Position {
		panic(fmt.Sprintf("cluster: the node log put a record at position %d, but the node expected %d", position, effect.Position))
	}
	if !d.cluster.Config.Unchecked {
		d.durable.appended(position, effect.Bytes)
	}
	if !d.sync.syncing {
		d.beginSync()
	}
}

// beginSync schedules a sync that also covers the remaining records of the current step.
func (d *driver) beginSync() {
	d.sync.syncing = true
	d.host.After(d.syncTime(), tokenSync)
	d.host.After(0, tokenSyncBegins)
}

// syncTime draws the duration of a sync that begins now.
func (d *driver) syncTime() time.Duration {
	took := d.host.DiskLatency()
	end := d.cluster.World.Now() + took
	d.cluster.syncsEnd = max(d.cluster.syncsEnd, end)
	if end > d.lastSync.end {
		d.lastSync = runningSync{end, d.host.MeanDiskLatency()}
	}
	return took
}

// runningSync is when a sync ends, and the disk's mean latency when it began.
type runningSync struct{ end, mean time.Duration }

// syncOutlastsFault reports whether a sync is still running that began while the disk was slower.
func (d *driver) syncOutlastsFault() bool {
	return d.cluster.World.Now() < d.lastSync.end && d.lastSync.mean > d.host.MeanDiskLatency()
}

func (d *driver) syncBegins() {
	if d.logFailure == nil {
		d.sync.begin(d.log, d.disk, d.wakes.At(d.cluster.World.Now()))
	}
}

// synced tells the node which records are durable, and starts a sync for later ones.
func (d *driver) synced() {
	position, err := d.sync.end(d.log)
	if d.logFailure != nil {
		return
	}
	if err != nil {
		d.failLog(err)
		d.reportLogFailure()
		return
	}
	d.boot.durable = position
	if d.releaseLog(d.sync.release); d.logFailure != nil {
		d.reportLogFailure()
		return
	}
	if err := d.durable.synced(d.boot.durable); err != nil {
		d.cluster.World.Fail(sim.Violation, "log records", fmt.Sprintf("%s wrote records that it could not recover from: %v", d.host.Name(), err))
		return
	}
	d.step(&core.Persisted{Position: d.boot.durable})
	if d.logFailure == nil && !d.sync.syncing && d.log.Last() > d.boot.durable {
		d.beginSync()
	}
}

// releaseLog drops the records before a position, or defers that until the running sync ends.
func (d *driver) releaseLog(before uint64) {
	if d.sync.release = before; before > 0 && !d.sync.busy() {
		d.sync.release = 0
		d.failLog(d.log.Release(before))
	}
}

// reopenAfter is the delay between a log's failure and the next attempt to open it.
const reopenAfter = time.Second

func (d *driver) reportLogFailure() {
	d.sync.failureReported = true
	d.step(&core.LogFailed{Reason: d.logFailure.Error(), Unanswered: d.data.takeUnanswered()})
	d.host.After(reopenAfter, tokenReopen)
}

// reopenLog reopens a failed node log, and retries until the disk works. If the disk has lost
// synced data, the log stays failed.
func (d *driver) reopenLog() {
	d.sync.finish()
	recovered, log, err := d.openLog()
	if isDamage(err) {
		return
	}
	if err == nil {
		d.durable = durableState{unlogged: d.node.State()}
		err = d.durable.recovered(recovered.Records)
	}
	if err != nil {
		d.host.After(reopenAfter, tokenReopen)
		return
	}
	_ = d.log.Close() // the new log has everything that survived
	d.log, d.logFailure, d.sync.failureReported = log, nil, false
	d.boot.durable = recovered.Position
	d.step(&core.LogReopened{Position: recovered.Position})
}

// openLog opens the node log on the host's disk.
func (d *driver) openLog() (core.Recovered, *storage.Log, error) {
	salt := d.host.Moments("log").At(d.cluster.World.Now()).Uint64()
	d.disk = &slowDisk{Directory: d.host.Disk()}
	return recoverLog(d.disk, d.cluster.configOf(d.host).LogSegment, salt)
}
