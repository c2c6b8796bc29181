package monitor

import (
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: under appendfsync everysec, a power loss takes at most spec.MaxUnsyncedAge of a node's
// writes, however its disk or its process was held up. A node whose oldest unsynced record has that
// age executes no write as a primary, and acknowledges no further entry as a replica. Packages
// replies and replication check that.

// timedRecord is a record of the data log, and the node's time when it was appended.
type timedRecord struct {
	position uint64
	at       time.Duration
}

// watchUnsynced records the age of what the node appends under appendfsync everysec. The bound does
// not cover a log that has failed, or the records of another policy.
func (m *Monitor) watchUnsynced() {
	m.DataLogWritten.Subscribe(func(record *core.Effect) {
		if m.SyncsEverySecond() {
			m.unsynced = append(m.unsynced, timedRecord{record.Position, m.Clock})
		}
	})
	m.SettingsChange.Subscribe(func(changed *settings.Settings) {
		if !changed.AppendOnly || changed.AppendFsync != settings.FsyncEverySecond {
			m.unsynced = nil
		}
	})
}

// forgetSynced is called before each step, once Disk has the step's event.
func (m *Monitor) forgetSynced() {
	if len(m.unsynced) > 0 && !m.SyncsEverySecond() {
		m.unsynced = nil
	}
	for len(m.unsynced) > 0 && m.unsynced[0].position <= m.Disk.Log.Synced.Record {
		m.unsynced = m.unsynced[1:]
	}
}

// SyncsEverySecond reports whether the node has a working data log under appendfsync everysec.
func (m *Monitor) SyncsEverySecond() bool {
	return m.Driver.Fsync() == settings.FsyncEverySecond && m.LogOpen() && !m.Disk.Failed
}

// SyncOverdue reports whether the oldest unsynced record has reached spec.MaxUnsyncedAge.
func (m *Monitor) SyncOverdue() bool {
	return len(m.unsynced) > 0 && m.Clock-m.unsynced[0].at >= spec.MaxUnsyncedAge
}
