package migration

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/internal/preempt"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/wire"
)

// flow is the sender's side of a reliable stream: the unacknowledged bytes and the retransmission
// timer.
type flow struct {
	out outbound
	// resendAt is when the answer is overdue, and wait the current timeout. heard is the time of
	// the last answer.
	resendAt, wait, heard time.Duration
	// probing is set while the receiver is silent. Only one message is in flight then.
	probing bool
}

const (
	// window bounds the bytes in flight, and frameBytes those in one message.
	window     = 1 << 20
	frameBytes = 64 << 10
	_          = uint(wire.MaxFrame - wire.Overhead - maxMessageHeader - frameBytes)
	_          = uint(wire.MaxFrame - wire.Overhead - maxKeysHeader - frameBytes)
	// firstWait and lastWait are the minimum and maximum retransmission timeout.
	firstWait, lastWait = 50 * time.Millisecond, time.Second
)

// isLate reports whether the answer is overdue.
func (f *flow) isLate(now time.Duration) bool { return now >= f.resendAt && f.resendAt > 0 }

// rewind schedules all unacknowledged bytes for retransmission and backs off.
func (f *flow) rewind() {
	f.out.sent = 0
	f.probing = true
	f.wait = min(2*f.wait, lastWait)
	f.resendAt = 0
}

// frames yields the unsent bytes that fit into the window, one message at a time, with their
// offset.
func (f *flow) frames(scale points.Scale) iter.Seq2[uint64, []byte] {
	return func(yield func(offset uint64, data []byte) bool) {
		room, frame := scale.Of(window), scale.Of(frameBytes)
		if f.probing {
			room = frame
		}
		for f.out.sent < min(len(f.out.bytes), room) {
			from := f.out.sent
			f.out.sent += min(len(f.out.bytes)-from, frame)
			offset, data := f.out.acknowledged+uint64(from), f.out.bytes[from:f.out.sent]
			f.out.recordFrame(offset, len(data))
			if !yield(offset, data) {
				return
			}
		}
	}
}

// sent starts the retransmission timer if it is not running.
func (f *flow) sent(now time.Duration) {
	if f.resendAt == 0 {
		f.resendAt = now + f.wait
	}
}

// answered records an acknowledgement. It reports false if that is stale or impossible.
func (f *flow) answered(now time.Duration, offset uint64) bool {
	stuck := offset == f.out.acknowledged && f.out.sent > 0 && f.resendAt > 0
	if !f.out.received(offset) {
		return false
	}
	f.heard = now
	f.wait = firstWait
	f.probing = false
	switch {
	case offset > f.out.repeatedTo: // a later message has arrived, so no duplicate is in flight
		f.out.repeated = 0
	case stuck && f.out.repeated > 0:
		// The answer to a duplicate shows no loss. On a slow link, another retransmission would
		// queue more duplicates in front of the new bytes, without end.
		f.out.repeated--
		stuck = false
	}
	// After a lost message, the receiver answers each later one with the same offset. Such answers
	// must not postpone the retransmission, because they go on for as long as clients write.
	if !stuck || now+f.wait < f.resendAt {
		f.resendAt = now + f.wait
	}
	return true
}

// outbound is the send buffer of a stream.
type outbound struct {
	// bytes are the unacknowledged bytes.
	bytes []byte
	// acknowledged is the stream offset of bytes[0].
	acknowledged uint64
	// memory is the backing array of bytes, unless append has outgrown it.
	memory []byte
	// skipped is the offset of bytes in memory.
	skipped int
	// sent is how many of the bytes are in flight.
	sent int
	// highest is the offset up to which bytes have been sent at least once.
	highest uint64
	// repeated counts the retransmitted messages that may still be answered as duplicates, and
	// repeatedTo is highest as it was at the last of them.
	repeated   int
	repeatedTo uint64
	// item is the offset in bytes of the open item, if writing is set.
	item    int
	writing bool
}

// begin opens an item, unless one of that kind is already open.
func (o *outbound) begin(kind byte) {
	if o.writing && o.bytes[o.item] == kind {
		return
	}
	o.end()
	o.item = len(o.bytes)
	o.writing = true
	o.bytes = append(o.bytes, kind, 0, 0, 0, 0)
}

