package node

import (
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/logdriver"
	"github.com/ember-cluster/ember/storage"
)

// appendNodeLog writes a record to the node log, and reports whether the log has accepted it.
func (d *driver) appendNodeLog(effect *core.Effect) bool {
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
	recovered, log, err := d.openLog()
	if err != nil {
		return 0, err
	}
	memory, err := memoryOf(recovered.Records)
	if err != nil {
		return 0, err
	}
	_ = d.nodeLog.log.Close() // the new log has everything that survived
	d.nodeLog.log = log
	d.facts.NodeLogRepaired.Emit(memory)
	return recovered.Position, nil
}

// memoryOf returns what the records of a node log hold.
func memoryOf(records [][]byte) (memory core.Memory, err error) {
	for _, record := range records {
		if err := memory.Add(record); err != nil {
			return memory, err
		}
	}
	return memory, nil
}

// openLog opens the node log on the host's disk.
func (d *driver) openLog() (core.Recovered, *storage.Log, error) {
	salt := d.host.Moments("log").At(d.env.Now()).Uint64()
	d.nodeLog.disk = &slowDisk{Directory: d.host.Disk()}
	return recoverLog(d.nodeLog.disk, d.storage.Segment, salt)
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
