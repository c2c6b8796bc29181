//go:build unix

package udp_test

import (
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/ember-cluster/ember/transport/internal/transporttest"
	"github.com/ember-cluster/ember/transport/udp"
)

// poller waits for each socket in a goroutine, and makes its calls one at a time.
type poller struct{ calling sync.Mutex }

func (p *poller) Watch(socket int, read func()) (stop func(), err error) {
	var stopped atomic.Bool
	go func() {
		for !stopped.Load() {
			// A timeout causes a spurious read, which is allowed.
			_, _ = unix.Poll([]unix.PollFd{{Fd: int32(socket), Events: unix.POLLIN}}, 5)
			p.calling.Lock()
			read()
			p.calling.Unlock()
		}
	}()
	return func() { stopped.Store(true) }, nil
}

func TestContractWithAPoller(t *testing.T) {
	transporttest.Run(t, func(t *testing.T) transporttest.Harness {
		h := newHarness(t, "127.0.0.1")
		h.options.Poller = &poller{}
		return h
	})
}

func TestSealedContractWithAPoller(t *testing.T) {
	transporttest.Run(t, func(t *testing.T) transporttest.Harness {
		h := newSealedHarness(t, "127.0.0.1")
		h.harness.options.Poller = &poller{}
		return h
	})
}

func TestRaceTLSContractWithAPoller(t *testing.T) {
	options := newTLS(t)
	transporttest.Run(t, func(t *testing.T) transporttest.Harness {
		h := newHarness(t, "127.0.0.1")
		h.options.Poller, h.options.TLS = &poller{}, &options
		return h
	})
}

// The bytes that show that a peer uses no TLS belong to its stream.
func TestPlainStreamToTLSWithAPoller(t *testing.T) {
	options := newTLS(t)
	options.AcceptPlain = true
	h := newHarness(t, "127.0.0.1")
	h.options.Poller = &poller{}
	receiver, sender := h.listenTLS(options), h.listenTLS(udp.TLS{})
	sender.send(receiver)
	if h.Run(func() bool { return receiver.bytes == len("hello") }); receiver.bytes != len("hello") {
		t.Errorf("%d bytes arrive", receiver.bytes)
	}
}

// The caller encrypts more than the socket accepts, and the stream's writer continues within that
// record. The receiver would reject a record that is lost or repeated.
func TestTLSWithAPollerContinuesAPartialWrite(t *testing.T) {
	const size = 16 << 20 // more than a socket buffer holds
	options := newTLS(t)
	h := newHarness(t, "127.0.0.1")
	waiting := &poller{}
	h.options.Poller, h.options.SendQueue = waiting, 2*size
	receiver, sender := h.listenTLS(options), h.listenTLS(options)
	id := sender.OpenStream(receiver.LocalAddress())
	sender.SendStream(id, []byte("hello"))
	h.Run(func() bool { return receiver.bytes == len("hello") })
	waiting.calling.Lock()
	sender.SendStream(id, make([]byte, size))
	waiting.calling.Unlock()
	sender.CloseStream(id)
	h.Run(func() bool { return len(receiver.closed) == 1 })
	if receiver.bytes != len("hello")+size || receiver.reasons[0] != nil {
		t.Errorf("%d bytes arrive, and the stream ends with %v", receiver.bytes, receiver.reasons[0])
	}
}
