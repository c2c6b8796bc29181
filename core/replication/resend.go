package replication

import (
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
)

// A missing acknowledgement does not show a loss, because the entries may still be queued on a slow
// link, where copies would only make the queue longer. But a stream keeps its order, and each answer
// echoes the latest stamp. So the primary sends entries and pages again only if the replica has
// answered a later message, usually the next beacon, without acknowledging them. They were then
// lost with a stream, or the replica has refused them.

// resend is what the primary knows about the oldest message that a replica has to acknowledge.
type resend struct {
	// stamp is at least the stamp of that message.
	stamp time.Duration
	// notBefore limits the repetitions to one per beat, for a replica that keeps refusing it.
	notBefore time.Duration
	// repeatedAt is the first stamp that follows data of the latest repetition on the stream.
	repeatedAt time.Duration
	// slowLink is set if the last long message has taken more than a beat, so that the primary
	// sends beacons within the next (parts.go). A repetition sets it too, because the primary may
	// have given up a stream only because one message took longer than a lease. It is also set
	// until the first long entry has been timed, which would otherwise cause a failover in each epoch.
	slowLink bool
}

// awaitAck is called when the oldest unacknowledged message changes. That message was sent
// before, or is sent in this step.
func (m *Machine) awaitAck(f *follower) {
	f.resend.stamp = m.primary.stamp
	f.resend.notBefore = m.now + m.options.beat()
}

// hasLoss reports whether the replica has answered a later message than one that it has not
// acknowledged.
func (f *follower) hasLoss() bool {
	return f.waits() && f.parted == nil && f.confirmed > f.resend.stamp
}

// resendIfLost starts again from the replica's last acknowledgement after a loss.
func (m *Machine) resendIfLost(f *follower) {
	if !f.hasLoss() || m.now < f.resend.notBefore {
		return
	}
	m.Marks.HitIf(f.sent > f.match, marks.EntriesResent)
	m.awaitAck(f)
	f.resend.repeatedAt = m.primary.stamp
	f.resend.slowLink = f.resend.slowLink || f.sent > f.match
	f.sent = f.match
	if f.fullSync != nil {
		f.pages = f.fullSync.first
	}
	m.sendEntries(f, m.entriesUntil(f))
}

// isLong reports whether a message of that size goes in parts on a slow link.
func (m *Machine) isLong(bytes uint64) bool { return bytes > 2*uint64(m.options.Frame) }

// reviewLink is called before a replica's match index advances, and before awaitAck. The answer's
// stamp does not show how long the entries took, because it may be that of a beacon queued after them.
func (m *Machine) reviewLink(f *follower, answer *message) {
	log, isSlow := m.logFor(f), m.now > f.resend.notBefore
	if isSlow != f.resend.slowLink && m.isLong(log.since(f.match)-log.since(answer.match)) {
		f.resend.slowLink = isSlow
	}
}
