package udp

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/transport"
)

// discard is a receiver that ignores everything.
type discard struct{}

func (discard) Datagram(transport.Address, []byte)                       {}
func (discard) StreamOpened(transport.StreamID, transport.Address, bool) {}
func (discard) StreamData(transport.StreamID, []byte)                    {}
func (discard) StreamClosed(transport.StreamID, error)                   {}

func listen(t *testing.T, receiver transport.Receiver) *Bus {
	t.Helper()
	bus, err := Listen(netip.MustParseAddrPort("127.0.0.1:0"), receiver, Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { bus.Close() })
	return bus
}

func TestQueueIsBoundedWhileItIsSent(t *testing.T) {
	s := &stream{bus: &Bus{options: Options{SendQueue: 10}}}
	s.changed = sync.NewCond(&s.mutex)
	if s.enqueue(make([]byte, 6)) || !s.enqueue(make([]byte, 5)) {
		t.Error("the queue's limit is not 10 bytes")
	}
	if data, ok := s.next(); len(data) != 6 || !ok {
		t.Errorf("%d bytes to send, want 6", len(data))
	}
	if !s.enqueue(make([]byte, 5)) {
		t.Error("bytes that are being sent do not count")
	}
	if s.enqueue(make([]byte, 4)) {
		t.Error("no room for 4 bytes beside 6")
	}
	if data, _ := s.next(); len(data) != 4 || s.enqueue(make([]byte, 6)) {
		t.Error("bytes that were sent count")
	}
}

// The caller writes what an idle connection accepts, and the stream's writer sends the rest and
// anything queued in the meantime.
func TestDirectAndQueuedWritesStayInOrder(t *testing.T) {
	peer, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	sent := make([]byte, 16<<20) // more than a socket buffer holds
	bus, err := Listen(netip.MustParseAddrPort("127.0.0.1:0"), discard{}, Options{SendQueue: 2 * len(sent)})
	if err != nil {
		t.Fatal(err)
	}
	defer bus.Close()
	id := bus.OpenStream(unmap(peer.Addr().(*net.TCPAddr).AddrPort()))
	connection, err := peer.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer connection.Close()
	_ = connection.SetDeadline(time.Now().Add(time.Minute))
	source, got := rand.NewChaCha8([32]byte{}), make([]byte, len(sent))
	for round := range 4 {
		_, _ = source.Read(sent)
		for _, piece := range [][]byte{sent[:10], sent[10 : len(sent)-10], sent[len(sent)-10:]} {
			bus.SendStream(id, piece)
		}
		if _, err := io.ReadFull(connection, got); err != nil || !bytes.Equal(got, sent) {
			t.Fatalf("round %d: other bytes have arrived, or %v", round, err)
		}
	}
}

// A closedAware signals when a stream is closed.
type closedAware struct {
	discard
	closed chan transport.StreamID
}

func (c closedAware) StreamClosed(id transport.StreamID, _ error) { c.closed <- id }

func TestClosedStreamsAreForgotten(t *testing.T) {
	receiver := closedAware{closed: make(chan transport.StreamID, 1)}
	bus := listen(t, receiver)
	for range 3 {
		id := bus.OpenStream(netip.MustParseAddrPort("127.0.0.1:1"))
		if closed := <-receiver.closed; closed != id || bus.find(id) != nil {
			t.Errorf("stream %d is closed, and known is %v; want %d forgotten", closed, bus.find(id), id)
		}
	}
}

// A busyReceiver blocks in Datagram.
type busyReceiver struct {
	discard
	entered, closing chan struct{}
	finished         *bool
}

func (b busyReceiver) Datagram(transport.Address, []byte) {
	close(b.entered)
	<-b.closing
	for range 10_000 {
		runtime.Gosched()
	}
	*b.finished = true
}

func TestCloseWaitsForTheReceiver(t *testing.T) {
	finished := false
	receiver := busyReceiver{entered: make(chan struct{}), closing: make(chan struct{}), finished: &finished}
	bus := listen(t, receiver)
	listen(t, discard{}).SendDatagram(bus.LocalAddress(), []byte("work"))
	<-receiver.entered
	close(receiver.closing)
	if err := bus.Close(); err != nil {
		t.Fatal(err)
	}
	if !finished {
		t.Error("Close returned during a call to the receiver")
	}
}
