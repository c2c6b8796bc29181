package replication

import "time"

// Each message to a replica costs system calls on both nodes and wakes the replica, which is more
// than a small write costs. So the primary saves messages in two ways:
//
//   - While a nearby replica has not acknowledged one message, new entries wait for the next, as in
//     Nagle's algorithm. A distant replica gets them at once, because the wait would then cost
//     clients more than the messages do.
//   - If a client sends each write as soon as it has the previous reply, the commit notice waits
//     briefly, because the next entry carries the commit point anyway. It also waits if entries are in
//     flight, because their acknowledgement moves the commit point again.

const (
	// nearby is the round trip below which entries wait, and the longest delay of a commit notice.
	nearby = 250 * time.Microsecond
	// Entries do not wait if they have maxBatchBytes, or if the last message is maxBatchAge old.
	maxBatchBytes = 32 << 10
	maxBatchAge   = time.Millisecond
)

// batching is what the primary knows about the timing of its messages to one replica.
type batching struct {
	// latest is how long the latest acknowledgement of entries took, or 0 before the first. fastest
	// is the minimum since the last beat, because on a busy node most also wait for the loop.
	latest, fastest time.Duration
	// sentAt is when entries were last sent.
	sentAt time.Duration
	// backToBack is set if they were sent within noticeDelay of the commit before them.
	backToBack bool
	// noticeAt is when the replica must be sent the commit point, or 0 if it needs no notice.
	noticeAt time.Duration
}

// onAck records the round trip of a message with entries.
func (b *batching) onAck(roundTrip time.Duration) {
	b.latest = roundTrip
	if b.fastest == 0 || roundTrip < b.fastest {
		b.fastest = roundTrip
	}
}

// onBeat forgets old round trips, because the network may have become slower.
func (b *batching) onBeat() { b.fastest = b.latest }

// onEntriesSent records a message with entries, which carries the commit point too.
func (b *batching) onEntriesSent(now, committedAt time.Duration) {
	b.backToBack = now-committedAt < b.noticeDelay()
	b.sentAt = now
	b.noticeAt = 0
}

// entriesWait reports whether unsent entries of the given size wait for the acknowledgement of
// earlier ones. They need no deadline, because they cannot commit before those.
func (b *batching) entriesWait(now time.Duration, bytes uint64) bool {
	return b.fastest > 0 && b.fastest < nearby && bytes < maxBatchBytes && now < b.sentAt+maxBatchAge
}

// noticeDelay is at most a round trip, so that the replica still shows a write within one and a
// half round trips of its commit.
func (b *batching) noticeDelay() time.Duration { return min(b.latest, nearby) }

// noticeDue is called while the replica lacks the commit point. It reports whether the primary has
// waited long enough for the next entry, or for the acknowledgement of those in flight.
func (b *batching) noticeDue(now time.Duration, inFlight bool) bool {
	if b.noticeAt == 0 {
		b.noticeAt = now
		if b.backToBack || inFlight {
			b.noticeAt += b.noticeDelay()
		}
	}
	return now >= b.noticeAt
}
