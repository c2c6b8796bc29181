package migration

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"
)

// TestOutboundKeepsItsBytes writes to a stream that is acknowledged at intervals, and compares the
// buffer with what was written.
func TestOutboundKeepsItsBytes(t *testing.T) {
	source := rand.New(rand.NewPCG(1, 2))
	var o outbound
	var written []byte
	grown := 0
	for range 10_000 {
		chunk := make([]byte, source.IntN(100))
		for i := range chunk {
			chunk[i] = byte(source.Uint32())
		}
		before := cap(o.memory)
		o.bytes, written = append(o.bytes, chunk...), append(written, chunk...)
		if !o.received(o.acknowledged + uint64(source.IntN(len(o.bytes)+1))) {
			t.Fatal("an acknowledgement was rejected")
		}
		if cap(o.memory) != before {
			grown++
		}
		if want := written[o.acknowledged:]; !bytes.Equal(o.bytes, want) {
			t.Fatalf("%d bytes after %d are not what was written: want %d", len(o.bytes), o.acknowledged, len(want))
		}
	}
	if grown > 20 {
		t.Errorf("the stream has needed new memory %d times", grown)
	}
}

// An item stays open between steps, and a peer cannot acknowledge bytes of it, which were not sent.
func TestOpenItemIsNotAcknowledged(t *testing.T) {
	var o outbound
	o.begin(itemPagesEnd)
	o.begin(itemMutations)
	if o.received(itemHeader+1) || !o.received(itemHeader) {
		t.Error("the acknowledgements must end where the open item begins")
	}
}

// slowLink carries one message at a time to a receiver, whose answers arrive at once.
type slowLink struct {
	// perFrame is how long a message takes, and freeAt is when the next one arrives.
	perFrame, freeAt time.Duration
	queue            []linkFrame
	received         uint64
	carried          int
}

type linkFrame struct{ from, to uint64 }

// transmit sends a stream of the given size, and returns how long that takes, up to a minute.
func (l *slowLink) transmit(size int) (now time.Duration) {
	f := flow{wait: firstWait, out: outbound{bytes: make([]byte, size)}}
	for ; len(f.out.bytes) > 0 && now < time.Minute; now += time.Millisecond {
		if len(l.queue) > 0 && now >= l.freeAt {
			if next := l.queue[0]; next.from <= l.received {
				l.received = max(l.received, next.to)
			}
			l.queue = l.queue[1:]
			l.freeAt = now + l.perFrame
			l.carried++
			f.answered(now, l.received)
		}
		if f.isLate(now) {
			f.rewind()
		}
		for offset, data := range f.frames(0) {
			l.queue = append(l.queue, linkFrame{offset, offset + uint64(len(data))})
			f.sent(now)
		}
	}
	return now
}

// A late answer makes the sender repeat a window. The answers to those duplicates acknowledge
// nothing, and must not cause more duplicates.
func TestOneLateAnswerDoesNotCongestASlowLink(t *testing.T) {
	const frames = 256
	for _, perFrame := range []time.Duration{time.Millisecond, 5 * time.Millisecond, 20 * time.Millisecond} {
		link := slowLink{perFrame: perFrame, freeAt: firstWait + 10*time.Millisecond}
		took := link.transmit(frames * frameBytes)
		if link.carried > frames+2*window/frameBytes {
			t.Errorf("at %v per frame, %d frames take %d messages and %v", perFrame, frames, link.carried, took)
		}
	}
}

// After a lost message the receiver answers each later write with the same offset. Such answers may
// postpone the retransmission only once for each earlier one.
func TestAnswersAfterALossDoNotPostponeTheRetransmission(t *testing.T) {
	f := flow{wait: firstWait}
	retransmissions := 0
	for now := time.Duration(0); now < time.Second; now += 10 * time.Millisecond {
		if f.isLate(now) {
			f.rewind()
			retransmissions++
		}
		f.out.bytes = append(f.out.bytes, "a write"...)
		for range f.frames(0) {
			f.sent(now)
			f.answered(now, 0)
		}
	}
	if retransmissions < 10 {
		t.Errorf("%d retransmissions in a second", retransmissions)
	}
}
