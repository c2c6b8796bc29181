package replication

import (
	"cmp"
	"time"

	"github.com/ember-cluster/ember/core/replication/internal/health"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// follower is the primary's view of another member in the current epoch, like raft's Progress.
type follower struct {
	id wire.NodeID
	// boot is the boot that last answered, and since its Start.Since. moves counts the member's
	// changes of shard in that boot.
	boot, since, moves uint64
	// end is the end of the member's log, as reported to a restarted primary (see restart.go).
	// unsynced is set if a power loss or a restart might shorten that log.
	end      Position
	unsynced bool
	// confirmed is the send time of the latest message that the member answered.
	confirmed time.Duration
	// phase changes only in setPhase and restartFollower.
	phase followerPhase
	// matched is set once the member has confirmed that its log matches up to a position from which the
	// primary sends. Only a restart or a full sync clears it.
	matched bool
	// match is the match index: the last entry known to be in the member's log. durable is the last
	// one that it has stored as its appendfsync policy requires.
	match, durable uint64
	// applied is the last entry that the member has applied.
	applied uint64
	// reported is the applied position in its latest answer, which may be in another history. It is
	// never one that the running full sync has given the member.
	reported Position
	// announced is the last commit point sent to it.
	announced uint64
	// batching decides which messages wait.
	batching batching
	// link limits the entries in flight under asynchronous replication.
	link linkRate
	// prompted is the last commit point sent to it for WAIT, which it must answer.
	prompted uint64
	// synced is the last entry that it has synced to disk for WAITAOF.
	synced uint64
	// declined is the last entry that it was asked to sync, if it keeps no data log.
	declined uint64
	// sent is the last entry sent to it.
	sent uint64
	// resend decides when unacknowledged entries and pages are sent again.
	resend resend
	// parted is the message that is being sent in parts, if any. Only beacons pass it.
	parted *partedMessage
	// bursts are the stamps of the beacons that followed the last two bursts of parts, or 0.
	bursts [2]time.Duration
	// catchUp is set in followerSearching and followerCatchingUp. unreadable says why the last one
	// has failed.
	catchUp    *catchUp
	unreadable string
	// fullSync is set in followerSyncing.
	fullSync *fullSync
	throttle health.Throttle
	// syncID identifies the latest full sync, and pages counts the pages sent in it.
	syncID, pages uint64
	// steady counts the consecutive beats in which it has kept up.
	steady int
	// awaited is set if commits wait for the member although it is not in sync yet, so that it can
	// reach the commit point and join. (R7)
	awaited bool
	// heard is what the member last said about itself.
	heard  heardStanding
	health health.Replica
	lag    health.Lag
}

func (f *follower) silent() bool { return f.health.IsSilent() }

// has reports whether the member is known to have the entries up to a number.
func (f *follower) has(number uint64) bool { return f.matched && f.match >= number }

// waits reports whether an acknowledgement is outstanding.
func (f *follower) waits() bool {
	pagesInFlight := f.fullSync != nil && f.pages > f.fullSync.first
	return f.getsEntries() && (!f.matched || f.sent > f.match || pagesInFlight)
}

// followerDeadline returns when the primary next has something to send to a member.
func (m *Machine) followerDeadline(f *follower) time.Duration {
	deadline := cmp.Or(f.batching.noticeAt, Never)
	if due, ok := f.lag.Deadline(); ok {
		deadline = min(deadline, due)
	}
	// The next answer makes room for more parts.
	if f.silent() || f.parted != nil || m.primary.health.StandsAside() {
		return deadline
	}
	deadline = min(deadline, m.pageDue(f))
	if f.hasLoss() {
		deadline = min(deadline, f.resend.notBefore)
	}
	return deadline
}

// handleState processes a replica's state message, which is its acknowledgement.
func (m *Machine) handleState(from wire.NodeID, boot uint64, answer *message) {
	f := m.primary.follower(from)
	if f == nil || boot < f.boot || (boot == f.boot && answer.moves < f.moves) {
		return
	}
	if !m.ownsEpoch() {
		m.recordMemberLog(f, boot, answer)
		return
	}
	// A member that forgets having matched has restarted under the same boot number, from an older
	// copy of its directory.
	forgotMatch := f.matched && !answer.matched && answer.stamp > f.confirmed
	if boot > f.boot || answer.moves > f.moves || forgotMatch {
		m.restartFollower(f, boot, answer)
	}
	f.health.OnAnswer(m.clock(), answer.stamp, f.confirmed)
	f.confirmed = max(f.confirmed, answer.stamp)
	m.hearing.Heard(from)
	if answer.syncID != f.syncID {
		// The answer predates this full sync, or the member has part of a full sync that was meant
		// for an earlier boot.
		if f.syncID == 0 {
			m.requireFullSync(f)
		}
		return
	}
	// The member may restart without the pages, and a resent first page then meets its old data.
	if f.fullSync == nil || answer.applied.Epoch == 0 {
		f.reported = answer.applied
	}
	if f.phase == followerCatchingUp && answer.matched && answer.match > f.catchUp.log.last().Number {
		m.setPhase(f, followerProbing) // late messages have taken the member further
	}
	if !f.getsEntries() {
		m.probe(f, answer)
		return
	}
	_, known := m.logFor(f).at(answer.match)
	stale := !answer.matched || answer.match < f.match
	impossible := !known || answer.durable > answer.match
	if !stale && !impossible {
		m.handleAck(f, answer)
	}
}

// handleAck records the progress of a replica whose log matches, and advances the commit point.
func (m *Machine) handleAck(f *follower, answer *message) {
	if m.asserts() {
		m.assertAck(f, answer)
	}
	if m.settings.Async {
		m.measureLink(f, answer)
	}
	if answer.match > f.match {
		f.health.OnReceived()
		m.reviewLink(f, answer)
		f.batching.onAck(max(m.now-answer.stamp, 0))
	}
	if !f.matched || answer.match > f.match || (f.fullSync != nil && answer.pages > f.fullSync.first) {
		m.awaitAck(f)
	}
	if listed, ok := m.shard.InSyncReplica(f.id); ok && !f.matched && listed.Boot < f.boot {
		m.primary.beatAt = m.now // writes wait for its entry, so review the set at once
	}
	if answer.durable > f.durable {
		f.health.OnStored()
	}
	matchBefore := f.match
	f.matched = true
	f.match = max(f.match, answer.match)
	f.durable = max(f.durable, answer.durable)
	f.sent = max(f.sent, f.match)
	f.applied = max(f.applied, answer.applied.Number)
	pageBytes := f.received(answer.pages, m.log.largeBytes())
	if f.phase == followerSyncing && f.fullSync.isAcknowledged() {
		m.reportFullSyncSent(f)
		m.setPhase(f, followerStreaming)
		f.resend.slowLink = true // pages are not timed
	}
	if f.throttle.IsOn() && m.mayThrottle(f) {
		m.relaxThrottle(f, pageBytes+m.log.since(matchBefore)-m.log.since(f.match))
	}
	m.commit()
}

// probe chooses the position from which to send entries: the end of the replica's log if this log
// contains it, and otherwise its applied position. Only a former primary can have applied entries
// that this node lacks. If the backlog has neither position, the data log may. (R4, R7)
func (m *Machine) probe(f *follower, answer *message) {
	if _, inSync := m.shard.InSyncReplica(f.id); inSync && answer.end.Number < m.committed {
		f.since = f.boot // R8: it has lost committed entries, whatever it claims
	}
	sending := followerStreaming
	if f.phase == followerDiverged {
		sending = followerLeaving
	}
	switch {
	case f.phase == followerSearching:
	case m.log.has(answer.end):
		m.sendFrom(f, sending, answer.end.Number)
	case m.log.has(answer.applied):
		m.sendFrom(f, sending, answer.applied.Number)
	case f.phase == followerDiverged:
	case m.mayCatchUpFrom(answer.applied):
		m.setPhase(f, followerSearching)
		f.catchUp = &catchUp{log: history{base: answer.applied, owns: true, scale: m.log.scale}}
	default:
		m.setPhase(f, followerDiverged)
	}
}

// sendFrom makes the primary send a replica the entries after a number, in a phase.
func (m *Machine) sendFrom(f *follower, phase followerPhase, number uint64) {
	m.setPhase(f, phase)
	f.sent = number
	f.match = number
	f.durable = min(f.durable, number)
	f.resend = resend{stamp: longAgo, slowLink: true} // send at once, to learn whether its log matches
	m.reportPartialSync(f)
}

// replicateTo sends a replica the entries and pages that it lacks. A silent replica gets only
// beacons.
func (m *Machine) replicateTo(f *follower) {
	if c := f.fullSync; c != nil && c.first == 0 && len(c.pages) == 0 {
		// The first page will include these entries. The replica ignores them until then, so they
		// would fill the window and keep that page from ever being produced.
		f.match = m.log.last().Number
		f.sent = f.match
	}
	_, inBacklog := m.logFor(f).at(f.match)
	switch leftBehind := f.getsEntries() && !inBacklog; {
	case f.phase == followerSyncing && (leftBehind || f.silent()):
		m.Marks.Hit(marks.FullSyncAbandoned)
		m.reportFullSyncAbandoned(f)
		m.setPhase(f, followerDiverged)
	case leftBehind && f.phase == followerLeaving:
		m.setPhase(f, followerDiverged)
	case leftBehind:
		m.setPhase(f, followerProbing) // the data log may have what it lacks
	}
	if f.silent() {
		f.parted = nil
		return
	}
	if f.catchUp != nil {
		m.advanceCatchUp(f)
	}
	if f.awaitsFullSync() {
		m.beginFullSync(f)
	}
	if !f.getsEntries() {
		return
	}
	m.resendIfLost(f)
	for m.sendNext(f) {
	}
	m.throttleIfBehind(f)
}

// sendNext sends a replica the next message that it needs, and reports whether there was one.
func (m *Machine) sendNext(f *follower) bool {
	if f.parted != nil {
		return m.sendParts(f)
	}
	if !f.waits() {
		m.awaitAck(f)
	}
	if f.fullSync != nil && m.sendPage(f) {
		return true
	}
	log, end := m.logFor(f), m.entriesUntil(f)
	if f.sent >= end || m.isWindowFull(f) {
		return false
	}
	if f.sent > f.match && f.fullSync == nil && f.batching.entriesWait(m.now, log.since(f.sent)) {
		m.Marks.Hit(marks.EntriesBatched)
		return false
	}
	m.sendEntries(f, end)
	return true
}

// sendEntries sends one message with entries up to the number end. If all were sent already, the
// message is empty and only asks for an acknowledgement.
func (m *Machine) sendEntries(f *follower, end uint64) {
	if !m.ownsEpoch() {
		m.panicf("entries are sent in the epoch of another boot")
	}
	f.batching.onEntriesSent(m.now, m.primary.committedAt)
	log := m.logFor(f)
	after, ok := log.at(f.sent)
	if !ok || f.sent < f.match {
		m.panicf("the log has no position from which to send entries to member %s", short(f.id))
	}
	frame := message{
		kind: messageEntries, stamp: m.primary.stamp, committed: m.commitNotice(),
		syncID: f.syncID, pages: f.pages, after: after, epoch: m.shard.Epoch,
	}
	// The entries are encoded at their place in the message, so send does not move them.
	m.out = frame.append(m.out[:0])
	frame.data = m.out[len(m.out):]
	for i := log.indexAfter(f.sent); i < len(log.entries) && log.entries[i].Number <= end; i++ {
		e := &log.entries[i].Entry
		if large := log.largeAt(e.Number); large != nil {
			if len(frame.data) > 0 {
				break
			}
			frame.data = appendEntryHeader(frame.data, after, e.Position, large.size)
			f.announced = m.commitNotice()
			f.sent = e.Number
			f.fullSync.onEntriesSent(int(large.size), m.options.Window)
			m.sendData(f, &frame, large.pieces)
			return
		}
		if len(frame.data) > 0 && len(frame.data)+len(e.Data) > m.options.Frame {
			break
		}
		frame.data = appendEntry(frame.data, after, e)
		after = e.Position
		f.sent = e.Number
	}
	f.announced = m.commitNotice()
	f.fullSync.onEntriesSent(len(frame.data), m.options.Window)
	m.sendData(f, &frame, nil)
}

// keepsUp reports whether a replica's log has matched in this epoch and lags only a little. (R7)
func (m *Machine) keepsUp(f *follower) bool {
	fit := !f.health.Stalls() && !f.lag.HasExpired() && !f.heard.leaves()
	return f.matched && f.streams() && fit && m.log.since(f.match) <= m.options.Lag/8
}

const (
	// awaitedLag is the most that an awaited replica may lag. Catching up on it delays clients
	// once, by a few milliseconds.
	awaitedLag = 1 << 20
	// awaitedBeats is the number of beats for which an awaited replica may be silent.
	awaitedBeats = 2
)

// await decides whether commits wait for a replica that is about to join the set. Otherwise, under
// constant writes, the commit point would always be ahead of its last acknowledgement.
func (m *Machine) await(f *follower) {
	steady := f.steady >= steadyBeats && f.health.Missed() <= awaitedBeats
	nearEnd := m.log.since(f.match) <= uint64(m.options.Scale.Of(awaitedLag))
	mayJoin := len(m.shard.InSync) < topology.MaxInSync && !m.observed.AcksSuspended // see canJoin
	mayStall := m.onProbation(f) || f.health.AwaitsDisk()
	f.awaited = steady && nearEnd && mayJoin && !mayStall
}

// canJoin reports whether a replica has every committed entry and so may join the set. Until a new
// primary has committed its inherited tail, any of that tail may have been committed. (R7)
func (m *Machine) canJoin(f *follower) bool {
	if m.observed.AcksSuspended {
		// After a restart this node would claim entries that it lacks, and might erase them from
		// the new member.
		return false
	}
	if f.confirmed <= m.primary.revised {
		// The member may have left the shard, discarded its data and returned, all within what this
		// node saw as one revision. Only its answer to a later message shows that.
		return false
	}
	if m.primary.urgentBeyond || f.urgentlySynced() < m.mustSyncUrgently(f) {
		// Once promoted, it could lose migrated keys of any age in a power loss.
		return false
	}
	return f.awaited && f.durable >= max(m.committed, m.primary.tail, m.primary.soleUntil)
}
