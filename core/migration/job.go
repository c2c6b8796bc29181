package migration

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Job is the status of an atomic migration that operators see, in Valkey's terms.
type Job struct {
	Name           topology.MigrationName
	Import         bool
	Slots          slots.Set
	Source, Target wire.NodeID
	// Created, Updated and Acknowledged are when the migration began on this node, last changed
	// state, and was last acknowledged by the target. Ended is -1 until it ends. All are in Unix
	// milliseconds.
	Created, Updated, Acknowledged, Ended int64
	// State is the text for the phase or the result. Message is why the last attempt failed.
	State, Message string
	// Retries counts the failed attempts.
	Retries int64
	// Paused is how long commands on the slots waited for the commit.
	Paused time.Duration
	result jobResult
}

// jobResult is how a migration has ended. It is empty until then.
type jobResult string

const (
	jobSucceeded jobResult = "success"
	jobFailed    jobResult = "failed"
	jobCancelled jobResult = "cancelled"
)

// maxJobs bounds the finished jobs that are remembered.
const maxJobs = 1000

// Jobs returns the migrations from and to this node, newest first.
func (m *Machine) Jobs() []*Job { return m.jobs }

// Cancel stops all exports and returns the changes that end them. Only the configuration can tell
// which were really cancelled, because one may already be committed.
func (m *Machine) Cancel(at Clock) (ends []topology.Command) {
	m.at = at
	for _, e := range m.exports {
		ends = append(ends, m.cancel(e))
	}
	return ends
}

// CancelTasks is Cancel for exports and imports, or only for the named one if name is not empty.
func (m *Machine) CancelTasks(at Clock, name string) (ends []topology.Command) {
	m.at = at
	for _, e := range m.exports {
		if name == "" || e.record.Name.String() == name {
			ends = append(ends, m.cancel(e))
		}
	}
	for _, i := range m.imports {
		if name == "" || i.record.Name.String() == name {
			m.finishJob(i.job, jobCancelled, "")
			ends = append(ends, topology.EndMigration{Name: i.record.Name, Attempt: i.record.Attempt})
		}
	}
	return ends
}

// cancel stops an export and returns the change that ends it.
func (m *Machine) cancel(e *export) topology.Command {
	if e.phase != exportEnding {
		m.fail(e, "")
		m.finishJob(e.job, jobCancelled, "")
		e.proposeAt = m.at.Now + proposePause // in case the caller does not propose it
	}
	return topology.EndMigration{Name: e.record.Name, Attempt: e.record.Attempt}
}

// Describe returns the progress of an export as text, or "" if it is not copying.
func (m *Machine) Describe(job *Job) string {
	e := m.exportNamed(job.Name)
	if e == nil || job.Import || e.cursor == nil {
		return ""
	}
	copied, all := e.cursor.Copied(), 0
	occupied := job.Slots.Intersect(m.space.Occupied())
	for slot, ok := occupied.Next(0); ok; slot, ok = occupied.Next(slot + 1) {
		all += m.space.Count(slot)
	}
	copied = min(copied, all)
	text := fmt.Sprintf("%d of %d keys copied, %d bytes have arrived", copied, all, e.out.acknowledged)
	if e.phase == exportCopying && copied > 0 {
		left := (m.at.Now - e.began) / time.Duration(copied) * time.Duration(all-copied)
		text += fmt.Sprintf(", about %d s left", (left+time.Second-1)/time.Second)
	}
	if kept := e.cursor.Kept(); kept > 0 {
		text += fmt.Sprintf("; the target has kept %d from before", kept)
	}
	return text
}

// Remaining returns the bytes of an export that are queued and not acknowledged.
func (m *Machine) Remaining(job *Job) int64 {
	if e := m.exportNamed(job.Name); e != nil && !job.Import {
		return int64(len(e.out.bytes))
	}
	return 0
}

// jobOf returns a migration's job, and creates it if there is none.
func (m *Machine) jobOf(record *topology.Migration, isImport bool) *Job {
	for _, job := range m.jobs {
		if job.Name == record.Name && job.Import == isImport {
			return job
		}
	}
	source, _ := m.state.Shard(record.Source)
	target, _ := m.state.Shard(record.Target)
	job := &Job{
		Name: record.Name, Import: isImport, Slots: record.Slots, Source: source.Primary, Target: target.Primary,
		Created: m.at.Wall, Updated: m.at.Wall, Ended: -1, State: exportStates[exportRestarting],
	}
	m.jobs = slices.Insert(m.jobs, 0, job)
	if len(m.jobs) > maxJobs+2*topology.MaxMigrations {
		m.jobs = slices.Clone(m.jobs[:maxJobs])
	}
	return job
}

func (m *Machine) updateJob(job *Job, state, message string) {
	job.State = state
	job.Message = message
	job.Updated = m.at.Wall
	job.Ended = -1
	job.result = ""
}

func (m *Machine) finishJob(job *Job, result jobResult, message string) {
	m.updateJob(job, string(result), message)
	job.Ended = m.at.Wall
	job.result = result
}
