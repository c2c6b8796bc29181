package wal

import (
	"testing"
	"time"
)

// A lost wake-up makes this test hang, whether it comes before or during the sleep.
func TestFutexMissesNoWork(t *testing.T) {
	var f futex
	work := make(chan struct{}, 1)
	for range 2000 {
		go func() {
			work <- struct{}{}
			f.wake()
		}()
		for len(work) == 0 {
			f.sleep(work, time.Hour)
		}
		<-work
	}
	f.sleep(work, time.Millisecond) // the timeout ends it too
}
