package migration

import (
	"errors"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// export is a move of which this node is the source.
type export struct {
	job *Job
	// record is the attempt that is in force.
	record topology.Migration
	phase  phase
	// frozen says that commands on the slots wait. Only another configuration lets them go on.
	frozen bool
	// target is the node that takes the slots over, targetBoot the start in which it has answered, 0 if it has not.
	target     wire.NodeID
	targetBoot uint64
	// cursor copies the keys, and knows which effects the target needs. It is nil while there is nothing to copy.
	cursor *keyspace.CopyCursor
	flow
	// manifest is how far the target has told what it has, while an attempt that resumes is copying. afresh says that the next attempt is not to resume.
	manifest *hearing
	afresh   bool
	// flags are what the target has said last.
	flags byte
	// pace says when the next page leaves the commands enough, payable when the bandwidth allows it.
	pace    step.Pace
	payable time.Duration
	// sealAt is when to see again whether ended keys are gone.
	sealAt time.Duration
	// began is when the attempt has, frozenAt when the slots were frozen.
	began, frozenAt time.Duration
	// overrun says that so much is to be sent that commands wait until the target has caught up.
	overrun bool
	// ending says that the move is to come to nothing, again that the next attempt is to begin.
	ending, again bool
	// proposing says that a change of the configuration is under way, proposeAt when the next one may be proposed.
	proposing bool
	proposeAt time.Duration
}

// phase is how far an attempt has come.
type phase uint8

const (
	waiting phase = iota
	copying
	following
	sealed
	committing
)

const (
	// maxAttempts is how many attempts a move has.
	maxAttempts = 16
	// pageBytes is about how much is copied in one Step: some 100 µs of work. pagePause is the time between two pages while there are commands.
	pageBytes = 64 << 10
	pagePause = time.Millisecond
	// shortTail is how little the target may lack for the slots to be frozen: a few milliseconds' worth.
	shortTail = 128 << 10
	// maxBacklog bounds what waits for a target that takes less than is written. Commands wait until it has caught up.
	maxBacklog = 32 << 20
	// patience is how long a target may be silent before the attempt is given up.
	patience = 5 * time.Second
	// proposePause is the time between two proposals for one move, restartPause that before another attempt if nobody waits for it.
	proposePause = 200 * time.Millisecond
	restartPause = time.Second
)

// uncertain reports whether an attempt of an earlier start of this node may still be committed: the configuration does not know of this start.
func (m *Machine) uncertain(record *topology.Migration) bool {
	self, _ := m.state.Node(m.self)
	return record.SourceBoot != m.boot && self.Boot != m.boot
}

// followExports takes the attempts that are in force.
func (m *Machine) followExports(records []topology.Migration) {
	for _, e := range slices.Clone(m.exports) {
		if !slices.ContainsFunc(records, func(r topology.Migration) bool { return r.Name == e.record.Name }) {
			m.exportEnded(e)
		}
	}
	for _, record := range records {
		e := m.exportNamed(record.Name)
		if e == nil {
			e = &export{job: m.jobOf(&record, false)}
			e.ending = e.job.State == stateCancelled || e.job.State == stateFailed // and what had been proposed before has come about since
			at, _ := slices.BinarySearchFunc(m.exports, record.Name, func(e *export, name topology.MigrationName) int { return compareNames(e.record.Name, name) })
			m.exports = slices.Insert(m.exports, at, e)
		}
		if e.record.Attempt != record.Attempt {
			m.beginAttempt(e, record)
		}
		if e.phase != waiting && m.leaderOf(record.Target).ID != e.target {
			m.restart(e, "Another node has taken over at the target")
		}
	}
}

// beginAttempt follows the beginning of an attempt: whatever the slots were frozen for is void by that.
func (m *Machine) beginAttempt(e *export, record topology.Migration) {
	m.stop(e)
	target, _ := m.state.Shard(record.Target)
	resumes := record.Attempt > 1 && !e.afresh
	*e = export{job: e.job, record: record, target: target.Primary, ending: e.ending, proposing: e.proposing, flow: flow{heard: m.at.Now}, pace: step.Pace{Pause: pagePause}}
	e.job.Retries = int64(record.Attempt - 1)
	if source, _ := m.state.Shard(record.Source); record.SourceBoot != m.boot || record.SourceEpoch != source.Epoch { // an earlier start began it, or an earlier primary
		e.again = true
		return
	}
	if e.ending {
		return
	}
	m.marks.Hit(marks.MigrationBegun)
	e.phase, e.wait, e.began = copying, firstWait, m.at.Now
	if resumes {
		m.resume(e)
	} else {
		e.cursor = m.space.Copy(record.Slots)
	}
	m.update(e.job, "snapshotting", e.job.Message)
}

// stop ends the copying of an attempt.
func (m *Machine) stop(e *export) {
	if e.cursor != nil {
		e.cursor.Close()
	}
	e.cursor, e.manifest, e.out, e.phase = nil, nil, outbound{}, waiting
}

// exportEnded follows the end of a move in the configuration.
func (m *Machine) exportEnded(e *export) {
	m.stop(e)
	if e.frozen {
		e.job.Paused = m.at.Now - e.frozenAt
	}
	first, _ := e.record.Slots.Next(0)
	owner, _ := m.state.Owner(first)
	record, known := m.state.MigrationNamed(e.record.Name)
	switch {
	case owner.ID == e.record.Target || known && record.Committed:
		m.marks.Hit(marks.MigrationCommitted)
		m.update(e.job, stateSuccess, "")
	case e.job.State == stateCancelled || e.job.State == stateFailed:
	case owner.ID == e.record.Source:
		m.update(e.job, stateCancelled, "The target has cancelled it")
	default:
		m.update(e.job, stateFailed, "The slots have changed hands in another way")
	}
	m.exports = slices.DeleteFunc(m.exports, func(other *export) bool { return other == e })
}

// advanceExport does what is due for a move.
func (m *Machine) advanceExport(e *export) {
	switch {
	case e.ending:
		m.propose(e, topology.EndMigration{Name: e.record.Name, Attempt: e.record.Attempt})
		return
	case e.again:
		m.proposeNext(e)
		return
	}
	m.copy(e)
	if e.manifest != nil {
		m.acknowledgeManifest(e)
	}
	if e.maySeal() && m.at.Now >= e.sealAt {
		if m.node.ExpireHidden() { // a target whose wall clock is behind would show them again
			m.seal(e)
		} else {
			e.sealAt = m.at.Now + pagePause
		}
	}
	if e.phase == sealed && e.flags&flagReady != 0 {
		e.phase = committing
		m.update(e.job, "failover-granted", "")
	}
	if e.phase == committing {
		m.propose(e, topology.CommitMigration{Name: e.record.Name, Attempt: e.record.Attempt, TargetBoot: e.targetBoot})
		return
	}
	e.out.end()
	m.send(e)
	m.bound(e)
}

// bound has commands wait while the target takes less than they write. One that takes nothing is given up instead.
func (m *Machine) bound(e *export) {
	switch waiting := len(e.out.bytes); {
	case waiting <= maxBacklog/2:
		e.overrun = false
	case waiting > maxBacklog && e.probing && m.at.Now-e.heard >= lastWait: // one late answer must not fail a large value
		m.restart(e, "The target takes too little")
	case waiting > maxBacklog:
		m.marks.HitIf(!e.overrun, marks.MigrationOverrun)
		e.overrun = true
	}
}

// copy adds a page to the stream if its time has come.
func (m *Machine) copy(e *export) {
	due := m.pageDeadline(e)
	switch {
	case e.phase != copying:
		return
	case due == Never:
		e.pace.Hold()
		return
	case due > m.at.Now:
		return
	}
	e.pace.Made(m.at.Now, due, m.at.Commands)
	e.out.begin(itemEffects)
	before := len(e.out.bytes)
	e.out.bytes = e.cursor.Page(e.out.bytes, m.pageSize())
	if m.Bandwidth > 0 { // which all moves share
		e.payable = m.at.Now + time.Duration(int64(len(e.out.bytes)-before)*int64(len(m.exports))*int64(time.Second)/m.Bandwidth)
	}
	if e.cursor.Done() {
		e.out.begin(itemPagesEnd)
		e.phase, e.manifest = following, nil
		m.marks.HitIf(e.cursor.Kept() > 0, marks.MigrationResumed)
		m.update(e.job, "replicating", "")
	}
}

// pageDeadline returns when the next page may be copied.
func (m *Machine) pageDeadline(e *export) time.Duration {
	if e.phase != copying || len(e.out.bytes) >= window || e.cursor.Starved() {
		return Never
	}
	return max(e.pace.Due(m.at.Commands), e.payable)
}

// maySeal reports whether the target lacks so little that the slots can be frozen.
func (e *export) maySeal() bool {
	return e.phase == following && e.flags&flagDurable != 0 && len(e.out.bytes) <= shortTail
}

// seal freezes the slots, and sends what the target needs to know that it has all of them. From then on the attempt may be committed whatever becomes of this
// node.
func (m *Machine) seal(e *export) {
	m.marks.Hit(marks.MigrationFrozen)
	e.phase, e.frozen, e.frozenAt = sealed, true, m.at.Now
	e.out.begin(itemSeal)
	e.out.bytes = m.census(e.record.Slots).append(e.out.bytes)
	m.update(e.job, "failover-paused", "")
}

// send sends what the window has room for, or the same again if the target is silent.
func (m *Machine) send(e *export) {
	if e.isLate(m.at.Now) {
		if m.at.Now-e.heard >= patience {
			m.restart(e, "The target does not answer")
			return
		}
		m.marks.Hit(marks.MigrationResent)
		e.rewind()
		if len(e.out.bytes) == 0 {
			m.sendFrame(e, e.out.acknowledged, nil)
		}
	}
	for offset, data := range e.frames {
		m.sendFrame(e, offset, data)
	}
}

func (m *Machine) sendFrame(e *export, offset uint64, bytes []byte) {
	data := message{kind: messageData, name: e.record.Name, attempt: e.record.Attempt, offset: offset, data: bytes}
	m.letter = data.append(m.letter[:0])
	m.node.Send(e.target, m.letter)
	e.sent(m.at.Now)
}

// answered takes what the target says of the stream.
func (m *Machine) answered(e *export, boot uint64, answer *message) {
	switch {
	case !m.isOfAttempt(e, boot):
		return
	case answer.flags&flagFailed != 0:
		m.restartAfresh(e, "The target could not take the keys over")
		return
	case !e.answered(m.at.Now, answer.offset):
		return // an answer that is late
	}
	e.flags = answer.flags
	e.job.Acknowledged = m.at.Wall
}

// isOfAttempt reports whether a start of the target is the first one that was heard in the attempt. If not, the attempt is given up.
func (m *Machine) isOfAttempt(e *export, boot uint64) bool {
	if e.targetBoot != 0 && e.targetBoot != boot {
		m.restart(e, "The target has started again")
		return false
	}
	e.targetBoot = boot
	return true
}

// exportDeadline returns when a move has something to do.
func (m *Machine) exportDeadline(e *export) time.Duration {
	if e.ending || e.again || e.phase == committing {
		if self, _ := m.state.Node(m.self); e.proposing || e.again && self.Boot != m.boot {
			return Never
		}
		return e.proposeAt
	}
	deadline := m.pageDeadline(e)
	if e.resendAt > 0 {
		deadline = min(deadline, e.resendAt)
	}
	if e.maySeal() {
		deadline = min(deadline, e.sealAt)
	}
	if e.manifest != nil && e.cursor.Starved() {
		deadline = min(deadline, e.manifest.askAt)
	}
	return deadline
}

// restart gives an attempt up. The next one begins at once if commands wait for it.
func (m *Machine) restart(e *export, reason string) {
	m.marks.Hit(marks.MigrationRestarted)
	m.stop(e)
	if !e.frozen {
		e.proposeAt = max(e.proposeAt, m.at.Now+restartPause)
	}
	if e.again = e.record.Attempt < maxAttempts; e.again {
		m.update(e.job, "connecting", reason)
	} else {
		m.fail(e, reason)
	}
}

// fail gives a move up.
func (m *Machine) fail(e *export, reason string) {
	m.stop(e)
	e.ending, e.again = true, false
	m.update(e.job, stateFailed, reason)
}

// proposeNext proposes the next attempt.
func (m *Machine) proposeNext(e *export) {
	self, _ := m.state.Node(m.self)
	if self.Boot != m.boot {
		return // soon the configuration knows of this start
	}
	source, _ := m.state.Shard(e.record.Source)
	target, _ := m.state.Shard(e.record.Target)
	if e.record.Attempt >= maxAttempts {
		m.fail(e, "There were too many attempts")
		return
	}
	m.propose(e, topology.BeginMigration{
		Name: e.record.Name, Attempt: e.record.Attempt + 1, Source: source.ID, SourceEpoch: source.Epoch, SourceBoot: m.boot,
		Target: target.ID, TargetEpoch: target.Epoch, Slots: e.record.Slots,
	})
}

// propose has a change for a move decided, unless one is under way.
func (m *Machine) propose(e *export, change topology.Command) {
	if e.proposing || m.at.Now < e.proposeAt {
		return
	}
	e.proposing, e.proposeAt = true, m.at.Now+proposePause
	attempt := e.record.Attempt
	err := m.node.Propose(change, func(result topology.Result, err error) {
		e.proposing = false
		if refusal, refused := errors.AsType[*topology.Refusal](result.Err); refused && err == nil && e.record.Attempt == attempt && m.exportNamed(e.record.Name) == e {
			m.refused(e, change, refusal)
		}
	})
	if err != nil {
		e.proposing = false
	}
}

// refused follows the refusal of a change.
func (m *Machine) refused(e *export, change topology.Command, refusal *topology.Refusal) {
	switch change.(type) {
	case topology.CommitMigration:
		m.restart(e, refusal.Error())
	case topology.BeginMigration:
		if refusal.Reason != topology.StaleEpoch && refusal.Reason != topology.StaleBoot { // else the next proposal has what is right by now
			m.fail(e, refusal.Error())
		}
	}
}
