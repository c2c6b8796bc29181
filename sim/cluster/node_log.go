package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/logdriver"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
)

// appendNodeLog writes a record to the node log, and reports whether the log has accepted it.
func (d *driver) appendNodeLog(effect *core.Effect) bool {
	if !d.nodeLog.append(effect) {
		return false
	}
	if d.boot.position == 0 {
		d.boot.position = effect.Position
	}
	if !d.cluster.Config.Unchecked {
		d.durable.appended(effect.Position, effect.Bytes)
	}
	return true
}

// onNodeLogReport tells the node that its node log is synced or reopened.
func (d *driver) onNodeLogReport(r logdriver.Report) {
	switch r.Kind {
	case logdriver.Synced:
		d.boot.durable = r.Position
		if err := d.durable.synced(r.Position); err != nil {
			detail := fmt.Sprintf("%s wrote records that it could not recover from: %v", d.host.Name(), err)
			d.cluster.World.Fail(sim.Violation, "log records", detail)
			return
		}
		d.step(&core.Persisted{Position: r.Position})
	case logdriver.Reopened:
		d.boot.durable = r.Position
		d.step(&core.LogReopened{Position: r.Position})
	}
}

// reopenNodeLog tries to reopen the failed node log, and returns its last position. Unlike
// logdriver.Reopen it reads the whole log, because the checks need the records that survived.
func (d *driver) reopenNodeLog() (last uint64, err error) {
	recovered, log, err := d.openLog()
	if err != nil {
		return 0, err
	}
	d.durable = durableState{unlogged: d.node.State()}
	if err := d.durable.recovered(recovered.Records); err != nil {
		return 0, err
	}
	_ = d.nodeLog.log.Close() // the new log has everything that survived
	d.nodeLog.log = log
	return recovered.Position, nil
}

// openLog opens the node log on the host's disk.
func (d *driver) openLog() (core.Recovered, *storage.Log, error) {
	salt := d.host.Moments("log").At(d.cluster.World.Now()).Uint64()
	d.nodeLog.disk = &slowDisk{Directory: d.host.Disk()}
	return recoverLog(d.nodeLog.disk, d.cluster.configOf(d.host).LogSegment, salt)
}
