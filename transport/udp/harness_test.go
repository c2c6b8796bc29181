package udp_test

import (
	"net"
	"net/netip"
	"sync"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/transport"
	"github.com/ember-cluster/ember/transport/internal/transporttest"
	"github.com/ember-cluster/ember/transport/udp"
)

// A harness runs buses on the loopback interface. Its lock is held during every call to a receiver
// and while a condition is evaluated.
type harness struct {
	t       *testing.T
	address netip.Addr
	options udp.Options

	mutex   sync.Mutex
	changed *sync.Cond
}

func newHarness(t *testing.T, address string) *harness {
	h := &harness{t: t, address: netip.MustParseAddr(address)}
	h.changed = sync.NewCond(&h.mutex)
	return h
}

func (h *harness) NewBus(receiver transport.Receiver) transport.Bus {
	return h.listen(receiver)
}

func (h *harness) listen(receiver transport.Receiver) *udp.Bus {
	h.t.Helper()
	bus, err := udp.Listen(netip.AddrPortFrom(h.address, 0), locked{h, receiver}, h.options)
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() {
		if err := bus.Close(); err != nil {
			h.t.Error(err)
		}
	})
	return bus
}

// Run waits until the condition holds or the test times out.
func (h *harness) Run(until func() bool) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	for !until() {
		h.changed.Wait()
	}
}

// Unreachable returns the port of an obsolete service, on which nothing listens.
func (h *harness) Unreachable() transport.Address {
	return netip.AddrPortFrom(h.address, 1)
}

// locked calls a receiver under the harness's lock.
type locked struct {
	*harness
	receiver transport.Receiver
}

func (l locked) call(f func()) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	f()
	l.changed.Broadcast()
}

func (l locked) Datagram(from transport.Address, data []byte) {
	l.call(func() { l.receiver.Datagram(from, data) })
}

func (l locked) StreamOpened(id transport.StreamID, peer transport.Address, inbound bool) {
	l.call(func() { l.receiver.StreamOpened(id, peer, inbound) })
}

func (l locked) StreamData(id transport.StreamID, data []byte) {
	l.call(func() { l.receiver.StreamData(id, data) })
}

func (l locked) StreamClosed(id transport.StreamID, reason error) {
	l.call(func() { l.receiver.StreamClosed(id, reason) })
}

// forEachAddress runs a test once with each address. It skips IPv6 if the machine has none.
func forEachAddress(t *testing.T, addresses []string, test func(t *testing.T, address string)) {
	for _, address := range addresses {
		t.Run(address, func(t *testing.T) {
			if netip.MustParseAddr(address).Is6() {
				listener, err := net.Listen("tcp", "[::1]:0")
				if err != nil {
					longtest.Skip(t, "this host has no IPv6: %v", err)
				}
				listener.Close()
			}
			test(t, address)
		})
	}
}

var loopbacks = []string{"127.0.0.1", "::1"}

func TestContract(t *testing.T) {
	forEachAddress(t, loopbacks, func(t *testing.T, address string) {
		transporttest.Run(t, func(t *testing.T) transporttest.Harness { return newHarness(t, address) })
	})
}
