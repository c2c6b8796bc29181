package monitor

import (
	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/sim/cluster/internal/mirror"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// DiskAccount is the monitor's account of the data log.
type DiskAccount struct {
	// Log is nil if the node has no data log.
	Log *mirror.Log
	// Failed is set from a failure of the log until it is reopened.
	Failed bool
	// Accepted counts the mutations whose records the log has accepted, and AcceptedView is what it
	// holds without the rejected ones.
	Accepted     uint64
	AcceptedView mirror.View
	// lastMutations is the last record in which the node has appended mutations.
	lastMutations uint64
	// mutationsView is what the log holds up to that record.
	mutationsView mirror.View
	// Abandoned is set from the moment a replica moves to another shard until a full sync erases
	// its data. The log need not match those data.
	Abandoned bool
	// LoadedGaps counts the gaps in the loaded records.
	LoadedGaps int
	// Opened is the record after which the log was last opened, and Reopenings counts how often
	// that has happened since loading.
	Opened     uint64
	Reopenings int
}

// StoredEntry is an entry that a node acknowledges to its primary, or commits as the primary of
// other in-sync members. Verb says which.
type StoredEntry struct {
	Verb  string
	Entry replication.Position
}

// LoadedData compares the data that a node has loaded with those of its earlier boots.
type LoadedData struct {
	Damage spec.Damage
	// Shorter is set if the data lack a write that a client may have seen.
	Shorter bool
}

// LogOpen reports whether the node logs its mutations.
func (m *Monitor) LogOpen() bool { return m.Disk.Log != nil && m.DataLog().IsOpen() }

// LogWorks reports whether the log is open and has not failed, even without the node's knowledge.
func (m *Monitor) LogWorks() bool {
	return m.LogOpen() && !m.Disk.Failed && !m.Driver.LogFailed(core.DataLog)
}

// LogIsWritten reports whether the log works and has all records that the node has begun.
func (m *Monitor) LogIsWritten() bool {
	return m.LogWorks() && m.DataLog().Last() == m.Disk.Log.Written.Record
}

// LogHasData reports whether Disk.Log.Data must equal the node's data after a step. A primary holds
// the records of a suspended script back.
func (m *Monitor) LogHasData() bool {
	if !m.LogIsWritten() || m.Disk.Abandoned || (m.ScriptSuspended() && !m.IsReplica()) {
		return false
	}
	return !m.Disk.Log.Written.Gap || m.Disk.Log.InFullSync()
}

// SyncsAlways reports whether the node must sync a write before it acknowledges it.
func (m *Monitor) SyncsAlways() bool { return m.LogOpen() && m.Driver.Fsync() == settings.FsyncAlways }

// recordAccepted updates, before each step, how much the data log has accepted. If no append has
// failed, that is every record so far. An append that fails after the last record with mutations,
// such as the start of a rewrite, does not affect those mutations.
func (m *Monitor) recordAccepted() {
	a := &m.Disk
	switch {
	case a.Log == nil || a.Failed:
	case !m.Driver.DataFiles().Rejected:
		a.Accepted = m.Writes.Last.Count
		a.AcceptedView = a.Log.Written
	case a.lastMutations <= m.Driver.LastRecord(core.DataLog):
		a.Accepted = m.Writes.Last.Count
		if a.mutationsView.Record > a.AcceptedView.Record {
			a.AcceptedView = a.mutationsView
		}
	}
}

// diskEvent records what the driver is about to tell the node about its data log.
func (m *Monitor) diskEvent(event core.Event) {
	a := &m.Disk
	if records, ok := event.(*core.DataRecords); ok && m.Driver.DataFiles().Open {
		m.load(records)
	}
	if reopened, ok := event.(*core.LogReopened); ok && reopened.Log == core.DataLog && a.Log == nil {
		a.Log = mirror.New(reopened.Position + 1) // the log was off from the start
	}
	if a.Log == nil {
		return
	}
	switch e := event.(type) {
	case *core.Persisted:
		if e.Log == core.DataLog && !e.Written {
			a.Log.Sync(e.Position)
		}
	case *core.LogFailed:
		a.Failed = a.Failed || e.Log == core.DataLog
	case *core.LogReopened:
		if e.Log != core.DataLog {
			return
		}
		a.Failed = false
		a.Opened = e.Position
		a.Reopenings++
		if e.Position < m.DataLog().LastPersisted() || !m.LogOpen() {
			m.LogResumes.Emit(struct{}{})
		}
		if a.Log.Reopen(e.Position) != nil {
			a.Log = mirror.New(e.Position + 1) // the disk is damaged, so the node rewrites the log
		}
	}
}

// load mirrors the records that the node loads.
func (m *Monitor) load(e *core.DataRecords) {
	a := &m.Disk
	if a.Log == nil && len(e.Records) == 0 {
		a.Log = mirror.New(e.Last + 1)
	} else if a.Log == nil {
		a.Log = mirror.New(e.First)
	}
	for _, record := range e.Records {
		if a.Log.Append(record) != nil {
			return // the node refuses it too
		}
	}
	if e.End {
		a.Log.Sync(e.Last)
		a.Opened = e.Last
		a.LoadedGaps = a.Log.Gaps
		m.LogLoaded.Emit(struct{}{})
	}
}

// appendRecord mirrors an Append.
func (m *Monitor) appendRecord(effect *core.Effect) {
	a := &m.Disk
	hasMutations := datalog.Kind(effect.Bytes[0]) == datalog.KindMutations
	if hasMutations {
		a.lastMutations = effect.Position
	}
	if a.Log == nil || m.Driver.LogFailed(core.DataLog) {
		return
	}
	if err := a.Log.Append(effect.Bytes); err != nil {
		m.Failf("recoverable", "wrote a data log that a restart would refuse: %v", err)
	}
	if hasMutations {
		a.mutationsView = a.Log.Written
	}
}

// recordAbandoned is called after each step. A replica that moves to another shard does not log the
// last entries that it has applied.
func (m *Monitor) recordAbandoned() {
	if a := &m.Disk; a.Log != nil {
		a.Abandoned = m.Now.Incomplete && !m.Hit(marks.FullSyncErased) && (a.Abandoned || m.ShardChanged())
	}
}
