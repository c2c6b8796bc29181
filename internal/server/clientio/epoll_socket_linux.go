package clientio

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// These system calls are on the path of every request. They use RawSyscall to bypass the Go
// scheduler, which is safe because the sockets are non-blocking. Unlike read and write, recvfrom
// and sendto skip the checks of the kernel's file layer.

// receive reads without blocking.
func receive(socket int, p []byte) (int, socketState) {
	for {
		n, _, err := unix.RawSyscall6(unix.SYS_RECVFROM, uintptr(socket), uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), 0, 0, 0)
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
		n, _, err := unix.RawSyscall6(unix.SYS_SENDTO, uintptr(socket), uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), unix.MSG_NOSIGNAL, 0, 0)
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
