package replication

import "time"

// Beacons share a stream with the entries. Under asynchronous replication no client waits for a replica,
// so writes that outrun its link would queue Options.Window bytes there, the beacons would arrive after
// their lease, and the primary would stop serving. The primary therefore has only as many bytes in
// flight as the replica has acknowledged in the last round trip and one or two beats:
//
//   - On a full link, a beacon then queues for at most two beats.
//   - On any other, that time spans more than a round trip, so the window grows with each one, as in
//     TCP's slow start.
//
// A second stream for beacons would not do, because the detection of losses relies on their order
// (resend.go).

// linkRate is what the primary knows about the link to one replica.
type linkRate struct {
	// carried has the bytes acknowledged in the current beat, and in each of those before it.
	carried [4]uint64
	// roundTrip is that of a message that has not queued.
	roundTrip time.Duration
}

// onAnswer records the round trip of a message. If the link was busy, that is only an upper bound.
func (l *linkRate) onAnswer(roundTrip time.Duration, wasIdle bool) {
	if wasIdle || roundTrip < l.roundTrip {
		l.roundTrip = roundTrip
	}
}

// onAck records that the replica has received more bytes.
func (l *linkRate) onAck(bytes uint64) { l.carried[0] += bytes }

func (l *linkRate) onBeat() {
	copy(l.carried[1:], l.carried[:])
	l.carried[0] = 0
}

// recentBytes returns what the link has carried in a round trip and one or two beats.
func (l *linkRate) recentBytes(beat time.Duration) (bytes uint64) {
	count := min(2+int(l.roundTrip/beat), len(l.carried))
	for _, carried := range l.carried[:count] {
		bytes += carried
	}
	return bytes
}

// inFlight returns the bytes of the entries that a replica has been sent and has not acknowledged.
func (m *Machine) inFlight(f *follower) uint64 {
	log := m.logFor(f)
	return log.since(f.match) - log.since(f.sent)
}

// measureLink is called for an answer of a replica whose log matches, before its match index advances.
func (m *Machine) measureLink(f *follower, answer *message) {
	if answer.stamp >= f.confirmed {
		f.link.onAnswer(max(m.now-answer.stamp, 0), m.inFlight(f) <= uint64(m.options.Frame)/4)
	}
	if answer.match > f.match {
		log := m.logFor(f)
		f.link.onAck(log.since(f.match) - log.since(answer.match))
	}
}

// isWindowFull reports whether further entries for a replica must wait for an acknowledgement.
func (m *Machine) isWindowFull(f *follower) bool {
	bytes := m.inFlight(f)
	if bytes >= uint64(m.options.Window) {
		return true
	}
	if !m.settings.Async || bytes < uint64(m.options.Frame) {
		return false
	}
	_, renewsLease := m.counted(f.id)
	return renewsLease && bytes >= f.link.recentBytes(m.options.beat())
}
