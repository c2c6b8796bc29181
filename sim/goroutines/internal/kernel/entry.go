//go:build linux && (amd64 || arm64)

package kernel

import (
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// syscall answers a system call of a simulated goroutine.
func (p *process) syscall(number uintptr, args [6]uintptr, onStack [6]unsafe.Pointer) (result, errno uintptr) {
	c := call{number, args, onStack}
	isOutput := number == unix.SYS_WRITE && (c.int(0) == unix.Stdout || c.int(0) == unix.Stderr)
	p.kernel.mutex.Lock()
	defer p.leave(isOutput)
	if isOutput {
		p.output(c.int(0), c.bytes(1))
		return args[2], 0
	}
	if p.dead {
		return 0, 0
	}
	n, err := p.dispatch(&c)
	if err != 0 {
		return ^uintptr(0), uintptr(err)
	}
	return uintptr(n), 0
}

// output adds what the program prints to the trace, but not to the hash.
func (p *process) output(fd int, data []byte) {
	if fd == unix.Stdout {
		p.kernel.options.Output(string(data))
	}
	if p.dead {
		return
	}
	p.lastOutput = append(p.lastOutput[:0], data...)
	if p.host.Tracing() {
		for line := range strings.Lines(string(data)) {
			p.host.Tracef("%s", strings.TrimSpace(line))
		}
	}
}

// realCall makes a call of the real kernel in the address space of the program. It is for mmap and
// its relatives, and no argument may point to the kernel's own memory. The only real descriptor that
// an argument may name is Kernel.pages.
func (p *process) realCall(number uintptr, args [6]uintptr) (uintptr, unix.Errno) {
	result, _, errno := unix.RawSyscall6(number, args[0], args[1], args[2], args[3], args[4], args[5])
	return result, errno
}
