package node

import (
	"cmp"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/logdriver"
)

// syncer runs a log's logdriver.Machine on virtual time, as a goroutine does in the server. It
// decides nothing itself.
type syncer struct {
	driver  *driver
	id      core.LogID
	machine logdriver.Machine
	log     *storage.Log // nil until the log is open
	disk    *slowDisk
	// draws decides where a sync suspends.
	draws *random.Moments
	// syncing is set from when a sync is scheduled until it ends, and begun once it has begun.
	syncing, begun bool
	running        slowSync
	// removing is the result of a sync that is still spending the time for the files it has
	// removed.
	removing *logdriver.Outcome
	// releasing is set from a Release until the node is sent the free space, on a small disk.
	releasing bool
	// dueAt is the time of the timer for the machine's next work, or sim.Never.
	dueAt time.Duration
	// failure is the log's first error, until the log is reopened. failureReported is set once the
	// node knows of it.
	failure         error
	failureReported bool
}

// syncerTokens has the timers of each log's syncer.
var syncerTokens = [...]struct{ due, begins, ends uint64 }{
	core.NodeLog: {tokenLogDue, tokenSyncBegins, tokenSync},
	core.DataLog: {tokenDataDue, tokenDataSyncBegins, tokenDataSync},
}

// ReopenAfter is the delay between a log's failure and each attempt to reopen it. The server's
// delay grows to several seconds, which would leave most runs no time after the repair.
const ReopenAfter = logdriver.MinRetryDelay

// newSyncer returns the syncer of a log that is not yet open.
func (d *driver) newSyncer(id core.LogID, policy logdriver.Policy, draws *random.Moments) syncer {
	limits := logdriver.DefaultLimits(cmp.Or(d.storage.Segment, storage.DefaultSegmentSize))
	limits.MaxRetryDelay = ReopenAfter
	machine := logdriver.New(policy, limits)
	machine.Asserts = true
	return syncer{driver: d, id: id, machine: machine, draws: draws, dueAt: sim.Never}
}

// syncerOf returns the syncer of a log.
func (d *driver) syncerOf(id core.LogID) *syncer {
	if id == core.DataLog {
		return &d.data.syncer
	}
	return &d.nodeLog
}

// opened gives the syncer its log.
func (s *syncer) opened(log *storage.Log) {
	s.log = log
	s.machine.Opened(log.Last())
}

// append writes the record of an Append effect, and reports whether the log has accepted it.
func (s *syncer) append(effect *core.Effect) bool {
	size := int64(len(effect.Bytes))
	if s.machine.Admit(size) != nil {
		return false
	}
	position, err := s.log.Append(effect.Bytes)
	if err != nil {
		s.deliver(s.machine.AppendFailed(size, err))
		return false
	}
	if position != effect.Position {
		panic(fmt.Sprintf("cluster: log %d put a record at position %d, but the node expected %d",
			s.id, position, effect.Position))
	}
	if s.machine.Appended(s.driver.host.Now(), position, size) {
		s.schedule()
	}
	return true
}

// release executes a Release effect.
func (s *syncer) release(before uint64) {
	s.machine.Release(before)
	s.releasing = s.id == core.DataLog && s.driver.group.settings.DiskSize > 0
	s.schedule()
	s.driver.checkReleased()
}

// requestSync executes a Sync effect.
func (s *syncer) requestSync() {
	s.machine.RequestSync()
	s.schedule()
}

// schedule sets the timers for the machine's next work. It never steps the node, so it may be
// called during a step.
func (s *syncer) schedule() {
	host, tokens := s.driver.host, &syncerTokens[s.id]
	for s.log != nil && !s.syncing {
		now := host.Now()
		switch work, at := s.machine.Next(now); {
		case work == logdriver.Done:
			return
		case work != logdriver.Sync:
			if at < s.dueAt {
				s.dueAt = at
				host.After(at-now, tokens.due)
			}
			return
		case s.log.Durable() == s.log.Last():
			// This sync only removes records, so it has no position to report.
			removal, _ := s.machine.BeginSync()
			s.chargeRemovals(logdriver.SyncAndRelease(s.log, removal))
		default:
			// The sync begins after this step, so that it covers the step's remaining records.
			s.syncing = true
			host.After(0, tokens.begins)
			host.After(s.driver.syncTime(), tokens.ends)
		}
	}
}

