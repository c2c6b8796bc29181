//go:build unix

package udp

import (
	"cmp"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

func (s *netSocket) tryWrite(data []byte) (written int) {
	_ = s.raw.Write(func(descriptor uintptr) bool {
		written, _ = unix.Write(int(descriptor), data)
		return true
	})
	return max(written, 0)
}

// polledSocket is a socket that Options.Poller reads. It is not registered with Go's own poller,
// because that would wake another thread for every packet.
type polledSocket struct {
	bus *Bus
	// ended receives the first error that ends the connection.
	ended chan error
	// first is netSocket.first.
	first []byte

	// mutex is held during each system call, so that Close cannot free the descriptor under it.
	mutex sync.Mutex
	// descriptor is -1 after Close.
	descriptor int
	// unwatch is nil unless the poller watches the descriptor.
	unwatch func()
	// full is a copy of the descriptor on which Write waits for room, or nil.
	full   *os.File
	expiry *time.Timer
}

// newPolledSocket takes the descriptor out of a connection. The caller closes the connection.
func (b *Bus) newPolledSocket(from *netSocket) (socket, error) {
	s, err := b.detach(from.TCPConn)
	if err != nil {
		return nil, err
	}
	s.first = from.first
	return s, nil
}

// detach returns a polledSocket with a duplicate of a connection's descriptor.
func (b *Bus) detach(connection *net.TCPConn) (*polledSocket, error) {
	s := &polledSocket{bus: b, ended: make(chan error, 1)}
	var dupErr error
	err := newNetSocket(connection).raw.Control(func(descriptor uintptr) {
		s.descriptor, dupErr = unix.FcntlInt(descriptor, unix.F_DUPFD_CLOEXEC, 0)
	})
	if err = cmp.Or(err, dupErr); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *polledSocket) receive(deliver func([]byte)) (err error) {
	if len(s.first) > 0 {
		deliver(s.first)
	}
	s.mutex.Lock()
	if s.descriptor >= 0 {
		s.unwatch, err = s.bus.options.Poller.Watch(s.descriptor, func() {
			if data := s.read(); len(data) > 0 {
				deliver(data)
			}
		})
	}
	s.mutex.Unlock()
	if err != nil {
		return err
	}
	return <-s.ended
}

// read reads once, into the buffer that all streams of the bus share.
func (s *polledSocket) read() []byte {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.unwatch == nil {
		return nil
	}
	n, err := unix.Read(s.descriptor, s.bus.polled)
	switch {
	case n > 0:
		return s.bus.polled[:n]
	case !errors.Is(err, unix.EAGAIN) && !errors.Is(err, unix.EINTR):
		s.end(cmp.Or(err, io.EOF))
	}
	return nil
}

// end stops reading and makes receive return. The caller must hold the mutex.
func (s *polledSocket) end(err error) {
	if s.unwatch != nil {
		s.unwatch()
		s.unwatch = nil
	}
	select {
	case s.ended <- err:
	default: // an earlier error is the cause
	}
}

func (s *polledSocket) tryWrite(data []byte) int {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	written, _ := unix.Write(s.descriptor, data)
	return max(written, 0)
}

func (s *polledSocket) Write(data []byte) (int, error) {
	written := s.tryWrite(data)
	if written == len(data) {
		return written, nil
	}
	s.mutex.Lock()
	copied, err := unix.FcntlInt(uintptr(s.descriptor), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		s.end(err)
		s.mutex.Unlock()
		return written, err
	}
	full := os.NewFile(uintptr(copied), "stream")
	s.full = full
	s.mutex.Unlock()
	defer full.Close()
	rest, err := full.Write(data[written:])
	return written + rest, err
}

func (s *polledSocket) expireAt(deadline time.Time) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.expiry != nil || s.descriptor < 0 {
		return // an earlier deadline stands
	}
	s.expiry = time.AfterFunc(time.Until(deadline), func() {
		s.mutex.Lock()
		defer s.mutex.Unlock()
		s.end(os.ErrDeadlineExceeded)
	})
}

func (s *polledSocket) CloseWrite() error {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return unix.Shutdown(s.descriptor, unix.SHUT_WR)
}

func (s *polledSocket) Close() error {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.end(net.ErrClosed)
	if s.expiry != nil {
		s.expiry.Stop()
	}
	if s.full != nil {
		_ = s.full.Close() // interrupts Write, or fails because Write has closed it
	}
	descriptor := s.descriptor
	s.descriptor = -1
	return unix.Close(descriptor)
}
