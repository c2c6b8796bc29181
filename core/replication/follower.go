package replication

import (
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// follower is what the primary knows of another member in its epoch.
type follower struct {
	id wire.NodeID
	// boot is the start in which it answers, since the earliest one from which on its log has lost nothing. Moves counts the shards that it has been in.
	boot, since, moves uint64
	// end is where its log ended when it last told a primary that is none of this start, and so can only find a successor.
	end Position
	// confirmed is when the latest beacon was sent that it has answered, missed counts those since its last answer.
	confirmed time.Duration
	missed    int
	// located says that a place was found from where on it can be sent entries, agrees that it has said that its log is the same up to there. It has the
	// entries up to has, and will keep those up to kept.
	located, agrees bool
	has, kept       uint64
	// applied is the number up to which its data show the entries.
	applied uint64
	// reported is the position of its data by its latest answer, which may be in another history.
	reported Position
	// announced is the last commit point sent to it.
	announced uint64
	// prompted is the last commit point sent to it for WAIT, which it must answer.
	prompted uint64
	// synced is up to where its disk has them, as far as it was asked.
	synced uint64
	// sent is up to where entries are under way. If it does not answer, they are sent again at resendAt.
	sent     uint64
	resendAt time.Duration
	// parted is the message that is being sent in parts, if any. Only beacons pass it.
	parted *partedMessage
	// bursts are the stamps of the beacons that followed the last two bursts of parts, or 0.
	bursts [2]time.Duration
	// lost says that the log does not have what it needs, or not the same: it must get a copy of all data.
	lost bool
	// out is that copy while it is under way. Copy and pages name it, and how many pages were sent.
	out         *outgoing
	copy, pages uint64
	// steady counts the beats for which it has kept up.
	steady int
	// awaited says that nothing is committed without it, though it is not in the set: so it gets all that is committed, which it must have to join. (R7)
	awaited bool
}

func (f *follower) silent() bool { return f.missed > beats }

// waits reports whether an answer is due.
func (f *follower) waits() bool {
	return f.located && (!f.agrees || f.sent > f.has || f.out != nil && f.pages > f.out.first)
}

// followerDeadline returns when there is something to do for a member.
func (m *Machine) followerDeadline(f *follower) time.Duration {
	if f.silent() || f.parted != nil { // the next answer makes room for more parts
		return Never
	}
	deadline := m.pageDue(f)
	if f.waits() {
		deadline = min(deadline, f.resendAt)
	}
	return deadline
}

// answered takes what a replica says of itself.
func (m *Machine) answered(from wire.NodeID, boot uint64, answer *message) {
	f := m.office.follower(from)
	if f == nil || boot < f.boot || boot == f.boot && answer.moves < f.moves {
		return
	}
	if !m.office.owned {
		m.recordMemberLog(f, boot, answer)
		return
	}
	// R7: what it had before no longer counts. A member that forgets having matched has restarted
	// under the same boot number, from an older copy of its directory.
	if boot > f.boot || answer.moves > f.moves || f.agrees && !answer.aligned && answer.stamp > f.confirmed {
		f.stopCopy()
		*f = follower{id: f.id, boot: boot, since: answer.since, moves: answer.moves, confirmed: f.confirmed}
	}
	f.missed = 0
	f.confirmed = max(f.confirmed, answer.stamp)
	if answer.copy != f.copy {
		// It was said before this copy began; or else it has a part of a copy that was meant for an earlier start.
		f.lost = f.lost || f.copy == 0
		return
	}
	f.reported = answer.applied
	if !f.located && f.out == nil {
		m.locate(f, answer)
		return
	}
	if _, known := m.log.at(answer.agreed); !answer.aligned || answer.agreed < f.has || !known || answer.kept > answer.agreed {
		return // an answer that is late, or cannot be
	}
	if answer.agreed > f.has || f.out != nil && answer.pages > f.out.first {
		f.resendAt = m.now + m.options.beat()
	}
	f.agrees = true
	f.has, f.kept = max(f.has, answer.agreed), max(f.kept, answer.kept)
	f.sent, f.applied = max(f.sent, f.has), max(f.applied, answer.applied.Number)
	f.received(answer.pages)
	m.commit()
}

// locate finds out from where on a replica needs entries: from the end of its log, if that is a part of this one, or else from its data, which never have
// what this node lacks unless it was a primary. (R4, R7)
func (m *Machine) locate(f *follower, answer *message) {
	if _, inSync := m.shard.CopyOf(f.id); inSync && answer.end.Number < m.committed {
		f.since = f.boot // R8: it has lost committed entries, whatever it claims
	}
	switch {
	case m.log.has(answer.end):
		f.located, f.sent = true, answer.end.Number
	case m.log.has(answer.applied):
		f.located, f.sent = true, answer.applied.Number
	default:
		f.lost = true
		return
	}
	f.has, f.resendAt = f.sent, m.now // what it is sent at once tells whether its log agrees
}

// feed sends a replica what it lacks. One that is silent gets nothing but beacons.
func (m *Machine) feed(f *follower) {
	if _, known := m.log.at(f.has); f.located && !known || f.out != nil && f.silent() { // it was away for too long
		f.stopCopy()
		f.located, f.lost, f.parted = false, true, nil
	}
	if f.silent() {
		f.parted = nil
		return
	}
	if f.lost {
		m.beginCopy(f)
	}
	if !f.located {
		return
	}
	if m.now >= f.resendAt && f.awaitsParts() {
		f.resendAt = m.now + m.options.beat()
	}
	if f.waits() && m.now >= f.resendAt {
		f.sent, f.resendAt = f.has, m.now+m.options.beat()
		if f.out != nil {
			f.pages = f.out.first
		}
		m.sendEntries(f, m.entriesUntil(f))
	}
	for m.sendNext(f) {
	}
}

// sendNext sends a replica the next message with something that it lacks, and reports whether it has.
func (m *Machine) sendNext(f *follower) bool {
	if f.parted != nil {
		return m.sendParts(f)
	}
	if !f.waits() {
		f.resendAt = m.now + m.options.beat()
	}
	if f.out != nil && m.sendPage(f) {
		return true
	}
	end := m.entriesUntil(f)
	if f.sent >= end || m.log.since(f.has)-m.log.since(f.sent) >= uint64(m.options.Window) {
		return false
	}
	m.sendEntries(f, end)
	return true
}

// sendEntries sends a replica a message with entries up to a number. It has none if they were all sent, and asks for an answer then.
func (m *Machine) sendEntries(f *follower, end uint64) {
	after, _ := m.log.at(f.sent)
	frame := message{kind: messageEntries, stamp: m.office.stamp, committed: m.committed, copy: f.copy, pages: f.pages, after: after, data: m.entries[:0]}
	for i := m.log.behind(f.sent); i < len(m.log.entries) && m.log.entries[i].Number <= end; i++ {
		e := &m.log.entries[i].Entry
		if large := m.log.largeAt(e.Number); large != nil {
			if len(frame.data) > 0 {
				break
			}
			frame.data = appendEntryHeader(frame.data, after, e.Position, large.size)
			f.sent, f.announced = e.Number, m.committed
			m.sendData(f, &frame, large.pieces)
			return
		}
		if len(frame.data) > 0 && len(frame.data)+len(e.Data) > m.options.Frame {
			break
		}
		frame.data = appendEntry(frame.data, after, e)
		after, f.sent = e.Position, e.Number
	}
	m.entries, f.announced = frame.data, m.committed
	m.sendData(f, &frame, nil)
}

// keepsUp reports whether a replica lacks little, in a log that is this one's: what it had said in another epoch does not count. (R7)
func (m *Machine) keepsUp(f *follower) bool {
	return f.agrees && f.out == nil && !f.silent() && m.log.since(f.has) <= m.options.Lag/8
}

const (
	// awaitedLag is how little a replica may lack that is awaited: clients wait for that once, some milliseconds.
	awaitedLag = 1 << 20
	// awaitedBeats is how many beats it may be silent.
	awaitedBeats = 2
)

// await finds out whether the primary waits for a replica that is to join the set. While clients write without a pause, it would lack what was committed since it
// answered last, again and again.
func (m *Machine) await(f *follower) {
	f.awaited = f.steady >= steadyBeats && f.missed <= awaitedBeats && m.log.since(f.has) <= awaitedLag && len(m.shard.InSync) < topology.MaxInSync
}

// joins reports whether a replica may be taken into the set: it has all that is committed. As long as the primary has committed nothing, that may be all that it
// had when it began. (R7)
func (m *Machine) joins(f *follower) bool {
	return f.awaited && f.kept >= max(m.committed, m.office.tail)
}
