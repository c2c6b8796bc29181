package cluster

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
)

// append writes a record and sees to a sync.
func (d *driver) append(effect *core.Effect) {
	if d.logFailure != nil {
		return
	}
	position, err := d.log.Append(effect.Bytes)
	if err != nil {
		d.endLog(err)
		return
	}
	if d.boot.opening == 0 {
		d.boot.opening = position
	}
	if position != effect.Position {
		panic(fmt.Sprintf("cluster: the log numbers a record %d that the node calls %d", position, effect.Position))
	}
	if !d.cluster.Config.Unchecked {
		d.recall.appended(position, effect.Bytes)
	}
	if !d.sync.syncing {
		d.beginSync()
	}
}

// beginSync begins a sync, of all that the present step appends too.
func (d *driver) beginSync() {
	d.sync.syncing = true
	d.host.After(d.syncTime(), tokenSync)
	d.host.After(0, tokenSyncBegins)
}

// syncTime draws how long a sync takes that begins now.
func (d *driver) syncTime() time.Duration {
	took := d.host.DiskLatency()
	d.cluster.syncsEnd = max(d.cluster.syncsEnd, d.cluster.World.Now()+took)
	return took
}

func (d *driver) syncBegins() {
	if d.logFailure == nil {
		d.sync.begins(d.log, d.disk, d.wakes.At(d.cluster.World.Now()))
	}
}

// synced tells the node what is durable, and sees to what was appended meanwhile.
func (d *driver) synced() {
	position, err := d.sync.ends(d.log)
	if d.logFailure != nil {
		return
	}
	if err != nil {
		d.endLog(err)
		d.tellLogFailed()
		return
	}
	d.boot.durable = position
	if d.releaseLog(d.sync.release); d.logFailure != nil {
		d.tellLogFailed()
		return
	}
	if err := d.recall.synced(d.boot.durable); err != nil {
		d.cluster.World.Fail(sim.Violation, "log records", fmt.Sprintf("%s could not start on what it has written: %v", d.host.Name(), err))
		return
	}
	d.step(&core.Persisted{Position: d.boot.durable})
	if d.logFailure == nil && !d.sync.syncing && d.log.Last() > d.boot.durable {
		d.beginSync()
	}
}

// releaseLog drops records that the node does not need any more.
func (d *driver) releaseLog(before uint64) {
	if d.sync.release = before; before > 0 && !d.sync.busy() {
		d.sync.release = 0
		d.endLog(d.log.Release(before))
	}
}

// reopenAfter is how long after a failure of the log the next attempt to open it comes.
const reopenAfter = time.Second

func (d *driver) tellLogFailed() {
	d.sync.knowsFailure = true
	d.step(&core.LogFailed{Reason: d.logFailure.Error()})
	d.host.After(reopenAfter, tokenReopen)
}

// reopenLog opens the log again that has failed, as soon as the disk lets it. If the disk has lost what it had promised to keep, it stays as it is.
func (d *driver) reopenLog() {
	d.sync.finish()
	recovered, log, err := d.openLog()
	if isDamage(err) {
		return
	}
	if err == nil {
		d.recall = recall{unlogged: d.node.State()}
		err = d.recall.recovered(recovered.Records)
	}
	if err != nil {
		d.host.After(reopenAfter, tokenReopen)
		return
	}
	_ = d.log.Close() // what was to be kept of it is in the new one
	d.log, d.logFailure, d.sync.knowsFailure = log, nil, false
	d.boot.durable = recovered.Position
	d.step(&core.LogReopened{Position: recovered.Position})
}

// openLog opens the log on the host's disk.
func (d *driver) openLog() (core.Recovered, *storage.Log, error) {
	salt := d.host.Moments("log").At(d.cluster.World.Now()).Uint64()
	d.disk = &slowDisk{Directory: d.host.Disk()}
	return recoverLog(d.disk, d.cluster.configOf(d.host).LogSegment, salt)
}
