package clientio

import (
	"errors"
	"net"
	"syscall"
)

// The drivers need non-blocking sockets, which Go does not use on Windows. These functions are
// never reached, because a node fails earlier, when it locks its directory. They let programs that
// import the server build there, such as tests that use only simulated nodes.

func readSocket(uintptr, []byte) (int, socketState) { return 0, socketEnded }

func writeSocket(uintptr, []byte) (int, socketState) { return 0, socketEnded }

func hasInput(uintptr) bool { return false }

// awaitInput returns at once on Windows.
func awaitInput(syscall.Conn) error { return nil }

func awaitInputEnd(syscall.Conn) error { return errors.ErrUnsupported }

// InputEnded always reports false on Windows.
func InputEnded(syscall.Conn) bool { return false }

// SocketPair always fails on Windows.
func SocketPair() (inner *net.UnixConn, outer Socket, err error) {
	return nil, Socket{}, errors.ErrUnsupported
}

func duplicate(*net.TCPConn) (socket int, err error) { return 0, errors.ErrUnsupported }

// HasUnread reports false, because a node does not run on Windows.
func HasUnread(syscall.Conn, int) bool { return false }
