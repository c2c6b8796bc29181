package clientio

import (
	"bytes"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

// driverHarness is a client driver whose loop is the test.
type driverHarness struct {
	Driver
	t       *testing.T
	address string
	options Options
}

func newDriverHarness(t *testing.T, loop string) *driverHarness {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	options := Options{
		MaxClients: 10, Throttle: DefaultThrottle,
		Class: func(core.ClientID) settings.OutputClass { return settings.NormalOutput },
		Clock: func() time.Duration { return time.Since(began) },
	}
	address := listener.Addr().String()
	d, err := New(config.LoopKind(loop), []net.Listener{listener}, options, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.Shutdown(0) })
	return &driverHarness{d, t, address, options}
}

// rounds takes rounds until one is as it should be.
func (h *driverHarness) rounds(ready func(*Events) bool) {
	for !ready(h.Wait(core.Never)) {
		continue
	}
}

// connect opens a connection and returns its two ends.
func (h *driverHarness) connect() (*servertest.Client, core.ClientID) {
	h.t.Helper()
	c := servertest.Dial(h.t, h.address)
	var id core.ClientID
	h.rounds(func(r *Events) bool {
		for _, opened := range r.Opened {
			id = opened.Client
			if opened.Remote.String() != c.Conn.LocalAddr().String() || opened.Local.String() != h.address {
				h.t.Errorf("opened from %v to %v", opened.Remote, opened.Local)
			}
		}
		return len(r.Opened) > 0
	})
	return c, id
}

// sendLent sends bytes that are overwritten after the flush, as the node's are.
func (h *driverHarness) sendLent(id core.ClientID, parts ...[]byte) {
	var lent [][]byte
	for _, part := range parts {
		lent = append(lent, bytes.Clone(part))
		h.Send(id, lent[len(lent)-1], false)
	}
	h.Flush()
	for _, part := range lent {
		clear(part)
	}
}

// TestOutputKeepsOrder sends in all ways at once: lent, joined, left to a writer, and queued behind one.
func TestOutputKeepsOrder(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		h := newDriverHarness(t, loop)
		c, id := h.connect()
		h.sendLent(id, []byte("one,"), []byte("two,"), []byte("three;"))
		large := bytes.Repeat([]byte("0123456789abcdef"), 1<<20)
		h.sendLent(id, large)
		h.Send(id, large, true)
		h.sendLent(id, large)
		h.sendLent(id, []byte("more,"), []byte("and more."))
		h.ReportDrained(id)
		h.Flush()
		want := slices.Concat([]byte("one,two,three;"), large, large, large, []byte("more,and more."))
		read := make(chan []byte)
		go func() {
			got := make([]byte, len(want))
			_, _ = io.ReadFull(c.Conn, got) // what is missing shows in the comparison
			read <- got
		}()
		h.rounds(func(r *Events) bool { return slices.Contains(r.Drained, id) })
		if !bytes.Equal(<-read, want) {
			t.Error("the bytes do not arrive as they were sent")
		}
	})
}

// TestDrainedAtOnce reports a client whose socket takes everything.
func TestDrainedAtOnce(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		h := newDriverHarness(t, loop)
		_, id := h.connect()
		h.Send(id, []byte("short"), false)
		h.ReportDrained(id)
		h.Flush()
		if r := h.Wait(core.Never); !slices.Equal(r.Drained, []core.ClientID{id}) {
			t.Errorf("drained: %v", r.Drained)
		}
	})
}

// TestHalfClosedClientGetsItsReplies has a client that says that it will send no more, and takes its time to read.
func TestHalfClosedClientGetsItsReplies(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		h := newDriverHarness(t, loop)
		c, id := h.connect()
		c.Send("input")
		if err := c.Conn.CloseWrite(); err != nil {
			t.Fatal(err)
		}
		reply := bytes.Repeat([]byte("0123456789abcdef"), 1<<20)
		var input []byte
		h.rounds(func(r *Events) bool {
			for _, in := range r.Batch.Inputs {
				input = append(input, in.Bytes...)
				h.sendLent(in.Client, reply)
			}
			return slices.Contains(r.Closed, core.ClientClosed{Client: id})
		})
		if string(input) != "input" {
			t.Errorf("the input is %q", input)
		}
		read := make(chan []byte)
		go func() {
			got, _ := io.ReadAll(c.Conn) // what is missing shows in the comparison
			read <- got
		}()
		var got []byte
		for got == nil {
			h.Wait(h.options.Clock() + time.Millisecond)
			select {
			case got = <-read:
			default:
			}
		}
		if !bytes.Equal(got, reply) {
			t.Errorf("%d of %d bytes arrive", len(got), len(reply))
		}
	})
}

