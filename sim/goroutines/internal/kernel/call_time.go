//go:build linux && (amd64 || arm64)

package kernel

import (
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// The I/O of a test takes about as long as on Linux. Otherwise a loop that runs until a deadline
// would make far more calls than it does there.
const (
	sendTime    = 12 * time.Microsecond // with the delivery and the wake-up of the reader
	receiveTime = 2 * time.Microsecond
	byteTime    = time.Nanosecond

	// longestLead is how far those times may put the clock of a test ahead of the world's, before
	// its next step waits for the world.
	longestLead = time.Millisecond
)

// largeWrite is the number of bytes that a process in the kernel's address space writes in a
// nanosecond, so that it can divide by the duration. The clock of a child advances at each reading.
const largeWrite = 64 << 10

// charge advances the clock of the process by the time of a call that has succeeded.
func (p *process) charge(c *caller.Call, result int) {
	isWrite := c.Number == unix.SYS_WRITE || c.Number == unix.SYS_PWRITE64
	switch {
	case p.kernel.options.Tests != nil:
		p.reading = p.Now() + p.timeInTest(c, result)
	case p.child == nil && isWrite && result >= largeWrite:
		d := time.Duration(result / largeWrite)
		p.reading = p.Now() + d
		p.goroutines.Advance(int64(d))
	}
}

func (p *process) timeInTest(c *caller.Call, result int) time.Duration {
	var copying, onSocket time.Duration
	switch c.Number {
	case unix.SYS_WRITE, unix.SYS_WRITEV, unix.SYS_SENDTO, unix.SYS_SENDMSG:
		copying, onSocket = time.Duration(result)*byteTime, sendTime
	case unix.SYS_SENDMMSG, unix.SYS_ACCEPT, unix.SYS_ACCEPT4:
		onSocket = sendTime
	case unix.SYS_READ, unix.SYS_READV, unix.SYS_RECVFROM, unix.SYS_RECVMSG, unix.SYS_RECVMMSG:
		onSocket = receiveTime
	}
	if d := p.descriptors.get(c.Int(0)); d == nil || d.socket == nil {
		return copying
	}
	return copying + p.kernel.options.Tests.slowDown(onSocket)
}

// slowDown counts a call on a socket, and returns its time. After thousands of calls that grows to
// about the CPU time of simulating it, so that a loop which runs for a second costs about a second.
func (t *Tests) slowDown(usual time.Duration) time.Duration {
	const fastCalls, mostFactor = 5000, 3
	t.socketCalls++
	return usual * time.Duration(min(1+t.socketCalls/fastCalls, mostFactor))
}

// isFarAhead reports whether a test must wait for the world, by whose clock it times out.
func (p *process) isFarAhead() bool {
	return p.kernel.options.Tests != nil && p.reading > uptime+p.host.Now()+longestLead
}
