//go:build unix

package clientio

import (
	"cmp"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// readSocket reads without blocking.
func readSocket(fd uintptr, p []byte) (int, socketState) {
	for {
		n, err := syscall.Read(int(fd), p)
		switch {
		case err == syscall.EINTR:
		case err == syscall.EAGAIN:
			return 0, socketBusy
		case err != nil || n == 0:
			return 0, socketEnded
		default:
			return n, socketReady
		}
	}
}

// hasInput reports whether a socket has unread input.
func hasInput(fd uintptr) bool {
	var first [1]byte
	n, _, err := syscall.Recvfrom(int(fd), first[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
	return err == nil && n > 0
}

// awaitInput waits until a connection has input or has ended, or until its read deadline.
func awaitInput(connection syscall.Conn) error {
	raw, err := connection.SyscallConn()
	if err != nil {
		return err
	}
	return raw.Read(func(fd uintptr) bool {
		var first [1]byte
		_, _, err := syscall.Recvfrom(int(fd), first[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		return err != syscall.EAGAIN
	})
}

// InputEnded reports whether the peer of a connection has closed its sending side, even if some of
// its input is still unread.
func InputEnded(connection syscall.Conn) (ended bool) {
	raw, err := connection.SyscallConn()
	if err != nil {
		return true
	}
	err = raw.Control(func(fd uintptr) { ended = hasHungUp(fd) })
	return ended || err != nil
}

// awaitInputEnd waits until InputEnded is true, or until the connection's read deadline.
func awaitInputEnd(connection syscall.Conn) error {
	raw, err := connection.SyscallConn()
	if err != nil {
		return err
	}
	return raw.Read(hasHungUp) // Go's poller is edge-triggered, so unread input does not wake it again
}

func hasHungUp(fd uintptr) bool {
	watched := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN | pollHangUp}}
	for _, err := unix.Poll(watched, 0); err == unix.EINTR; {
		_, err = unix.Poll(watched, 0)
	}
	return watched[0].Revents&(pollHangUp|unix.POLLHUP|unix.POLLERR) != 0
}

// HasUnread reports whether a connection has at least that many unread bytes.
func HasUnread(connection syscall.Conn, bytes int) (has bool) {
	raw, err := connection.SyscallConn()
	if err != nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { // a closed connection has none
		n, _, err := syscall.Recvfrom(int(fd), make([]byte, bytes), syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		has = err == nil && n == bytes
	})
	return has
}

// writeSocket writes as much as the socket accepts without blocking.
func writeSocket(fd uintptr, p []byte) (int, socketState) {
	for {
		n, err := syscall.Write(int(fd), p)
		switch {
		case err == syscall.EINTR:
		case err == syscall.EAGAIN:
			return 0, socketBusy
		case err != nil:
			return 0, socketEnded
		default:
			return n, socketReady
		}
	}
}

// SocketPair returns two connected sockets: inner for a goroutine, and outer for Driver.Adopt.
func SocketPair() (inner *net.UnixConn, outer Socket, err error) {
	syscall.ForkLock.RLock()
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(pair[0])
		syscall.CloseOnExec(pair[1])
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, Socket{}, err
	}
	connection, err := connectionOf(pair[0])
	if err == nil {
		err = syscall.SetNonblock(pair[1], true)
	}
	if err != nil {
		_ = syscall.Close(pair[1]) // no data is at stake
		return nil, Socket{}, err
	}
	return connection.(*net.UnixConn), Socket{fd: pair[1]}, nil
}

// duplicate returns a new descriptor of a connection's socket.
func duplicate(connection *net.TCPConn) (socket int, err error) {
	raw, err := connection.SyscallConn()
	if err != nil {
		return 0, err
	}
	controlErr := raw.Control(func(fd uintptr) { socket, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) })
	return socket, cmp.Or(controlErr, err)
}
