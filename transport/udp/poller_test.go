//go:build unix

package udp_test

import (
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/ember-cluster/ember/transport/transporttest"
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