// TestNumbersAreReusedAfterTheirEnd checks that the number of a client that is going is nobody else's yet.
func TestNumbersAreReusedAfterTheirEnd(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		h := newDriverHarness(t, loop)
		first, a := h.connect()
		_, b := h.connect()
		if a == b {
			t.Fatalf("two clients are both %d", a)
		}
		first.Close()
		h.rounds(func(r *Events) bool { return slices.Contains(r.Closed, core.ClientClosed{Client: a}) })
		third, c := h.connect()
		if c != a {
			t.Errorf("the third client is %d, not %d", c, a)
		}
		h.Send(c, []byte("bye"), false)
		h.Finish(c)
		h.Flush()
		got, err := io.ReadAll(third.Conn)
		if string(got) != "bye" || err != nil {
			t.Errorf("a client that is finished reads %q, %v", got, err)
		}
	})
}

func TestAlarm(t *testing.T) {
	rang := make(chan struct{}, 1)
	var a alarm
	a.init(func() { rang <- struct{}{} })
	began := time.Now()
	now := func() time.Duration { return time.Since(began) }
	if a.set(now(), now()) {
		t.Error("a deadline that has come is waited for")
	}
	if !a.set(now()+time.Hour, now()) || !a.set(now()+time.Millisecond, now()) {
		t.Error("a deadline in the future is not waited for")
	}
	<-rang // for the nearer one
	if !a.set(core.Never, now()) {
		t.Error("no deadline is not waited for")
	}
	if !a.set(now()+time.Millisecond, now()) {
		t.Error("a deadline in the future is not waited for")
	}
	<-rang
}

func TestBufferPool(t *testing.T) {
	var p bufferPool
	var out [][]byte
	for range maxLargeOut {
		out = append(out, p.get(true))
	}
	if len(out[0]) != largeBuffer || len(p.get(true)) != smallBuffer || len(p.get(false)) != smallBuffer {
		t.Error("large buffers are not bounded")
	}
	for _, buffer := range out {
		p.put(buffer)
	}
	if len(p.large) != maxLargeKept || p.largeOut != 0 {
		t.Errorf("%d large buffers are kept, %d in use", len(p.large), p.largeOut)
	}
	if len(p.get(true)) != largeBuffer {
		t.Error("a large buffer that was given back is not given out")
	}
}

func TestRefusals(t *testing.T) {
	o := Options{LocalOnly: true, MaxClients: 1}
	for remote, want := range map[string]string{"10.0.0.1": protectedMode, "::ffff:127.0.0.1": "", "::1": "", "fe80::1": protectedMode} {
		if got := o.refusal(&Origin{remote: netip.AddrPortFrom(netip.MustParseAddr(remote), 1)}, 0); got != want {
			t.Errorf("%s is told %q", remote, got)
		}
	}
	if got := o.refusal(&Origin{remote: netip.AddrPortFrom(netip.MustParseAddr("::1"), 1)}, 1); got != tooManyClients {
		t.Errorf("one too many is told %q", got)
	}
}

// A dump or a TLS handshake may hand over its socket while the server stops. Its goroutine must see
// the end of the connection, because the server waits for it.
func TestAdoptAfterShutdownClosesTheSocket(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		options := Options{MaxClients: 1, Clock: func() time.Duration { return 0 }}
		d, err := New(config.LoopKind(loop), nil, options, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		d.Shutdown(0)
		inner, outer, err := SocketPair()
		if err != nil {
			t.Fatal(err)
		}
		defer inner.Close()
		d.Adopt(outer, Origin{Path: "test"})
		if err := inner.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadAll(inner); err != nil {
			t.Errorf("the socket stays open: %v", err)
		}
	})
}
