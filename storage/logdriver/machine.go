package logdriver

import (
	"time"

	"github.com/ember-cluster/ember/core/step"
)

// Machine is the state of one log. Times are readings of the driver's monotonic clock. It is not
// safe for concurrent use.
type Machine struct {
	// Limits may be changed between any two calls.
	Limits Limits
	// RetryDelay is the delay before the next attempt to reopen. It grows until a sync succeeds.
	RetryDelay time.Duration
	// Asserts turns assertions on, for a simulation or a test; see package marks.
	Asserts bool

	policy Policy
	// last is the last position that was written, reported the last that was reported as written or
	// synced, and durable the last that is known to be synced.
	//
	// Invariant: durable <= reported <= last.
	last, reported, durable uint64
	// wanted is the position up to which the node has requested a sync regardless of the policy.
	wanted uint64
	// unsynced is the number of bytes written since the last sync began.
	unsynced int64
	// waitingSince is when the first record after reported, or after the last sync, was written.
	waitingSince time.Duration
	// lazy is set if all records since the last sync began were lazy.
	lazy bool
	// forced makes the next sync due at once.
	forced bool
	// Records before release are no longer needed, and those before released have been removed. The
	// running sync removes some of those before releasing.
	release, releasing, released uint64

	// failure is the error that disabled the log, until it is reopened.
	failure error
	// retryAt is the time of the next attempt to reopen. It is step.Never before Retry is called,
	// and if the log is damaged.
	retryAt time.Duration
	// unwritten is the number of bytes that the failed log has rejected.
	unwritten int64
	// finished is set once the node is shutting down.
	finished bool
}

// Work is what the driver has to do next. The package comment lists the calls for each.
type Work uint8

const (
	// Wait means that nothing is due yet.
	Wait Work = iota
	// Sync makes the written records durable, and removes some of the released ones.
	Sync
	// Announce reports the written records without a sync.
	Announce
	// Recover reopens the failed log.
	Recover
	// Done means that the log is finished, and is synced or has failed.
	Done
)

// Report is news for the node. The zero Report says nothing.
type Report struct {
	Kind ReportKind
	// Position is set for Written, Synced and Reopened, and Err for Failed and Damaged.
	Position uint64
	Err      error
}

// ReportKind is the kind of a Report.
type ReportKind uint8

const (
	// Written reports the position up to which the log is written, if the policy requires no more.
	Written ReportKind = iota + 1
	// Synced reports the position up to which the log is durable.
	Synced
	// Failed reports the error that disabled the log. It is not repeated before Reopened.
	Failed
	// Reopened reports the last position of the reopened log, which is durable up to there.
	Reopened
	// Damaged reports why the log cannot be reopened.
	Damaged
)

// New returns the Machine of an empty log.
func New(policy Policy, limits Limits) Machine {
	return Machine{Limits: limits, RetryDelay: limits.MinRetryDelay, policy: policy, retryAt: step.Never}
}

// Opened records that the log was opened. It ends at last, and is durable up to there.
func (m *Machine) Opened(last uint64) {
	m.last = last
	m.reported = last
	m.durable = last
}

// SkipTo records that the records up to position were appended without the Machine, and that the
// node knows of them.
func (m *Machine) SkipTo(position uint64) {
	m.last = position
	m.reported = position
}

// Last returns the last position. It is meaningless while the log has failed.
func (m *Machine) Last() uint64 { return m.last }

// Unsynced returns the number of bytes written since the last sync began.
func (m *Machine) Unsynced() int64 { return m.unsynced }

// Released returns the position before which records are to be removed, and whether they have been.
func (m *Machine) Released() (before uint64, removed bool) { return m.release, m.released >= m.release }

// StartsWait reports whether the next record will be the first that waits for a sync or a report.
// Appended needs the time only then, so a driver need not read its clock for the others.
func (m *Machine) StartsWait() bool { return m.reported == m.last || m.unsynced == 0 }

// Appended records that size bytes of records were written, of which the last is at position. It
// reports whether the result of Next may have changed.
func (m *Machine) Appended(now time.Duration, position uint64, size int64) (changed bool) {
	if m.failure != nil {
		panic("logdriver: a record was written to a log that has failed")
	}
	if m.Asserts {
		m.assert(position > m.last && size > 0, "record %d is written after the last one", position)
	}
	first := m.StartsWait()
	if first {
		m.waitingSince = now
	}
	wasSmall := m.unsynced < m.Limits.MaxUnsynced
	m.last = position
	m.unsynced += size
	wasLazy := m.lazy
	m.lazy = false
	return first || wasLazy || (wasSmall && m.unsynced >= m.Limits.MaxUnsynced)
}

