package logdriver

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/storage"
)

// modelRecord is a record in the log, and what has happened to it.
type modelRecord struct {
	writtenAt time.Duration
	size      int64
	// covered is set once a sync has begun after the record was written.
	covered, requested, reported, durable bool
}

// driverModel is a driver that does any input at any moment. It derives the next work from a list
// of all records, where the Machine keeps a few counters.
type driverModel struct {
	machine Machine
	now     time.Duration
	policy  Policy
	records []*modelRecord
	// policyChanged is set until a sync begins.
	policyChanged bool
	// release is the position before which records are to be removed, and removed that before which
	// they have been.
	release, removed uint64
	// syncing is set while a sync runs, which covers syncEnd records and removes those before
	// removing.
	syncing           bool
	syncEnd, removing uint64
	// failed is set until the log is reopened, and told once the node knows of the failure.
	failed, told bool
	// retryAt is the time of the next attempt to reopen, and retryDelay the delay after that.
	retryAt, retryDelay time.Duration
}

func (m *driverModel) last() uint64 { return uint64(len(m.records)) }

func (m *driverModel) count(is func(*modelRecord) bool) (count uint64) {
	for _, r := range m.records {
		if is(r) {
			count++
		}
	}
	return count
}

func (m *driverModel) reported() uint64 {
	return m.count(func(r *modelRecord) bool { return r.reported })
}

func (m *driverModel) durable() uint64 {
	return m.count(func(r *modelRecord) bool { return r.durable })
}

// next returns the work that the policies promise, and its time.
func (m *driverModel) next() (Work, time.Duration) {
	if m.failed {
		return Recover, m.retryAt
	}
	urgent := m.policyChanged || m.release > m.removed
	work, at, uncovered := Wait, step.Never, int64(0)
	for _, r := range m.records {
		if r.covered {
			continue
		}
		uncovered += r.size
		urgent = urgent || r.requested || m.policy == SyncAlways || uncovered >= segmentSize
		if m.policy == SyncEverySecond {
			work, at = Sync, min(at, r.writtenAt+SyncInterval)
		} else if !r.reported {
			work, at = Announce, min(at, r.writtenAt+ReportInterval)
		}
	}
	if urgent {
		return Sync, m.now
	}
	return work, at
}

func (m *driverModel) check(t *rapid.T) {
	if m.syncing { // the driver does one piece of work at a time
		return
	}
	want, wantAt := m.next()
	if wantAt > m.now {
		want = Wait
	}
	if work, at := m.machine.Next(m.now); work != want || at != max(wantAt, m.now) {
		t.Fatalf("the work is %d at %v, want %d at %v", work, at, want, wantAt)
	}
}

func expectReport(t *rapid.T, got, want Report) {
	if got != want {
		t.Fatalf("the report is %+v, want %+v", got, want)
	}
}

// fail checks that a failure is reported once.
func (m *driverModel) fail(t *rapid.T, report Report) {
	if m.failed {
		expectReport(t, report, Report{})
		return
	}
	expectReport(t, report, Report{Kind: Failed, Err: errDisk})
	m.failed, m.told = true, false
}

func (m *driverModel) scheduleRetry() {
	m.retryAt = m.now + m.retryDelay
	m.retryDelay = min(2*m.retryDelay, MaxRetryDelay)
}

func diskFails(t *rapid.T) bool { return rapid.IntRange(0, 5).Draw(t, "disk") == 5 }

func (m *driverModel) append(t *rapid.T) {
	size := rapid.Int64Range(1, segmentSize/2).Draw(t, "size")
	switch err := m.machine.Admit(size); {
	case (err != nil) != m.failed:
		t.Fatalf("Admit returns %v, but the log has failed: %t", err, m.failed)
	case m.failed:
	case diskFails(t):
		m.fail(t, m.machine.AppendFailed(size, errDisk))
	default:
		m.records = append(m.records, &modelRecord{writtenAt: m.now, size: size})
		m.machine.Appended(m.now, m.last(), size)
	}
}

