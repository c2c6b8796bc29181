//go:build linux && (amd64 || arm64)

package sockets

import (
	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// Control answers the commands of fcntl that concern a socket. It reports whether c is one.
func (s *Socket) Control(c *caller.Call) (n int, err unix.Errno, known bool) {
	if n, err, known := s.pipeControl(c); known {
		return n, err, true
	}
	switch c.Int(1) {
	case unix.F_GETFL:
		if s.nonblocking {
			return unix.O_RDWR | unix.O_NONBLOCK, 0, true
		}
		return unix.O_RDWR, 0, true
	case unix.F_SETFL:
		s.nonblocking = c.Int(2)&unix.O_NONBLOCK != 0
		return 0, 0, true
	case unix.F_GETLK, unix.F_SETLK, unix.F_SETLKW, unix.F_OFD_GETLK, unix.F_OFD_SETLK, unix.F_OFD_SETLKW:
		return 0, unix.EINVAL, true
	}
	return 0, 0, false
}

// fionbio is the ioctl that sets O_NONBLOCK.
const fionbio = 0x5421

// Ioctl answers ioctl.
func (s *Socket) Ioctl(c *caller.Call) unix.Errno {
	switch request := c.Int(1); {
	case request == fionbio:
		s.nonblocking = caller.Load[int32](c.Address(2)) != 0
	case request == unix.SIOCINQ && s.isDatagram():
		caller.Store(c.Address(2), int32(s.datagrams.nextSize()))
	case request == unix.SIOCINQ && s.kind == kindPipeWriter:
		caller.Store(c.Address(2), int32(s.stream.unread))
	case request == unix.SIOCINQ:
		caller.Store(c.Address(2), int32(len(s.stream.input)))
	case request == unix.SIOCOUTQ && s.family != 0:
		caller.Store(c.Address(2), int32(s.stream.inFlight))
	default:
		return unix.ENOTTY
	}
	return 0
}
