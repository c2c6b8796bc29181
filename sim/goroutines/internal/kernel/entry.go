//go:build linux && (amd64 || arm64)

package kernel

import (
	"bytes"
	"strings"
	"unsafe"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// syscall answers a system call of a simulated goroutine.
func (p *process) syscall(number uintptr, args [6]uintptr, onStack [6]unsafe.Pointer) (result, errno uintptr) {
	return p.enter(&caller.Call{Number: number, Args: args, OnStack: onStack})
}

func (p *process) enter(c *caller.Call) (result, errno uintptr) {
	isOutput := c.Number == unix.SYS_WRITE && (c.Int(0) == unix.Stdout || c.Int(0) == unix.Stderr)
	p.kernel.mutex.Lock()
	defer p.leave(isOutput)
	p.lastCall = p.host.World().Now()
	if c.Number == unix.SYS_WRITE && !p.dead {
		p.observeAssertion(c)
	}
	if isOutput {
		p.Output(c.Int(0), c.Bytes(1))
		return c.Args[2], 0
	}
	if p.dead {
		return 0, 0
	}
	n, err := p.dispatch(c)
	if err == unix.EIO || err == unix.ENOSPC {
		p.hadError = true
		p.noteDiskError(err)
	}
	if err != 0 {
		return ^uintptr(0), uintptr(err)
	}
	p.charge(c, n)
	return uintptr(n), 0
}

// observeAssertion passes on a write that is an assertion of the Antithesis SDK. It ignores the
// descriptor, because the process of the test has opened the SDK's file before the simulation.
func (p *process) observeAssertion(write *caller.Call) {
	const prefix = `{"antithesis_assert":`
	observe := p.kernel.options.Assertion
	if observe != nil && write.Int(2) > len(prefix) && string(write.Address(1).Read(len(prefix))) == prefix {
		observe(p.host, write.Bytes(1))
	}
}

// Output adds what the program prints to the trace, but not to the hash.
func (p *process) Output(fd int, data []byte) {
	if fd == unix.Stdout {
		p.kernel.options.Output(string(data))
	}
	if p.dead {
		return
	}
	p.kernel.options.Tests.print(data)
	p.lastOutput = append(p.lastOutput[:0], data...)
	if p.host.Tracing() {
		p.trace(string(data))
	}
	for part := range bytes.Lines(data) {
		p.partialLine = append(p.partialLine, part...)
		if line, isWhole := bytes.CutSuffix(p.partialLine, []byte{'\n'}); isWhole {
			p.kernel.options.Line(p.host, string(line))
			p.partialLine = p.partialLine[:0]
		}
	}
}

func (p *process) trace(output string) {
	for line := range strings.Lines(output) {
		p.host.Tracef("%s", strings.TrimSpace(line))
	}
}
