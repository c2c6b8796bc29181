package migration

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/internal/preempt"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/wire"
)

// flow is the sender's side of a reliable stream: the unacknowledged bytes and the retransmission
// timer.
//
// A late answer does not show a loss, because the bytes may still be queued on a slow link. The
// sender then only asks, with an empty message. Messages keep their order, so it retransmits once an
// answer shows that a later message has arrived without the earlier bytes.
type flow struct {
	out outbound
	// resendAt is when the answer is overdue, and wait the current timeout. heard is the time of
	// the last answer.
	resendAt, wait, heard time.Duration
	// silent is set from a timeout until the next answer.
	silent bool
	// lost is set if an answer has shown that the receiver lacks the next bytes.
	lost bool
	// probing is set from a retransmission until the receiver makes progress. Only one message is
	// in flight then.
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

// timeOut backs off, and schedules the unacknowledged bytes for retransmission if they are lost. The
// caller must send a message afterwards.
func (f *flow) timeOut() (retransmits bool) {
	retransmits = f.lost
	if retransmits {
		f.out.sent = 0
		f.lost = false
		f.probing = true
	}
	f.silent = true
	f.wait = min(2*f.wait, lastWait)
	f.resendAt = 0
	return retransmits
}

// ask returns the offset for an empty message, which only asks for an answer.
func (f *flow) ask() (offset uint64) {
	f.out.expectRepeat()
	return f.out.acknowledged
}

// frames yields the unsent bytes that fit into the window, one message at a time, with their
// offset.
func (f *flow) frames(scale marks.Scale) iter.Seq2[uint64, []byte] {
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
	advances := offset > f.out.acknowledged
	if !f.out.received(offset) {
		return false
	}
	isExpected := f.out.takeRepeat(offset, advances)
	f.lost = !advances && !isExpected && offset < f.out.highest
	switch {
	case f.lost && f.silent && !f.probing:
		f.resendAt = now // the timeout has passed already
	// After a lost message, the receiver answers each later one with the same offset. Such answers
	// must not postpone the retransmission, because they go on for as long as clients write.
	case !f.lost || f.resendAt == 0 || now+firstWait < f.resendAt:
		f.resendAt = now + firstWait
	}
	f.heard = now
	f.wait = firstWait
	f.silent = false
	f.probing = f.probing && !advances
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
	// repeats has an entry for each unanswered message without new bytes: highest as it was then,
	// which is the offset of its answer unless something is lost.
	repeats []uint64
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

// recordFrame records a message with bytes.
func (o *outbound) recordFrame(offset uint64, size int) {
	if end := offset + uint64(size); end > o.highest {
		o.highest = end
	} else {
		o.expectRepeat()
	}
}

// maxRepeats bounds the equal entries of outbound.repeats, because that of a message which was itself
// lost can delay the next retransmission by firstWait.
const maxRepeats = 2 * window / frameBytes

// expectRepeat records a message without new bytes.
func (o *outbound) expectRepeat() {
	if n := len(o.repeats); n < maxRepeats || o.repeats[n-maxRepeats] < o.highest {
		o.repeats = append(o.repeats, o.highest)
	}
}

// takeRepeat reports whether an answer is that to a message without new bytes, and so shows no loss
// although it acknowledges nothing.
func (o *outbound) takeRepeat(offset uint64, advances bool) bool {
	o.repeats = slices.DeleteFunc(o.repeats, func(expected uint64) bool { return expected < offset })
	if advances || len(o.repeats) == 0 || o.repeats[0] != offset {
		return false
	}
	o.repeats = slices.Delete(o.repeats, 0, 1)
	return true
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
