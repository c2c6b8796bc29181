package server

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/core"
)

// busySender sends the node's core.BusySignal from a goroutine of its own while the loop is in a
// long step. A process that has crashed or was stopped sends nothing, so its failover is not
// delayed. All methods but run belong to the loop.
type busySender struct {
	// signal is what to send, or nil if the shard has no other member.
	signal atomic.Pointer[core.BusySignal]
	// began is when the current step began, in nanoseconds since origin, or 0 between steps.
	began  atomic.Int64
	origin time.Time
	// done ends the goroutine. It is nil until the goroutine is started by the first signal.
	done    chan struct{}
	running sync.WaitGroup
}

// beginStep records that a step begins now.
func (b *busySender) beginStep(now time.Time) {
	if b.done != nil {
		b.began.Store(max(int64(now.Sub(b.origin)), 1))
	}
}

// endStep records that the step has ended, and takes the signal for the next one.
func (b *busySender) endStep(signal *core.BusySignal, out *bus) {
	if b.done != nil {
		b.began.Store(0)
	}
	if signal == b.signal.Load() {
		return
	}
	b.signal.Store(signal)
	if b.done == nil {
		b.origin, b.done = time.Now(), make(chan struct{})
		b.running.Go(func() { b.run(signal.Interval, out) })
	}
}

func (b *busySender) run(interval time.Duration, out *bus) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-b.done:
			return
		case <-ticker.C:
		}
		began, signal := time.Duration(b.began.Load()), b.signal.Load()
		if took := time.Since(b.origin) - began; began == 0 || signal == nil || took < interval || took > signal.Limit {
			continue
		}
		for i := range signal.Datagrams {
			out.sendDatagram(signal.Datagrams[i].To, signal.Datagrams[i].Bytes)
		}
	}
}

// stop ends the goroutine.
func (b *busySender) stop() {
	if b.done != nil {
		close(b.done)
		b.running.Wait()
	}
}
