package clientio

import (
	"net"

	"golang.org/x/sys/unix"
)

// acknowledgeNow sends the acknowledgement that the kernel is delaying, if any.
func acknowledgeNow(socket *net.TCPConn) {
	raw, err := socket.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) { // a failure only costs time
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK, 1)
	})
}
