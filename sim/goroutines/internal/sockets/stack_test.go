//go:build linux && (amd64 || arm64)

package sockets

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/poll"
	"github.com/ember-cluster/ember/transport"
	"golang.org/x/sys/unix"
)

func TestHalfCloseArrivesAfterTheData(t *testing.T) {
	a, b := newTestHosts(t)
	dialed, accepted := a.connect(b)
	a.expect(0, dialed, unix.SYS_WRITE, []byte("request"))
	a.expect(0, dialed, unix.SYS_SHUTDOWN, unix.SHUT_WR)
	if data, end := b.read(accepted), b.read(accepted); data != "request" || end != "" {
		t.Errorf("the server reads %q and %q", data, end)
	}
	b.expect(0, accepted, unix.SYS_WRITE, []byte("reply"))
	if got := a.read(dialed); got != "reply" {
		t.Errorf("the client reads %q", got)
	}
}

func TestWriterWaitsForTheReader(t *testing.T) {
	const window = 1 << 20
	a, b := newTestHosts(t)
	dialed, accepted := a.connect(b)
	if n := a.expect(0, dialed, unix.SYS_WRITE, make([]byte, 2*window)); n != window {
		t.Errorf("the first write takes %d bytes, want %d", n, window)
	}
	a.expect(unix.EAGAIN, dialed, unix.SYS_WRITE, []byte("more"))
	if dialed.Source().Events()&poll.Writable != 0 {
		t.Error("the socket is writable with a full window")
	}
	if n := len(b.read(accepted)); n != window {
		t.Errorf("the server reads %d bytes, want %d", n, window)
	}
	if dialed.Source().Events()&poll.Writable == 0 {
		t.Error("the socket is not writable after the read")
	}
}

func TestCloseWithUnreadDataResets(t *testing.T) {
	a, b := newTestHosts(t)
	dialed, accepted := a.connect(b)
	a.expect(0, dialed, unix.SYS_WRITE, []byte("unread"))
	b.do(accepted.Close)
	a.expect(unix.ECONNRESET, dialed, unix.SYS_READ, make([]byte, 1))
	a.expect(unix.EPIPE, dialed, unix.SYS_WRITE, []byte("more"))
	if !slices.Equal(a.signals, []unix.Signal{unix.SIGPIPE}) {
		t.Errorf("the signals are %v", a.signals)
	}
}

func TestDialToAClosedPortIsRefused(t *testing.T) {
	a, b := newTestHosts(t)
	s := a.socket(unix.SOCK_STREAM)
	a.expect(unix.EINPROGRESS, s, unix.SYS_CONNECT, b.address(80))
	a.expect(unix.ECONNREFUSED, s, unix.SYS_CONNECT, b.address(80))
}

func TestDialIntoAPartitionTimesOutAsOnLinux(t *testing.T) {
	a, b := newTestHosts(t)
	if err := a.host.World().Apply(sim.Fault{Kind: sim.FaultPartition, Hosts: []string{"b"}}); err != nil {
		t.Fatal(err)
	}
	s := a.socket(unix.SOCK_STREAM)
	a.expect(unix.EINPROGRESS, s, unix.SYS_CONNECT, b.address(80))
	a.wait(120 * time.Second)
	a.expect(unix.EALREADY, s, unix.SYS_CONNECT, b.address(80))
	a.wait(15 * time.Second)
	a.expect(unix.ETIMEDOUT, s, unix.SYS_CONNECT, b.address(80))
}

func TestPortIsFreeAfterAClose(t *testing.T) {
	a, _ := newTestHosts(t)
	first, second := a.socket(unix.SOCK_DGRAM), a.socket(unix.SOCK_DGRAM)
	a.expect(0, first, unix.SYS_BIND, a.address(53))
	a.expect(unix.EADDRINUSE, second, unix.SYS_BIND, a.address(53))
	a.do(first.Close)
	a.expect(0, second, unix.SYS_BIND, a.address(53))
}

func TestDatagramsArriveWhole(t *testing.T) {
	a, b := newTestHosts(t)
	receiver := b.socket(unix.SOCK_DGRAM)
	b.expect(0, receiver, unix.SYS_BIND, b.address(53))
	for _, from := range []*testHost{a, b} {
		sender := from.socket(unix.SOCK_DGRAM)
		for _, size := range []int{0, 1, transport.MaxDatagram - 1, transport.MaxDatagram, maxDatagram4} {
			data := make([]byte, size)
			random.Derive(1, "data").Fill(data)
			from.expect(0, sender, unix.SYS_SENDTO, data, 0, b.address(53))
			if got := b.read(receiver); got != string(data) {
				t.Errorf("%d bytes from %s arrive as %d other bytes", size, from.host.Name(), len(got))
			}
		}
		from.expect(unix.EMSGSIZE, sender, unix.SYS_SENDTO, make([]byte, maxDatagram4+1), 0, b.address(53))
	}
}
