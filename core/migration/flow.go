package migration

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// flow is a sender's part in a stream: what the other node is not known to have, and when it is sent that again.
type flow struct {
	out outbound
	// resendAt is when the other node has to have answered, wait for how long it is given. heard is when it did last.
	resendAt, wait, heard time.Duration
	// probing says that the other node is silent, so that it is sent no more than one message at a time.
	probing bool
}

const (
	// window bounds the bytes that are under way, frameBytes those of one message.
	window     = 1 << 20
	frameBytes = 64 << 10
	_          = uint(wire.MaxFrame - wire.Overhead - maxMessageHeader - frameBytes)
	_          = uint(wire.MaxFrame - wire.Overhead - maxKeysHeader - frameBytes)
	// firstWait and lastWait bound the time after which a silent node is sent the same again.
	firstWait, lastWait = 50 * time.Millisecond, time.Second
)

// isLate reports whether the answer is overdue.
func (f *flow) isLate(now time.Duration) bool { return now >= f.resendAt && f.resendAt > 0 }

// rewind has everything sent again that is not known to have arrived.
func (f *flow) rewind() {
	f.out.sent, f.probing = 0, true
	f.wait = min(2*f.wait, lastWait)
	f.resendAt = 0
}

// frames yields what there is room for in the window, a message at a time, with its offset.
func (f *flow) frames(yield func(offset uint64, data []byte) bool) {
	room := window
	if f.probing {
		room = frameBytes
	}
	for f.out.sent < min(len(f.out.bytes), room) {
		from := f.out.sent
		f.out.sent += min(len(f.out.bytes)-from, frameBytes)
		if !yield(f.out.acknowledged+uint64(from), f.out.bytes[from:f.out.sent]) {
			return
		}
	}
}

// sent notes that a message has left.
func (f *flow) sent(now time.Duration) {
	if f.resendAt == 0 {
		f.resendAt = now + f.wait
	}
}

// answered notes how much has arrived. It reports false if that was known before, and more.
func (f *flow) answered(now time.Duration, offset uint64) bool {
	if !f.out.received(offset) {
		return false
	}
	f.heard, f.wait, f.probing = now, firstWait, false
	f.resendAt = now + f.wait
	return true
}

// outbound is the source's end of the stream.
type outbound struct {
	// bytes are those that the target is not known to have. The first one is at offset acknowledged. They lie in memory, behind so many bytes that the target
	// has, unless they have grown out of it.
	bytes        []byte
	acknowledged uint64
	memory       []byte
	behind       int
	// sent is how many of the bytes are under way.
	sent int
	// item is where the item begins that is being written, if writing is set.
	item    int
	writing bool
}

// begin begins an item, unless one of that kind is being written.
func (o *outbound) begin(kind byte) {
	if o.writing && o.bytes[o.item] == kind {
		return
	}
	o.end()
	o.item, o.writing = len(o.bytes), true
	o.bytes = append(o.bytes, kind, 0, 0, 0, 0)
}

// end ends the item that is being written.
func (o *outbound) end() {
	if o.writing {
		binary.BigEndian.PutUint32(o.bytes[o.item+1:], uint32(len(o.bytes)-o.item-itemHeader))
		o.writing = false
	}
}

// received notes how much the target has. It reports false if the target has less than it had.
func (o *outbound) received(offset uint64) bool {
	if offset < o.acknowledged || offset-o.acknowledged > uint64(len(o.bytes)) {
		return false
	}
	count := int(offset - o.acknowledged)
	if cap(o.bytes) != cap(o.memory)-o.behind { // append has moved them
		o.memory, o.behind = o.bytes, 0
	}
	o.bytes, o.acknowledged, o.sent = o.bytes[count:], offset, max(o.sent-count, 0)
	o.item -= count
	o.behind += count
	o.reuse()
	return true
}

// reuse moves the bytes to the beginning of their memory once that costs no more than what the target has taken since the last time, so that the stream goes on there.
func (o *outbound) reuse() {
	switch {
	case len(o.bytes) == 0 && cap(o.memory) > maxKept:
		o.bytes, o.memory, o.behind = nil, nil, 0
	case o.behind >= len(o.bytes):
		o.bytes, o.behind = append(o.memory[:0], o.bytes...), 0
	}
}

// maxKept bounds the memory that an empty stream keeps for what comes next.
const maxKept = 4 * window

// inbound is the receiver's end of a stream.
type inbound struct {
	// received is how much of it has come, partial the item of which the end is missing.
	received uint64
	partial  []byte
}

// isNew reports whether a message has the next bytes of the stream.
func (in *inbound) isNew(offset uint64, data []byte) bool {
	return offset <= in.received && in.received-offset < uint64(len(data))
}

// take takes what is new in a message, and gives the items that are whole by that to a function.
func (in *inbound) take(offset uint64, data []byte, item func(kind byte, body []byte) error) (err error) {
	if in.isNew(offset, data) {
		fresh := data[in.received-offset:]
		in.received += uint64(len(fresh))
		in.partial, err = eachItem(append(in.partial, fresh...), item)
		in.fit()
	}
	return err
}

// fit allocates the memory for a large item at once, because growing by steps leaves several times
// its size as garbage, and frees it when the item is complete.
func (in *inbound) fit() {
	switch {
	case cap(in.partial) > maxKept && len(in.partial) <= window:
		in.partial = slices.Clone(in.partial)
	case len(in.partial) > window:
		size := min(uint64(binary.BigEndian.Uint32(in.partial[1:]))+itemHeader+frameBytes, math.MaxInt32)
		if int(size) > cap(in.partial) {
			in.partial = append(make([]byte, 0, size), in.partial...)
		}
	}
}

// eachItem gives the items that are whole to a function, and returns the rest.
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
	if len(rest) == len(stream) { // a large item must not be moved at each of its frames
		return stream, nil
	}
	return append(stream[:0], rest...), nil
}
