package netsim

import "time"

// A flow is one direction of a stream: the bytes that were sent and not yet read.
//
//	buffer:  │ read │ admitted: in the        │ in flight: arrives │ queued until the │
//	         │      │ reader's socket buffer  │ with its segment   │ stream opens     │
//	         0     head                                         end of segments      len
type flow struct {
	buffer   []byte
	head     int // bytes of buffer that have been read
	admitted int // bytes after head that have arrived

	segments []segment     // in flight, in order
	first    int           // segments before this one have arrived
	arrival  time.Duration // arrival time of the last segment
	ended    bool          // the sender's FIN has arrived, so admitted are its last bytes

	// armed is set while an onRead with the current ticket is scheduled or held by a clogged link.
	// Invariant: there is at most one.
	armed bool
	// ticket is incremented to cancel the scheduled onRead.
	ticket uint32
	// stalled is when the first segment was first lost. It is valid if attempts > 0.
	stalled time.Duration
	// attempts counts the retransmissions of the first segment.
	attempts uint8
	// orphaned is set once the sending host has crashed, so that lost segments are not
	// retransmitted.
	orphaned bool
	// unacknowledged is set while an onAcknowledge is scheduled, for bytes that arrived without the
	// sender knowing.
	unacknowledged bool
	// unanswered is set while an onUnknown is scheduled for a sender that behaves like Linux.
	unanswered bool
}

// A segment is a run of bytes that arrive or are lost together.
type segment struct {
	arrives time.Duration
	length  int  // 0 for the FIN
	end     bool // the sender has closed
}

// unread returns the number of bytes sent and not yet read.
func (f *flow) unread() int { return len(f.buffer) - f.head }

// readable reports whether a read would return something.
func (f *flow) readable() bool { return f.admitted > 0 || f.ended }

// inFlight reports whether any segment has yet to arrive.
func (f *flow) inFlight() bool { return f.first < len(f.segments) }

// send adds a segment in flight.
func (f *flow) send(arrives time.Duration, length int, end bool) {
	f.arrival = max(f.arrival, arrives)
	f.segments = append(f.segments, segment{f.arrival, length, end})
}

// admit accepts the segments that are due, up to the first lost one, and reports whether one was
// lost.
func (f *flow) admit(now time.Duration, l *link) (lost bool) {
	for f.inFlight() && f.segments[f.first].arrives <= now {
		if l.loses(now) || l.exceedsMTU(f.segments[f.first].length) {
			lost = true
			break
		}
		f.attempts = 0
		s := f.segments[f.first]
		f.admitted += s.length
		f.ended = f.ended || s.end
		f.first++
	}
	if !f.inFlight() {
		f.segments, f.first = f.segments[:0], 0
	} else if f.first > 64 && f.first > len(f.segments)/2 {
		f.segments = f.segments[:copy(f.segments, f.segments[f.first:])]
		f.first = 0
	}
	return lost
}

// consume discards bytes that were read. It may move the rest of the buffer.
func (f *flow) consume(length int) {
	f.head += length
	f.admitted -= length
	switch {
	case f.head == len(f.buffer) && cap(f.buffer) > maxIdleBuffer:
		f.buffer, f.head = nil, 0
	case f.head == len(f.buffer):
		f.buffer, f.head = f.buffer[:0], 0
	case f.head > 4096 && f.head > len(f.buffer)/2:
		f.buffer = f.buffer[:copy(f.buffer, f.buffer[f.head:])]
		f.head = 0
	}
}

// orphan drops the segments that a crashed sender would have to retransmit or has not sent yet.
func (f *flow) orphan(after time.Duration) {
	f.orphaned = true
	for f.inFlight() && (f.attempts > 0 || f.segments[len(f.segments)-1].arrives > after) {
		f.segments = f.segments[:len(f.segments)-1]
	}
}

// truncate drops the segments after the first size bytes in flight, and all if the first was lost.
// The others are not retransmitted.
func (f *flow) truncate(size int) {
	kept := f.first
	for ; kept < len(f.segments) && f.attempts == 0 && f.segments[kept].length <= size; kept++ {
		size -= f.segments[kept].length
	}
	f.segments, f.orphaned, f.arrival = f.segments[:kept], true, 0
	if f.inFlight() {
		f.arrival = f.segments[kept-1].arrives
	}
}

// dropInFlight drops the segments that have not arrived.
func (f *flow) dropInFlight() { f.truncate(-1) }

// retransmitting reports whether the sender waits for an acknowledgement that is overdue.
func (f *flow) retransmitting() bool {
	return f.inFlight() && f.attempts > 0 || f.unacknowledged || f.unanswered
}

// next returns the time of the next read, which is now if the flow is readable. The flow must not
// be empty.
func (f *flow) next(now time.Duration) time.Duration {
	if f.readable() {
		return now
	}
	return max(now, f.segments[f.first].arrives)
}

// reset empties the flow. It keeps the buffer unless that is large.
func (f *flow) reset() {
	*f = flow{buffer: f.buffer[:0], segments: f.segments[:0], ticket: f.ticket + 1}
	if cap(f.buffer) > maxRead {
		f.buffer = nil
	}
}

// maxIdleBuffer is the largest buffer that an empty flow keeps. A large cluster has very many
// streams that carry one long message and then stay idle.
const maxIdleBuffer = 4 << 10