// AppendedLazily is Appended for records whose sync nothing waits for. Under SyncAlways they share
// the sync of the next other record, if that comes within LazyDelay.
func (m *Machine) AppendedLazily(now time.Duration, position uint64, size int64) (changed bool) {
	lazy := m.policy == SyncAlways && (m.lazy || m.unsynced == 0)
	changed = m.Appended(now, position, size)
	m.lazy = lazy
	return changed
}

// Release allows the records before a position to be removed after a later sync.
func (m *Machine) Release(before uint64) { m.release = max(m.release, before) }

// RequestSync requests a sync of all written records, regardless of the policy.
func (m *Machine) RequestSync() { m.wanted = m.last }

// SetPolicy changes the policy. A change causes a sync at once, which covers the records of the
// previous policy.
func (m *Machine) SetPolicy(policy Policy) {
	if policy != m.policy {
		m.policy = policy
		m.forced = true
	}
}

// Finish begins a shutdown. From then on, records are synced at once and a failed log stays failed.
func (m *Machine) Finish() {
	m.finished = true
	m.forced = true
}

// NeedsFlush reports whether a working log has records that no sync has begun to cover.
func (m *Machine) NeedsFlush() bool { return m.unsynced > 0 && m.failure == nil }

// Next returns the work that is due. With Wait it returns the time at which some will be, or
// step.Never. It changes nothing.
func (m *Machine) Next(now time.Duration) (Work, time.Duration) {
	if m.Asserts {
		m.assertState()
	}
	work, at := m.plan(now)
	if at > now {
		return Wait, at
	}
	return work, now
}

// plan returns the next work and its time.
func (m *Machine) plan(now time.Duration) (Work, time.Duration) {
	switch {
	case m.finished && m.failure == nil && (m.forced || m.unsynced > 0):
		return Sync, now
	case m.finished:
		return Done, now
	case m.failure != nil:
		return Recover, m.retryAt
	case m.forced, m.release > m.released, m.wanted > m.durable:
		return Sync, now
	case m.unsynced == 0:
		return Wait, step.Never
	case m.policy == SyncAlways && m.lazy:
		return Sync, m.waitingSince + LazyDelay
	case m.policy == SyncAlways:
		return Sync, now
	case m.policy == SyncEverySecond && m.unsynced >= m.Limits.MaxUnsynced:
		return Sync, now
	case m.policy == SyncEverySecond:
		return Sync, m.waitingSince + m.Limits.SyncInterval
	case m.unsynced >= m.Limits.SegmentSize:
		return Sync, now
	case m.reported < m.last:
		return Announce, m.waitingSince + m.Limits.ReportInterval
	}
	return Wait, step.Never
}

// Announce reports the written records, which is all that SyncNever promises. The policy may have
// changed since Next has chosen this work, and a later record may then need a sync.
func (m *Machine) Announce() Report {
	if m.last <= m.reported || m.failure != nil || m.policy != SyncNever {
		return Report{}
	}
	m.reported = m.last
	return Report{Kind: Written, Position: m.last}
}

// BeginSync begins a sync, and returns the Removal to pass to SyncAndRelease. If ok is false, the
// log has failed since Next chose this work, and the driver must not sync it or call EndSync.
//
// A sync removes only a few of the released segments, because the next one waits for it, and a
// rewrite may release hundreds. It removes more than it writes, so the log shrinks under any load.
func (m *Machine) BeginSync() (removal Removal, ok bool) {
	if m.failure != nil {
		return Removal{}, false
	}
	m.assert(m.release <= m.last+1, "only written records are released")
	removal = Removal{Before: m.release, Segments: 1}
	if size := m.Limits.SegmentSize; size > 0 {
		removal.Segments += m.unsynced / size
	}
	m.unsynced = 0
	m.lazy = false
	m.forced = false
	m.releasing = m.release
	return removal, true
}

// EndSync takes the results of SyncAndRelease.
func (m *Machine) EndSync(outcome Outcome, err error) Report {
	if err != nil {
		return m.fail(err)
	}
	if !outcome.More {
		m.released = max(m.released, m.releasing)
	}
	m.RetryDelay = min(m.RetryDelay, m.Limits.MinRetryDelay)
	position := outcome.Position
	m.assert(m.failure != nil || m.unsynced > 0 || position == m.last, "a sync up to %d covers the records from before it began", position)
	if position <= m.durable {
		return Report{}
	}
	m.reported = position
	m.durable = position
	return Report{Kind: Synced, Position: position}
}
