package transporttest

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/transport"
)

// Run runs the contract suite, with a new network for each test.
func Run(t *testing.T, newHarness func(t *testing.T) Harness) {
	for _, test := range []struct {
		name string
		run  func(t *testing.T, p *pair)
	}{
		{"datagrams arrive whole, from their sender's address", testDatagram},
		{"the largest datagram arrives", testLargestDatagram},
		{"a datagram that is too long panics", testOversizedDatagram},
		{"a datagram to nowhere is dropped silently", testDatagramToNowhere},
		{"a receiver may call the bus", testEcho},
		{"a stream opens on both sides", testStreamOpens},
		{"a stream carries bytes in order, both ways", testStreamBytes},
		{"slices may be reused", testSlicesAreCopied},
		{"streams do not mix", testStreamsDoNotMix},
		{"the opener closes, the bytes arrive first", testOpenerCloses},
		{"the acceptor closes, the bytes arrive first", testAcceptorCloses},
		{"a closed stream delivers no more data", testCloseWhileReceiving},
		{"both sides close", testBothClose},
		{"a stream to nowhere is refused, once", testRefused},
		{"a stream is closed before it is open", testCloseWhileOpening},
		{"closed and unknown streams are ignored", testUnknownStreams},
		{"a closed bus is silent and its peers are notified", testBusClose},
		{"a bus closes with streams opening", testBusCloseWhileOpening},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(t, newPair(t, newHarness(t))) })
	}
}

// A pair is two buses that can reach each other.
type pair struct {
	Harness
	left, right         transport.Bus
	atLeft, atRight     *Recorder
	leftAddr, rightAddr transport.Address
}

func newPair(t *testing.T, h Harness) *pair {
	p := &pair{Harness: h, atLeft: newRecorder(t, "left"), atRight: newRecorder(t, "right")}
	p.left, p.right = h.NewBus(p.atLeft), h.NewBus(p.atRight)
	p.leftAddr, p.rightAddr = p.left.LocalAddress(), p.right.LocalAddress()
	if p.leftAddr == p.rightAddr {
		t.Fatalf("both buses are at %v", p.leftAddr)
	}
	return p
}

// drain opens and closes a stream from a third bus to each side. That gives anything else in flight
// a chance to arrive and be checked by the Recorders.
func (p *pair) drain(t *testing.T) {
	t.Helper()
	atThird := newRecorder(t, "third")
	third := p.NewBus(atThird)
	for _, to := range []transport.Address{p.leftAddr, p.rightAddr} {
		id := third.OpenStream(to)
		third.CloseStream(id)
		p.Run(func() bool { return atThird.got(id).closed })
	}
}

// open opens the n-th stream from left to right and waits until both sides have reported it.
func (p *pair) open(n int) (left, right transport.StreamID) {
	left = p.left.OpenStream(p.rightAddr)
	p.Run(func() bool { return p.atLeft.got(left).opened && p.atRight.inbound(n).opened })
	return left, p.atRight.inbound(n).id
}

// pattern returns n bytes in which loss, duplication and reordering are detectable.
func pattern(n, seed int) []byte {
	data := make([]byte, n)
	state := uint32(seed)*2654435761 + 1
	for i := range data {
		state = state*1664525 + 1013904223
		data[i] = byte(state >> 24)
	}
	return data
}

func testDatagram(t *testing.T, p *pair) {
	p.left.SendDatagram(p.rightAddr, []byte("ping"))
	p.Run(func() bool { return len(p.atRight.datagrams) == 1 })
	got := p.atRight.datagrams[0]
	if string(got.data) != "ping" || got.from != p.leftAddr {
		t.Errorf("right got %q from %v, want \"ping\" from %v", got.data, got.from, p.leftAddr)
	}
	p.right.SendDatagram(got.from, []byte("ack"))
	p.Run(func() bool { return len(p.atLeft.datagrams) == 1 })
	if got := p.atLeft.datagrams[0]; string(got.data) != "ack" || got.from != p.rightAddr {
		t.Errorf("left got %q from %v, want \"ack\" from %v", got.data, got.from, p.rightAddr)
	}
}

func testLargestDatagram(t *testing.T, p *pair) {
	want := pattern(p.left.MaxDatagram(), 1)
	p.left.SendDatagram(p.rightAddr, want)
	p.Run(func() bool { return len(p.atRight.datagrams) == 1 })
	if !bytes.Equal(p.atRight.datagrams[0].data, want) {
		t.Error("the datagram arrived changed")
	}
}

func testOversizedDatagram(t *testing.T, p *pair) {
	defer func() {
		if recover() == nil {
			t.Error("no panic")
		}
	}()
	p.left.SendDatagram(p.rightAddr, make([]byte, p.left.MaxDatagram()+1))
}

