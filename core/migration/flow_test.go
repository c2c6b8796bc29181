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
	// perFrame is how long a full message takes, and freeAt is when the last one has arrived.
	perFrame, freeAt time.Duration
	queue            []linkFrame
	// loses reports whether the nth message is lost. It may be nil.
	loses    func(n int) bool
	messages int
	received uint64
	// carried counts the bytes that were not lost.
	carried uint64
}

type linkFrame struct {
	from, to uint64
	arrives  time.Duration
}

func (l *slowLink) send(now time.Duration, offset uint64, size int) {
	l.messages++
	if l.loses != nil && l.loses(l.messages) {
		return
	}
	l.freeAt = max(l.freeAt, now) + l.perFrame*time.Duration(size)/frameBytes
	l.queue = append(l.queue, linkFrame{offset, offset + uint64(size), l.freeAt})
	l.carried += uint64(size)
}

// transmit sends a stream of the given size, and returns how long that takes, up to ten minutes.
func (l *slowLink) transmit(size int) (now time.Duration) {
	f := flow{wait: firstWait, out: outbound{bytes: make([]byte, size)}}
	for ; len(f.out.bytes) > 0 && now < 10*time.Minute; now += time.Millisecond {
		if len(l.queue) > 0 && now >= l.queue[0].arrives {
			if next := l.queue[0]; next.from <= l.received {
				l.received = max(l.received, next.to)
			}
			l.queue = l.queue[1:]
			f.answered(now, l.received)
		}
		if f.isLate(now) {
			f.timeOut()
		}
		for offset, data := range f.frames(0) {
			l.send(now, offset, len(data))
			f.sent(now)
		}
		if f.resendAt == 0 {
			l.send(now, f.ask(), 0)
			f.sent(now)
		}
	}
	return now
}

func TestSlowLinkCarriesEachByteOnce(t *testing.T) {
	const size = 128 * frameBytes
	for _, perFrame := range []time.Duration{time.Millisecond, 20 * time.Millisecond, 60 * time.Millisecond, 500 * time.Millisecond} {
		link := slowLink{perFrame: perFrame, freeAt: 3 * firstWait}
		if took := link.transmit(size); link.received != size || link.carried != size {
			t.Errorf("at %v per frame, %d of %d bytes arrive in %v, and %d are sent", perFrame, link.received, size, took, link.carried)
		}
	}
}

// Any run of messages may be lost: the first, the last, or also the questions about them. What that
// costs does not grow with the stream.
func TestLostMessagesAreSentAgain(t *testing.T) {
	const frames = 160
	for _, perFrame := range []time.Duration{time.Millisecond, 100 * time.Millisecond} {
		for _, first := range []int{1, 2, 16, 17, 40, frames - 1, frames} {
			for _, count := range []int{1, 20} {
				link := slowLink{perFrame: perFrame, loses: func(n int) bool { return first <= n && n < first+count }}
				took := link.transmit(frames * frameBytes)
				if link.received != frames*frameBytes || link.carried > frames*frameBytes+4*window {
					t.Errorf("at %v per frame, without %d messages from number %d on, %d bytes arrive in %v, and %d are sent",
						perFrame, count, first, link.received, took, link.carried)
				}
			}
		}
	}
}

// After a lost message the receiver answers each later write with the same offset.
func TestAnswersAfterALossDoNotPostponeTheRetransmission(t *testing.T) {
	f := flow{wait: firstWait}
	retransmissions := 0
	for now := time.Duration(0); now < time.Second; now += 10 * time.Millisecond {
		if f.isLate(now) && f.timeOut() {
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
