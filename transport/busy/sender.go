// Package busy sends a node's shardhost.BusySignal on real time, for the server and for package
// member. It is an implementation package and no API: its names can change in any release.
package busy

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/core/replication/shardhost"
	"github.com/ember-cluster/ember/storage"
)

// A Sender sends the node's shardhost.BusySignal from a goroutine of its own while the loop is in a
// long step. A process that has crashed or was stopped sends nothing, so its failover is not
// delayed. Nor does one that is blocked in a write to its disk, because the shard is better off
// without it. The methods run, tick and due belong to that goroutine, and the others to the loop.
type Sender struct {
	// Send sends a datagram. It is called from the Sender's goroutine.
	Send func(to netip.AddrPort, data []byte)

	// signal is what to send, or nil if the shard has no other member.
	signal atomic.Pointer[shardhost.BusySignal]
	// began is when the current step began, in nanoseconds since origin, or 0 between steps.
	began atomic.Int64
	// writeDue is when the current write to the disk counts as blocked, or 0 between writes.
	writeDue atomic.Int64
	// sent is set when the signal has been sent for a long step, until TakeSent.
	sent   atomic.Bool
	origin time.Time
	// tickedAt is the goroutine's last tick, and resumedAt the last one that followed a missed tick.
	tickedAt, resumedAt time.Duration
	// done ends the goroutine. It is nil until the goroutine is started by the first signal.
	done    chan struct{}
	running sync.WaitGroup
}

// BeginStep records that a step begins now.
func (b *Sender) BeginStep(now time.Time) {
	if b.done != nil {
		b.began.Store(max(int64(now.Sub(b.origin)), 1))
	}
}

// slowestWrite is the rate in bytes per second at which a working disk is assumed to accept writes.
const slowestWrite = 16 << 20

// BeginWrite records that the step begins to write to the disk. The signal continues only for as
// long as that many bytes may take.
func (b *Sender) BeginWrite(bytes int) {
	if b.done == nil {
		return
	}
	due := time.Duration(1) // at once, without reading the clock
	if bytes >= storage.LargeRecord {
		due = time.Since(b.origin) + time.Duration(bytes)*time.Second/slowestWrite
	}
	b.writeDue.Store(int64(due))
}

// EndWrite records that the write has ended.
func (b *Sender) EndWrite() {
	if b.done != nil {
		b.writeDue.Store(0)
	}
}

// due reports whether the signal must be sent at a time since origin.
func (b *Sender) due(now time.Duration, signal *shardhost.BusySignal) bool {
	began, writeDue := time.Duration(b.began.Load()), time.Duration(b.writeDue.Load())
	if began == 0 || signal == nil {
		return false
	}
	took, blocked := now-began, writeDue != 0 && now >= writeDue
	return took >= signal.Interval && took <= signal.Limit && !blocked
}

// tick reports whether the signal must be sent. A short step also seems long if the whole process has
// stood still. The goroutine has then missed ticks, and the node must count the time as a pause.
func (b *Sender) tick(now time.Duration, signal *shardhost.BusySignal) bool {
	if signal != nil && now-b.tickedAt > 2*signal.Interval {
		b.resumedAt = now
	}
	b.tickedAt = now
	if !b.due(now, signal) {
		return false
	}
	if now-b.resumedAt >= signal.Interval {
		b.sent.Store(true)
	}
	return true
}

// TakeSent reports whether the signal has been sent for a long step since the last call. The loop
// must then tell the node.
func (b *Sender) TakeSent() bool { return b.sent.Load() && b.sent.Swap(false) }

// EndStep records that the step has ended, and takes the node's signal for the next one.
func (b *Sender) EndStep(signal *shardhost.BusySignal) {
	if b.done != nil {
		b.began.Store(0)
	}
	if signal == b.signal.Load() {
		return
	}
	b.signal.Store(signal)
	if b.done == nil {
		b.origin, b.done = time.Now(), make(chan struct{})
		b.running.Go(func() { b.run(signal.Interval) })
	}
}

func (b *Sender) run(interval time.Duration) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-b.done:
			return
		case <-ticker.C:
		}
		signal := b.signal.Load()
		if !b.tick(time.Since(b.origin), signal) {
			continue
		}
		for i := range signal.Datagrams {
			b.Send(signal.Datagrams[i].To, signal.Datagrams[i].Bytes)
		}
	}
}

// Stop ends the goroutine.
func (b *Sender) Stop() {
	if b.done != nil {
		close(b.done)
		b.running.Wait()
	}
}
