package migration

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Job is what operators are shown of a move, in Valkey's words.
type Job struct {
	Name           topology.MigrationName
	Import         bool
	Slots          slots.Set
	Source, Target wire.NodeID
	// Created, Updated and Acknowledged are in Unix milliseconds: when the move began here, when its state changed last, and when the target answered
	// last. Ended is -1 until it has ended.
	Created, Updated, Acknowledged, Ended int64
	// Message is why the last attempt has come to nothing, Retries how many have.
	State, Message string
	Retries        int64
	// Paused is how long commands on the slots had to wait for the configuration to say whose they are.
	Paused time.Duration
}

const (
	stateSuccess   = "success"
	stateFailed    = "failed"
	stateCancelled = "cancelled"
)

// maxJobs bounds those that are remembered beside those that are under way.
const maxJobs = 1000

// Jobs returns the moves of which this node is the source or the target, the newest first.
func (m *Machine) Jobs() []*Job { return m.jobs }

// Cancel stops all moves that have begun here, and returns the changes that end them. Only the configuration can say which of them have come to nothing: one may
// be committed already.
func (m *Machine) Cancel(at Clock) (ends []topology.Command) {
	m.at = at
	for _, e := range m.exports {
		ends = append(ends, m.cancel(e))
	}
	return ends
}

// CancelTasks is Cancel for the moves from here and to here, or only for the one with a name.
func (m *Machine) CancelTasks(at Clock, name string) (ends []topology.Command) {
	m.at = at
	for _, e := range m.exports {
		if name == "" || e.record.Name.String() == name {
			ends = append(ends, m.cancel(e))
		}
	}
	for _, i := range m.imports {
		if !i.record.Committed && (name == "" || i.record.Name.String() == name) {
			m.update(i.job, stateCancelled, "")
			ends = append(ends, topology.EndMigration{Name: i.record.Name, Attempt: i.record.Attempt})
		}
	}
	return ends
}

// cancel stops a move from here, and returns the change that ends it.
func (m *Machine) cancel(e *export) topology.Command {
	if !e.ending {
		m.fail(e, "")
		m.update(e.job, stateCancelled, "")
		e.proposeAt = m.at.Now + proposePause // in case that whoever cancels it does not propose it
	}
	return topology.EndMigration{Name: e.record.Name, Attempt: e.record.Attempt}
}

// Describe tells how far a move from this node is, for people: nothing while that is not known.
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
	if e.phase == copying && copied > 0 {
		left := (m.at.Now - e.began) / time.Duration(copied) * time.Duration(all-copied)
		text += fmt.Sprintf(", about %d s left", (left+time.Second-1)/time.Second)
	}
	if kept := e.cursor.Kept(); kept > 0 {
		text += fmt.Sprintf("; the target has kept %d from before", kept)
	}
	return text
}

// Remaining returns how much of a move from this node is copied and has not arrived, in bytes.
func (m *Machine) Remaining(job *Job) int64 {
	if e := m.exportNamed(job.Name); e != nil && !job.Import {
		return int64(len(e.out.bytes))
	}
	return 0
}

// jobOf returns the job of a move, which may have been forgotten and have come back.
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
		Created: m.at.Wall, Updated: m.at.Wall, Ended: -1, State: "connecting",
	}
	m.jobs = slices.Insert(m.jobs, 0, job)
	if len(m.jobs) > maxJobs+2*topology.MaxMigrations {
		m.jobs = slices.Clone(m.jobs[:maxJobs])
	}
	return job
}

func (m *Machine) update(job *Job, state, message string) {
	job.State, job.Message, job.Updated, job.Ended = state, message, m.at.Wall, -1
	if state == stateSuccess || state == stateFailed || state == stateCancelled {
		job.Ended = m.at.Wall
	}
}

func compareNames(a, b topology.MigrationName) int { return bytes.Compare(a[:], b[:]) }
