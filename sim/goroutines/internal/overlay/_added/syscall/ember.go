package syscall

import (
	"runtime"
	"unsafe"
)

func emberSyscallNoError(trap, a1, a2, a3 uintptr) (r1, r2 uintptr) {
	if runtime.EmberSimulated() {
		r1, _ = runtime.EmberSyscall(trap, a1, a2, a3, 0, 0, 0)
		return r1, 0
	}
	return rawSyscallNoError(trap, a1, a2, a3)
}

// The following functions replace the assembly of golang.org/x/sys/unix. See unixFlags.

//go:linkname emberUnixSyscall golang.org/x/sys/unix.SyscallNoError
//go:nosplit
func emberUnixSyscall(trap, a1, a2, a3 uintptr) (r1, r2 uintptr) {
	r1, r2, _ = Syscall(trap, a1, a2, a3)
	return r1, r2
}

//go:linkname emberUnixRawSyscall golang.org/x/sys/unix.RawSyscallNoError
//go:nosplit
func emberUnixRawSyscall(trap, a1, a2, a3 uintptr) (r1, r2 uintptr) {
	r1, r2, _ = RawSyscall(trap, a1, a2, a3)
	return r1, r2
}

//go:linkname emberGettimeofday golang.org/x/sys/unix.gettimeofday
func emberGettimeofday(tv *Timeval) Errno {
	_, _, errno := RawSyscall(SYS_GETTIMEOFDAY, uintptr(unsafe.Pointer(tv)), 0, 0)
	return errno
}

// emberResults returns what the assembly does. Linux leaves the register of the second result as it
// was, so that holds an argument, and some libraries rely on it.
//
//go:nosplit
func emberResults(result, errno, a2, a3 uintptr) (r1, r2 uintptr, err Errno) {
	switch {
	case errno != 0:
		return ^uintptr(0), 0, Errno(errno)
	case runtime.GOARCH == "amd64":
		return result, a3, 0
	}
	return result, a2, 0
}
