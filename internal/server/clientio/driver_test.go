package clientio

import (
	"bytes"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

// driverHarness lets a test act as the event loop of a driver.
type driverHarness struct {
	Driver
	t       *testing.T
	address string
	options Options
	// origin is that of the clients of connectTLS.
	origin Origin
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
	return &driverHarness{Driver: d, t: t, address: address, options: options}
}

// waitUntil calls Wait until ready accepts the events.
func (h *driverHarness) waitUntil(ready func(*Events) bool) {
	for !ready(h.Wait(core.Never)) {
		continue
	}
}

// connect opens a connection and returns its two ends.
func (h *driverHarness) connect() (*servertest.Client, core.ClientID) {
	h.t.Helper()
	c := servertest.Dial(h.t, h.address)
	var id core.ClientID
	h.waitUntil(func(r *Events) bool {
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

// sendBorrowed sends bytes and overwrites them after the flush, as the node does.
func (h *driverHarness) sendBorrowed(id core.ClientID, parts ...[]byte) {
	var borrowed [][]byte
	for _, part := range parts {
		borrowed = append(borrowed, bytes.Clone(part))
		h.Send(id, borrowed[len(borrowed)-1], false)
	}
	h.Flush()
	for _, part := range borrowed {
		clear(part)
	}
}

// Output stays in order whether it is borrowed, joined, given to a writer or queued after one.
func TestOutputKeepsOrder(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		h := newDriverHarness(t, loop)
		c, id := h.connect()
		h.sendBorrowed(id, []byte("one,"), []byte("two,"), []byte("three;"))
		large := bytes.Repeat([]byte("0123456789abcdef"), 1<<20)
		h.sendBorrowed(id, large)
		h.Send(id, large, true)
		h.sendBorrowed(id, large)
		h.sendBorrowed(id, []byte("more,"), []byte("and more."))
		h.ReportDrained(id, 0)
		h.Flush()
		want := slices.Concat([]byte("one,two,three;"), large, large, large, []byte("more,and more."))
		read := make(chan []byte)
		go func() {
			got := make([]byte, len(want))
			_, _ = io.ReadFull(c.Conn, got) // an error shows up in the comparison
			read <- got
		}()
		h.waitUntil(func(r *Events) bool { return slices.Contains(r.Drained, id) })
		if !bytes.Equal(<-read, want) {
			t.Error("the received bytes differ from those sent")
		}
	})
}

// A client whose socket accepts everything is reported as drained in the next iteration.
func TestDrainedAtOnce(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		h := newDriverHarness(t, loop)
		_, id := h.connect()
		h.Send(id, []byte("short"), false)
		h.ReportDrained(id, 0)
		h.Flush()
		if r := h.Wait(core.Never); !slices.Equal(r.Drained, []core.ClientID{id}) {
			t.Errorf("drained: %v", r.Drained)
		}
	})
}

// A client that closes its write side and reads slowly still gets all its replies.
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
		h.waitUntil(func(r *Events) bool {
			for _, in := range r.Batch.Inputs {
				input = append(input, in.Bytes...)
				h.sendBorrowed(in.Client, reply)
			}
			return slices.Contains(r.Ended, id)
		})
		h.Finish(id)
		h.Flush()
		if string(input) != "input" {
			t.Errorf("the input is %q", input)
		}
		read := make(chan []byte)
		go func() {
			got, _ := io.ReadAll(c.Conn) // an error shows up in the comparison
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

// A client ID is reused only after its connection has ended.
func TestClientIDsAreReusedAfterClose(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		h := newDriverHarness(t, loop)
		first, a := h.connect()
		_, b := h.connect()
		if a == b {
			t.Fatalf("two clients are both %d", a)
		}
		first.Close()
		h.waitUntil(func(r *Events) bool { return slices.Contains(r.Ended, a) })
		h.Finish(a)
		h.Flush()
		third, c := h.connect()
		if c != a {
			t.Errorf("the third client is %d, not %d", c, a)
		}
		h.Send(c, []byte("bye"), false)
		h.Finish(c)
		h.Flush()
		got, err := io.ReadAll(third.Conn)
		if string(got) != "bye" || err != nil {
			t.Errorf("after Finish the client reads %q, %v", got, err)
		}
	})
}

func TestAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rang := make(chan struct{}, 1)
		var a alarm
		a.init(func() { rang <- struct{}{} })
		began := time.Now()
		now := func() time.Duration { return time.Since(began) }
		if a.set(now(), now()) {
			t.Error("set waits for a past deadline")
		}
		if !a.set(now()+time.Hour, now()) || !a.set(now()+time.Millisecond, now()) {
			t.Error("set does not wait for a future deadline")
		}
		<-rang // for the earlier deadline
		if !a.set(core.Never, now()) {
			t.Error("set does not wait for core.Never")
		}
		if !a.set(now()+time.Millisecond, now()) {
			t.Error("set does not wait for a future deadline")
		}
		<-rang
	})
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
		t.Error("get returns no large buffer after put")
	}
}

func TestRefusals(t *testing.T) {
	o := Options{LocalOnly: true, MaxClients: 1}
	for remote, want := range map[string]string{"10.0.0.1": protectedMode, "::ffff:127.0.0.1": "", "::1": "", "fe80::1": protectedMode} {
		if got := o.refusal(&Origin{Remote: netip.AddrPortFrom(netip.MustParseAddr(remote), 1)}, 0); got != want {
			t.Errorf("%s got %q", remote, got)
		}
	}
	if got := o.refusal(&Origin{Remote: netip.AddrPortFrom(netip.MustParseAddr("::1"), 1)}, 1); got != tooManyClients {
		t.Errorf("the client beyond maxclients got %q", got)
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