func (m *driverModel) request(t *rapid.T) {
	switch rapid.SampledFrom([]string{"sync", "release", "policy"}).Draw(t, "request") {
	case "sync":
		m.machine.RequestSync()
		for _, r := range m.records {
			r.requested = true
		}
	case "release":
		m.machine.Release(m.reported())
		m.release = max(m.release, m.reported())
	default:
		policy := Policy(rapid.IntRange(0, 2).Draw(t, "policy"))
		m.machine.SetPolicy(policy)
		m.policyChanged = m.policyChanged || policy != m.policy
		m.policy = policy
	}
}

func (m *driverModel) sleep(t *rapid.T) {
	m.now += rapid.SampledFrom([]time.Duration{1, ReportInterval, SyncInterval, MaxRetryDelay}).Draw(t, "time")
}

// work takes the driver's next step, after it has waited for that.
func (m *driverModel) work(t *rapid.T) {
	switch work, at := m.next(); {
	case m.syncing:
		m.endSync(t)
	case m.failed && !m.told:
		m.told = true
		m.machine.Retry(m.now)
		m.scheduleRetry()
	case at == step.Never:
	case at > m.now:
		m.now = at
	case work == Sync:
		m.beginSync(t)
	case work == Announce:
		expectReport(t, m.machine.Announce(), Report{Kind: Written, Position: m.last()})
		for _, r := range m.records {
			r.reported = true
		}
	default:
		m.reopen(t)
	}
}

func (m *driverModel) beginSync(t *rapid.T) {
	if removal, ok := m.machine.BeginSync(); !ok || removal.Before != m.release {
		t.Fatalf("the sync begins: %t, and removes the records before %d, want %d", ok, removal.Before, m.release)
	}
	m.syncing, m.policyChanged = true, false
	m.syncEnd, m.removing = m.last(), m.release
	for _, r := range m.records {
		r.covered = true
	}
}

func (m *driverModel) endSync(t *rapid.T) {
	m.syncing = false
	if diskFails(t) {
		m.fail(t, m.machine.EndSync(Outcome{}, errDisk))
		return
	}
	var want Report
	if m.syncEnd > m.durable() {
		want = Report{Kind: Synced, Position: m.syncEnd}
	}
	expectReport(t, m.machine.EndSync(Outcome{Position: m.syncEnd}, nil), want)
	m.removed, m.retryDelay = m.removing, MinRetryDelay
	for _, r := range m.records[:m.syncEnd] {
		r.reported, r.durable = true, true
	}
}

func (m *driverModel) reopen(t *rapid.T) {
	m.retryAt = step.Never
	if diskFails(t) {
		expectReport(t, m.machine.EndReopen(m.now, 0, errDisk), Report{})
		m.scheduleRetry()
		return
	}
	if diskFails(t) {
		damage := &storage.DamageError{}
		expectReport(t, m.machine.EndReopen(m.now, 0, damage), Report{Kind: Damaged, Err: damage})
		return
	}
	last := rapid.Uint64Range(m.durable(), m.last()).Draw(t, "last")
	expectReport(t, m.machine.EndReopen(m.now, last, nil), Report{Kind: Reopened, Position: last})
	if last < m.reported() { // the records that superseded the released ones may be gone
		m.release = m.removed
	}
	m.failed = false
	m.records = m.records[:last]
	for _, r := range m.records {
		r.covered, r.reported, r.durable = true, true, true
	}
}

func TestMachineAgreesWithItsModel(t *testing.T) {
	for _, policy := range []Policy{SyncAlways, SyncEverySecond, SyncNever} {
		rapid.Check(t, func(t *rapid.T) {
			m := &driverModel{
				machine: New(policy, DefaultLimits(segmentSize)), policy: policy, retryAt: step.Never, retryDelay: MinRetryDelay,
			}
			m.machine.Asserts = true
			actions := []func(*rapid.T){m.work, m.append, m.work, m.request, m.work, m.sleep}
			for range 100 {
				actions[rapid.IntRange(0, len(actions)-1).Draw(t, "action")](t)
				m.check(t)
			}
		})
	}
}
