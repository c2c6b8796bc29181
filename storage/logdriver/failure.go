package logdriver

import (
	"errors"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/storage"
)

// Failure returns the error that disabled the log, or nil if it works.
func (m *Machine) Failure() error { return m.failure }

// Admit is called before size bytes of records are written. If it returns an error, the log has
// failed and rejects them.
func (m *Machine) Admit(size int64) error {
	if m.failure != nil {
		m.unwritten += size
	}
	return m.failure
}

// AppendFailed records that size bytes of admitted records could not be written.
func (m *Machine) AppendFailed(size int64, err error) Report {
	m.unwritten = size
	return m.fail(err)
}

// fail disables the log, and reports that once.
func (m *Machine) fail(err error) Report {
	if m.failure != nil {
		return Report{}
	}
	m.failure = err
	return Report{Kind: Failed, Err: err}
}

// Retry schedules an attempt to reopen a failed log. The driver calls it once the node knows of the
// failure.
func (m *Machine) Retry(now time.Duration) {
	m.retryAt = now + m.RetryDelay
	m.RetryDelay = min(2*m.RetryDelay, max(m.Limits.MaxRetryDelay, m.RetryDelay))
}

// Unwritten returns the number of bytes that the failed log has rejected. The node will append them
// again, so a log that is reopened without that much room would fail at once.
func (m *Machine) Unwritten() int64 { return m.unwritten }

// EndReopen takes the results of Reopen. Unless the log is damaged, an error schedules another
// attempt.
func (m *Machine) EndReopen(now time.Duration, last uint64, err error) Report {
	if m.failure == nil {
		panic("logdriver: a log that works was reopened")
	}
	if _, damaged := errors.AsType[*storage.DamageError](err); err != nil && !damaged {
		m.Retry(now)
		return Report{}
	}
	m.retryAt = step.Never
	if err != nil {
		return Report{Kind: Damaged, Err: err}
	}
	if last < m.reported {
		// Under SyncNever, the records that superseded the released ones may be among the lost.
		m.release = m.released
	}
	m.failure = nil
	m.unsynced = 0
	m.unwritten = 0
	m.wanted = 0
	m.Opened(last)
	return Report{Kind: Reopened, Position: last}
}
