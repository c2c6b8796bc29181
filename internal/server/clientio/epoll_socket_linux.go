package clientio

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// These system calls are on the path of every request. They use RawSyscall to bypass the Go
// scheduler, which is safe because the sockets are non-blocking.

// receive reads without blocking.
func receive(socket int, p []byte) (int, socketState) {
	for {
		n, _, err := unix.RawSyscall(unix.SYS_READ, uintptr(socket), uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)))
		switch {
		case err == unix.EINTR:
		case err == unix.EAGAIN:
			return 0, socketBusy
		case err != 0 || n == 0:
			return 0, socketEnded
		default:
			return int(n), socketReady
		}
	}
}

// transmit writes as much as the socket accepts without blocking.
func transmit(socket int, p []byte) (int, socketState) {
	for {
		n, _, err := unix.RawSyscall(unix.SYS_WRITE, uintptr(socket), uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)))
		switch {
		case err == unix.EINTR:
		case err == unix.EAGAIN:
			return 0, socketBusy
		case err != 0:
			return 0, socketEnded
		default:
			return int(n), socketReady
		}
	}
}
