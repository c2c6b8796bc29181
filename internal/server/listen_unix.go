//go:build unix

package server

import (
	"net"
	"syscall"
)

// setBacklog sets the length of the accept queue. Package net uses the system maximum, which still
// applies if it is lower or if this call fails.
func setBacklog(listener net.Listener, backlog int) {
	socket, ok := listener.(syscall.Conn)
	if !ok {
		return
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return
	}
	// Calling listen again changes the backlog.
	_ = raw.Control(func(fd uintptr) { _ = syscall.Listen(int(fd), backlog) })
}