func testDatagramToNowhere(t *testing.T, p *pair) {
	for range 3 {
		p.left.SendDatagram(p.Unreachable(), []byte("anyone?"))
	}
	testDatagram(t, p)
}

func testEcho(t *testing.T, p *pair) {
	p.Run(func() bool { // inside Run, so that no receiver call overlaps
		p.atRight.echo = p.right
		return true
	})
	p.left.SendDatagram(p.rightAddr, []byte("again"))
	id := p.left.OpenStream(p.rightAddr)
	p.left.SendStream(id, []byte("and again"))
	p.Run(func() bool { return len(p.atLeft.datagrams) == 1 && len(p.atLeft.got(id).data) == len("and again") })
	if got := p.atLeft.datagrams[0].data; string(got) != "again" {
		t.Errorf("datagram echoed as %q", got)
	}
	if got := p.atLeft.got(id).data; string(got) != "and again" {
		t.Errorf("stream echoed as %q", got)
	}
	p.left.CloseStream(id)
	p.Run(func() bool { return p.atLeft.got(id).closed && p.atRight.inbound(0).closed })
}

func testStreamOpens(t *testing.T, p *pair) {
	left, right := p.open(0)
	opener, acceptor := p.atLeft.got(left), p.atRight.got(right)
	if opener.inbound || opener.peer != p.rightAddr {
		t.Errorf("the opener got %+v, want an outbound stream to %v", *opener, p.rightAddr)
	}
	if !acceptor.inbound || acceptor.peer.Addr() != p.leftAddr.Addr() {
		t.Errorf("the acceptor got %+v, want an inbound stream from %v", *acceptor, p.leftAddr.Addr())
	}
}

func testStreamBytes(t *testing.T, p *pair) {
	left, right := p.open(0)
	there, back := pattern(1<<20, 2), pattern(300_000, 3)
	for rest, n := there, 1; len(rest) > 0; n = n*3 + 1 {
		n = min(n, len(rest))
		p.left.SendStream(left, rest[:n])
		rest = rest[n:]
	}
	p.right.SendStream(right, back)
	p.Run(func() bool {
		return len(p.atRight.got(right).data) >= len(there) && len(p.atLeft.got(left).data) >= len(back)
	})
	if !bytes.Equal(p.atRight.got(right).data, there) || !bytes.Equal(p.atLeft.got(left).data, back) {
		t.Error("the bytes arrived changed")
	}
}

func testSlicesAreCopied(t *testing.T, p *pair) {
	data := []byte("mine")
	id := p.left.OpenStream(p.rightAddr)
	p.left.SendStream(id, data)
	p.left.SendDatagram(p.rightAddr, data)
	copy(data, "xxxx")
	p.Run(func() bool { return len(p.atRight.datagrams) == 1 && len(p.atRight.inbound(0).data) == 4 })
	if got := p.atRight.datagrams[0].data; string(got) != "mine" {
		t.Errorf("datagram arrived as %q", got)
	}
	if got := p.atRight.inbound(0).data; string(got) != "mine" {
		t.Errorf("stream arrived as %q", got)
	}
}

func testStreamsDoNotMix(t *testing.T, p *pair) {
	const streams, rounds = 8, 20
	var ids [streams]transport.StreamID
	for i := range ids {
		ids[i] = p.left.OpenStream(p.rightAddr)
		for _, other := range ids[:i] {
			if ids[i] == other || ids[i] == 0 {
				t.Fatalf("stream id %d was given out before, or is zero", ids[i])
			}
		}
	}
	for round := range rounds {
		for i, id := range ids {
			p.left.SendStream(id, fmt.Appendf(nil, "%d:%d ", i, round))
		}
	}
	for _, id := range ids {
		p.left.CloseStream(id)
	}
	p.Run(func() bool {
		n := 0
		for _, s := range p.atRight.streams {
			if s.closed {
				n++
			}
		}
		return n == streams
	})
	seen := map[string]bool{}
	for _, s := range p.atRight.streams {
		seen[string(s.data)] = true
	}
	for i := range ids {
		var want []byte
		for round := range rounds {
			want = fmt.Appendf(want, "%d:%d ", i, round)
		}
		if !seen[string(want)] {
			t.Errorf("no stream arrived with just the bytes of stream %d", i)
		}
	}
}

func testOpenerCloses(t *testing.T, p *pair) {
	want := pattern(200_000, 4)
	left := p.left.OpenStream(p.rightAddr)
	p.left.SendStream(left, want)
	p.left.CloseStream(left)
	p.Run(func() bool { return p.atLeft.got(left).closed && p.atRight.inbound(0).closed })
	p.drain(t)
	if s := p.atRight.inbound(0); !bytes.Equal(s.data, want) || s.reason != nil {
		t.Errorf("the acceptor got %d bytes of %d and the reason %v, want all and none", len(s.data), len(want), s.reason)
	}
	if s := p.atLeft.got(left); s.reason != nil {
		t.Errorf("the opener got the reason %v", s.reason)
	}
}

