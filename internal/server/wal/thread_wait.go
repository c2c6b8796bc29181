package wal

import (
	"runtime"
	"time"
)

// threadWait lets a busy syncer wait for work in the kernel, on its own thread.
//
// A goroutine that waits on a channel gives up its thread and its processor. The runtime then
// wakes a thread to look for it, and its monitor thread polls every 20 µs. For a small sync, that
// costs about as much CPU time as the write and the sync together. A syncer that stays in a system
// call needs neither, but it occupies one of Go's processors; see Events.Wake.
//
// Only the syncer uses the fields, except futex.
type threadWait struct {
	futex futex
	// busy is set if the previous wait was shorter than maxThreadWait.
	busy bool
	// yieldAt is when the syncer next passes through Go's scheduler.
	yieldAt time.Duration
}

// The runtime takes the processor from a goroutine that has not passed through the scheduler for
// 10 ms, so the sum of these must be less.
const (
	maxThreadWait = 2 * time.Millisecond
	yieldInterval = 5 * time.Millisecond
)

// yieldIfDue passes through Go's scheduler once in each yieldInterval.
func (w *threadWait) yieldIfDue(now time.Duration) {
	if now >= w.yieldAt {
		w.yieldAt = now + yieldInterval
		runtime.Gosched()
	}
}
