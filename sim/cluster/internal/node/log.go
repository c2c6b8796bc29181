package node

import (
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/logdriver"
)

// append executes an Append effect, and reports whether the log has accepted the record.
func (d *driver) append(effect *core.Effect) bool {
	if effect.Log == core.DataLog {
		return d.appendData(effect)
	}
	if !d.nodeLog.append(effect) {
		return false
	}
	d.facts.NodeLogWritten.Emit(effect)
	return true
}

// onNodeLogReport tells the node that its node log is synced or reopened.
func (d *driver) onNodeLogReport(r logdriver.Report) {
	switch r.Kind {
	case logdriver.Synced:
		d.facts.NodeLogSynced.Emit(r.Position)
		d.step(&core.Persisted{Position: r.Position})
	case logdriver.Reopened:
		d.step(&core.LogReopened{Position: r.Position})
	}
}

// reopenNodeLog tries to reopen the failed node log, and returns its last position. Unlike
// logdriver.Reopen it reads the whole log, because the checks need the records that survived.
func (d *driver) reopenNodeLog() (last uint64, err error) {
	recovered, memory, log, err := d.openLog()
	if err != nil {
		return 0, err
	}
	_ = d.nodeLog.log.Close() // the new log has everything that survived
	d.nodeLog.log = log
	d.facts.NodeLogRepaired.Emit(memory)
	return recovered.Position, nil
}

// openLog opens the node log on the host's disk, and also returns what its records hold.
func (d *driver) openLog() (recovered core.Recovered, memory core.Memory, log *storage.Log, err error) {
	memory.Pool = &d.group.configurations
	salt := d.host.Moments("log").At(d.env.Now()).Uint64()
	d.nodeLog.disk = &slowDisk{Directory: d.host.Disk()}
	recovered, log, err = recoverLog(d.nodeLog.disk, d.storage.Segment, salt)
	for i := 0; i < len(recovered.Records) && err == nil; i++ {
		err = memory.Add(recovered.Records[i])
	}
	return recovered, memory, log, err
}

// AppendToLog appends records to the node log of a node that is down.
func (g *Group) AppendToLog(index int, records [][]byte) error {
	host := g.env.Hosts[index]
	_, log, err := recoverLog(host.Disk(), g.settings.LogSegment, 0)
	if err != nil {
		return err
	}
	for _, record := range records {
		if _, err := log.Append(record); err != nil {
			return fmt.Errorf("formatting the disk of %s: %w", host.Name(), err)
		}
	}
	if _, err := log.Sync(); err != nil {
		return fmt.Errorf("formatting the disk of %s: %w", host.Name(), err)
	}
	return log.Close()
}