func testAcceptorCloses(t *testing.T, p *pair) {
	left, right := p.open(0)
	want := pattern(200_000, 5)
	p.right.SendStream(right, want)
	p.right.CloseStream(right)
	p.Run(func() bool { return p.atLeft.got(left).closed && p.atRight.got(right).closed })
	p.drain(t)
	if s := p.atLeft.got(left); !bytes.Equal(s.data, want) || s.reason != nil {
		t.Errorf("the opener got %d bytes of %d and the reason %v, want all and none", len(s.data), len(want), s.reason)
	}
	if s := p.atRight.got(right); s.reason != nil {
		t.Errorf("the acceptor got the reason %v", s.reason)
	}
}

func testCloseWhileReceiving(t *testing.T, p *pair) {
	left, right := p.open(0)
	p.Run(func() bool { // inside Run, so that no receiver call overlaps
		p.atLeft.closer = p.left
		return true
	})
	p.right.SendStream(right, pattern(1<<20, 6))
	p.Run(func() bool { return p.atLeft.got(left).closed && p.atRight.got(right).closed })
	p.drain(t)
}

func testBothClose(t *testing.T, p *pair) {
	left, right := p.open(0)
	p.left.CloseStream(left)
	p.right.CloseStream(right)
	p.Run(func() bool { return p.atLeft.got(left).closed && p.atRight.got(right).closed })
	p.drain(t)
}

func testRefused(t *testing.T, p *pair) {
	id := p.left.OpenStream(p.Unreachable())
	p.left.SendStream(id, []byte("anyone?"))
	p.Run(func() bool { return p.atLeft.got(id).closed })
	p.drain(t)
	if s := p.atLeft.got(id); s.opened || !errors.Is(s.reason, transport.ErrRefused) {
		t.Errorf("got %+v, want a refused stream that was never open", *s)
	}
}

func testCloseWhileOpening(t *testing.T, p *pair) {
	for _, to := range []transport.Address{p.rightAddr, p.Unreachable()} {
		id := p.left.OpenStream(to)
		p.left.CloseStream(id)
		p.Run(func() bool { return p.atLeft.got(id).closed })
	}
	p.drain(t)
}

func testUnknownStreams(t *testing.T, p *pair) {
	left, right := p.open(0)
	p.left.CloseStream(left)
	p.Run(func() bool { return p.atLeft.got(left).closed && p.atRight.got(right).closed })
	for _, id := range []transport.StreamID{0, left, 1 << 60} {
		p.left.SendStream(id, []byte("lost"))
		p.left.CloseStream(id)
	}
	p.drain(t)
	if n := len(p.atLeft.got(left).data) + len(p.atRight.got(right).data); n != 0 {
		t.Errorf("%d bytes arrived on a closed stream", n)
	}
}

func testBusClose(t *testing.T, p *pair) {
	_, right := p.open(0)
	if err := p.left.Close(); err != nil {
		t.Errorf("Close: %v", err)
	}
	p.Run(func() bool {
		p.atLeft.silent = true // set inside Run, after Close has returned
		return p.atRight.got(right).closed
	})
	if err := p.left.Close(); err != nil {
		t.Errorf("second Close: %v", err)
	}
	p.left.SendDatagram(p.rightAddr, []byte("late"))
	id := p.left.OpenStream(p.rightAddr)
	p.left.SendStream(id, []byte("late"))
	p.left.CloseStream(id)
	p.right.SendDatagram(p.leftAddr, []byte("nobody there"))
	refused := p.right.OpenStream(p.leftAddr)
	p.Run(func() bool { return p.atRight.got(refused).closed })
	if s := p.atRight.got(refused); s.opened || s.reason == nil {
		t.Errorf("a stream to a closed bus: %+v, want a failed open", *s)
	}
	if len(p.atRight.datagrams) != 0 {
		t.Error("a closed bus sent a datagram")
	}
}

func testBusCloseWhileOpening(t *testing.T, p *pair) {
	for range 5 {
		p.left.SendStream(p.left.OpenStream(p.rightAddr), []byte("soon gone"))
		p.left.OpenStream(p.Unreachable())
	}
	if err := p.left.Close(); err != nil {
		t.Errorf("Close: %v", err)
	}
	p.Run(func() bool {
		p.atLeft.silent = true
		for _, s := range p.atRight.streams {
			if !s.closed {
				return false
			}
		}
		return true
	})
}