// syncTime draws the duration of a sync that begins now.
func (d *driver) syncTime() time.Duration {
	took := d.host.DiskLatency()
	d.env.SyncsEnd = max(d.env.SyncsEnd, d.env.Now()+took)
	return took
}

// timer handles one of the syncer's timers, and returns false for any other.
func (s *syncer) timer(token uint64) bool {
	switch tokens := &syncerTokens[s.id]; token {
	case tokens.begins:
		s.beginSync()
	case tokens.ends:
		s.endSync()
	case tokens.due:
		s.dueAt = sim.Never
		s.doDueWork()
	default:
		return false
	}
	s.schedule()
	s.driver.checkReleased()
	s.reportFailure()
	return true
}

func (s *syncer) beginSync() {
	if !s.syncing || s.begun {
		return
	}
	s.begun = true
	if removal, ok := s.machine.BeginSync(); ok {
		s.running.begin(s.log, removal, s.disk, s.draws.At(s.driver.env.Now()))
	}
}

func (s *syncer) endSync() {
	s.beginSync() // a sync that takes no time may end before its other timer fires
	s.syncing = false
	s.begun = false
	if outcome := s.removing; outcome != nil {
		s.removing = nil
		s.deliver(s.machine.EndSync(*outcome, nil))
	} else if s.running.busy() {
		s.chargeRemovals(s.running.end())
	}
}

// chargeRemovals ends a sync. If the sync has removed files, it first lasts as long as one more
// sync for each of them.
func (s *syncer) chargeRemovals(outcome logdriver.Outcome, err error) {
	removed := s.disk.takeRemoved()
	if removed == 0 || err != nil {
		s.deliver(s.machine.EndSync(outcome, err))
		return
	}
	d := s.driver
	took := time.Duration(removed) * d.host.MeanDiskLatency()
	d.env.SyncsEnd = max(d.env.SyncsEnd, d.env.Now()+took)
	s.syncing = true
	s.begun = true
	s.removing = &outcome
	d.host.After(took, syncerTokens[s.id].ends)
}

// doDueWork does the work that is due and takes no time.
func (s *syncer) doDueWork() {
	if s.syncing {
		return
	}
	d := s.driver
	switch work, _ := s.machine.Next(d.host.Now()); {
	case work == logdriver.Announce:
		s.deliver(s.machine.Announce())
	case work == logdriver.Recover && s.id == core.NodeLog:
		last, err := d.reopenNodeLog()
		s.deliver(s.machine.EndReopen(d.host.Now(), last, err))
	case work == logdriver.Recover:
		last, err := logdriver.Reopen(s.log, s.machine.Unwritten())
		s.deliver(s.machine.EndReopen(d.host.Now(), last, err))
	}
}

// deliver passes a report to the node. A failure can occur during a step, so it is left to
// reportFailure.
func (s *syncer) deliver(r logdriver.Report) {
	switch r.Kind {
	case logdriver.Failed:
		s.failure = r.Err
		return
	case logdriver.Reopened:
		s.failure = nil
		s.failureReported = false
	}
	if s.id == core.DataLog {
		s.driver.onDataLogReport(r)
	} else {
		s.driver.onNodeLogReport(r)
	}
}

// reportFailure tells the node of a new failure, after which the log may be reopened.
func (s *syncer) reportFailure() {
	if s.failure == nil || s.failureReported {
		return
	}
	d := s.driver
	s.failureReported = true
	d.step(&core.LogFailed{Log: s.id, Reason: s.failure.Error(), Unanswered: d.replies.TakeUnanswered()})
	s.machine.Retry(d.host.Now())
	s.schedule()
}

// finish begins the log's last syncs.
func (s *syncer) finish() {
	s.machine.Finish()
	s.schedule()
	s.reportFailure()
}

// done reports whether the log no longer delays a shutdown.
func (s *syncer) done() bool {
	if s.log == nil {
		return true
	}
	work, _ := s.machine.Next(s.driver.host.Now())
	return work == logdriver.Done && !s.syncing
}
