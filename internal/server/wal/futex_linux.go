package wal

import (
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// futex blocks one thread until another wakes it. See futex(2).
type futex struct {
	// sleeping is 1 from the start of a sleep until it ends or a wake claims it.
	sleeping atomic.Uint32
}

// These are FUTEX_WAIT_PRIVATE and FUTEX_WAKE_PRIVATE, which Go's runtime also needs.
const (
	futexWait = 128
	futexWake = 129
)

// sleep returns after a wake or the timeout, or earlier. It returns at once if work is not empty, so
// a caller that sends to work before it calls wake is never missed.
func (f *futex) sleep(work <-chan struct{}, timeout time.Duration) {
	f.sleeping.Store(1)
	if len(work) == 0 {
		limit := unix.NsecToTimespec(int64(timeout))
		// an error only ends the sleep early
		_, _, _ = unix.Syscall6(unix.SYS_FUTEX, uintptr(unsafe.Pointer(&f.sleeping)), futexWait, 1, uintptr(unsafe.Pointer(&limit)), 0, 0)
	}
	f.sleeping.Store(0)
}

// wake ends the current sleep, if there is one.
func (f *futex) wake() {
	if f.sleeping.CompareAndSwap(1, 0) {
		// cannot fail for a valid address
		_, _, _ = unix.RawSyscall(unix.SYS_FUTEX, uintptr(unsafe.Pointer(&f.sleeping)), futexWake, 1)
	}
}