// reserve makes room for a page. It leaves as much room again as is in flight, so that reuse can
// move the bytes before they reach the end of their memory, and a steady stream does not allocate.
func (o *outbound) reserve(size int) {
	if cap(o.bytes)-len(o.bytes) < size {
		o.bytes = slices.Grow(o.bytes, len(o.bytes)+3*size)
	}
}

// end closes the open item.
func (o *outbound) end() {
	if o.writing {
		binary.BigEndian.PutUint32(o.bytes[o.item+1:], uint32(len(o.bytes)-o.item-itemHeader))
		o.writing = false
	}
}

// recordFrame counts a message if it repeats earlier bytes.
func (o *outbound) recordFrame(offset uint64, size int) {
	if offset < o.highest {
		o.repeated++
		o.repeatedTo = o.highest
	}
	o.highest = max(o.highest, offset+uint64(size))
}

// received drops the bytes before offset. It reports false if offset is outside the buffer or
// within the open item.
func (o *outbound) received(offset uint64) bool {
	if offset < o.acknowledged || offset-o.acknowledged > uint64(len(o.bytes)) {
		return false
	}
	count := int(offset - o.acknowledged)
	if o.writing && count > o.item {
		return false
	}
	if cap(o.bytes) != cap(o.memory)-o.skipped { // append has moved them
		o.memory = o.bytes
		o.skipped = 0
	}
	o.bytes = o.bytes[count:]
	o.acknowledged = offset
	o.sent = max(o.sent-count, 0)
	o.item -= count
	o.skipped += count
	o.reuse()
	return true
}

// reuse moves the bytes to the front of their memory, once the copy is no larger than what has been
// acknowledged since the last move.
func (o *outbound) reuse() {
	switch {
	case len(o.bytes) == 0 && cap(o.memory) > maxKept:
		o.bytes = nil
		o.memory = nil
		o.skipped = 0
	case o.skipped >= len(o.bytes):
		o.bytes = append(o.memory[:0], o.bytes...)
		o.skipped = 0
	}
}

// maxKept bounds the memory that an empty stream keeps for reuse.
const maxKept = 4 * window

// inbound is the receiver's side of a stream.
type inbound struct {
	// received counts the bytes received.
	received uint64
	// partial holds an incomplete item.
	partial []byte
}

// isNew reports whether a message has the next bytes of the stream.
func (in *inbound) isNew(offset uint64, data []byte) bool {
	return offset <= in.received && in.received-offset < uint64(len(data))
}

// take appends the new bytes of a message, and calls item for each item that they complete.
func (in *inbound) take(offset uint64, data []byte, item func(kind byte, body []byte) error) (err error) {
	if in.isNew(offset, data) {
		fresh := data[in.received-offset:]
		in.received += uint64(len(fresh))
		in.partial, err = eachItem(append(in.partial, fresh...), item)
		in.fit()
	}
	return err
}

// growth is the factor by which the buffer of a large item grows.
const growth = 8

// fit grows the buffer of a large item, and frees it when the item is complete. The steps are large
// and the last one ends at the item's size, so that they leave at most a seventh of it as garbage.
// The buffer is never much more than growth times what has arrived, whatever size was declared.
func (in *inbound) fit() {
	switch {
	case cap(in.partial) > maxKept && len(in.partial) <= window:
		in.partial = slices.Clone(in.partial)
	case len(in.partial) > window:
		size := min(uint64(binary.BigEndian.Uint32(in.partial[1:]))+itemHeader+frameBytes, math.MaxInt32)
		for size/growth > uint64(len(in.partial)+frameBytes) {
			size /= growth
		}
		if int(size) > cap(in.partial) {
			in.partial = preempt.Append(make([]byte, 0, size), in.partial)
		}
	}
}

// eachItem calls take for each complete item, and returns the rest.
func eachItem(stream []byte, take func(kind byte, body []byte) error) ([]byte, error) {
	rest := stream
	for len(rest) >= itemHeader {
		size := uint64(binary.BigEndian.Uint32(rest[1:]))
		if uint64(len(rest)-itemHeader) < size {
			break
		}
		if err := take(rest[0], rest[itemHeader:itemHeader+size]); err != nil {
			return nil, err
		}
		rest = rest[itemHeader+size:]
	}
	if len(rest) == len(stream) { // do not move a large item at each of its frames
		return stream, nil
	}
	return append(stream[:0], rest...), nil
}
