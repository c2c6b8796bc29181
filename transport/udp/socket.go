package udp

import (
	"io"
	"net"
	"syscall"
	"time"
)

// socket is the connection of a stream. Either a goroutine reads it, or Options.Poller does.
type socket interface {
	// receive passes incoming bytes to deliver until the connection ends, and returns the cause.
	receive(deliver func([]byte)) error
	// tryWrite writes as much as the socket accepts without blocking and returns the count. It
	// ignores errors, because Write gets them again when it sends the rest.
	tryWrite(data []byte) int
	// expireAt makes receive fail with a timeout at the given time.
	expireAt(deadline time.Time)
	Write(data []byte) (int, error)
	CloseWrite() error
	Close() error
}

// readSize is the most that one read of a stream returns. Polled streams share one buffer, which can
// be larger, so that the receiver seldom has to join the pieces of a frame.
const readSize, polledReadSize = 64 << 10, 256 << 10

// netSocket is a socket that the stream's own goroutine reads.
type netSocket struct {
	*net.TCPConn
	raw syscall.RawConn
	// first holds the bytes that were read to see whether the peer uses TLS or opens a tunnel.
	first []byte
}

func newNetSocket(connection *net.TCPConn) *netSocket {
	raw, _ := connection.SyscallConn() // fails only for a nil connection
	return &netSocket{TCPConn: connection, raw: raw}
}

func (s *netSocket) receive(deliver func([]byte)) error { return readAll(s, deliver) }

// Read returns the bytes of first before any others.
func (s *netSocket) Read(buffer []byte) (int, error) {
	if len(s.first) == 0 {
		return s.TCPConn.Read(buffer)
	}
	n := copy(buffer, s.first)
	s.first = s.first[n:]
	return n, nil
}

// readAll passes what it reads to deliver, and returns the error that ends it.
func readAll(from io.Reader, deliver func([]byte)) error {
	buffer := make([]byte, readSize)
	for {
		n, err := from.Read(buffer)
		if n > 0 {
			deliver(buffer[:n])
		}
		if err != nil {
			return err
		}
	}
}

func (s *netSocket) expireAt(deadline time.Time) {
	_ = s.SetReadDeadline(deadline) // fails only if the connection is already closed
}
