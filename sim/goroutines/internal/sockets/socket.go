//go:build linux && (amd64 || arm64)

package sockets

import (
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"github.com/ember-cluster/ember/sim/goroutines/internal/poll"
	"golang.org/x/sys/unix"
)

type socketKind uint8

const (
	kindTCP socketKind = iota
	kindUDP
	kindUnixStream
	kindUnixPacket
	kindUnixDatagram
	kindPipeReader
	kindPipeWriter
	kindEventfd
	kindEpoll
	kindNetlink
)

// A Socket is anything but a file that a descriptor can refer to. Besides the sockets proper, that
// is an end of a pipe, an eventfd or an epoll instance.
type Socket struct {
	stack       *Stack
	kind        socketKind
	family      int // 0 unless it is a socket proper
	nonblocking bool
	closed      bool

	source *poll.Source

	local, remote socketAddress
	inode         int  // of the file to which a Unix socket is bound
	bound         bool // it is in Stack.bound
	connected     bool
	listening     bool
	// failure is the pending error, which only one call reports.
	failure unix.Errno

	options                   []optionValue
	sendBuffer, receiveBuffer int

	backlog      []*Socket // connections that a listener has not accepted yet
	backlogLimit int
	stream       stream
	datagrams    datagramQueue
	groups       []netip.Addr // the multicast groups that it has joined
	eventfd      *poll.Eventfd
	epoll        *poll.Epoll
}

func (k *Stack) newSocket(kind socketKind, family, flags int) *Socket {
	s := &Socket{
		stack: k, kind: kind, family: family, nonblocking: flags&unix.O_NONBLOCK != 0,
		sendBuffer: defaultBuffer, receiveBuffer: defaultBuffer,
	}
	s.source = k.waiter.NewSource(s.events)
	if kind == kindTCP {
		s.sendBuffer, s.receiveBuffer = tcpSendBuffer, tcpReceiveBuffer
	}
	switch family {
	case unix.AF_INET:
		s.local.ip = netip.AddrPortFrom(netip.IPv4Unspecified(), 0)
	case unix.AF_INET6:
		s.local.ip = netip.AddrPortFrom(netip.IPv6Unspecified(), 0)
	}
	return s
}

func (s *Socket) isDatagram() bool { return s.kind == kindUDP || s.kind == kindUnixDatagram }
func (s *Socket) isPipe() bool     { return s.kind == kindPipeReader || s.kind == kindPipeWriter }

// Source returns the source of the socket's events.
func (s *Socket) Source() *poll.Source { return s.source }

// Epoll returns nil unless s is an epoll instance.
func (s *Socket) Epoll() *poll.Epoll { return s.epoll }

// HasFamily reports whether s is a socket proper, for which bind, send and their like are valid.
func (s *Socket) HasFamily() bool { return s.family != 0 }

// takeFailure returns and clears the pending error.
func (s *Socket) takeFailure() unix.Errno {
	failure := s.failure
	s.failure = 0
	return failure
}

// Close is called when the last descriptor of s has been closed.
func (s *Socket) Close() {
	k := s.stack
	s.closed = true
	s.source.Close()
	if s.bound {
		k.bound = slices.DeleteFunc(k.bound, func(other *Socket) bool { return other == s })
	}
	s.resetBacklog()
	switch {
	case s.kind == kindTCP:
		k.closeTCP(s)
	case s.isDatagram():
		s.datagrams.wakeSenders()
	case s.stream.peer != nil:
		s.closeLocalStream()
	}
}

// resetBacklog resets the connections that a listener has not accepted.
func (s *Socket) resetBacklog() {
	for _, waiting := range s.backlog {
		waiting.Close()
	}
	s.backlog = nil
}

// Call answers a call whose first argument is a descriptor of s, and waits if that is blocking.
func (k *Stack) Call(s *Socket, c *caller.Call) (int, unix.Errno) {
	if s.kind == kindNetlink {
		return k.netlinkCall(s, c)
	}
	switch c.Number {
	case unix.SYS_SETSOCKOPT:
		return 0, k.setOption(s, option{c.Int(1), c.Int(2)}, slices.Clone(c.Bytes(3)))
	case unix.SYS_GETSOCKOPT:
		return 0, k.getOption(s, c)
	case unix.SYS_FSTAT:
		caller.Store(c.Address(1), s.stat())
	case unix.SYS_BIND:
		return 0, k.bind(s, c.Bytes(1))
	case unix.SYS_LISTEN:
		return 0, k.startListening(s, c.Int(1))
	case unix.SYS_CONNECT:
		return 0, k.connect(s, c.Bytes(1))
	case unix.SYS_ACCEPT:
		return k.accept(s, c, 0)
	case unix.SYS_ACCEPT4:
		return k.accept(s, c, c.Int(3))
	case unix.SYS_GETSOCKNAME:
		writeAddress(c.Address(1), c.Address(2), s.local.encode(s.family))
	case unix.SYS_GETPEERNAME:
		if !s.connected || s.stream.broken {
			return 0, unix.ENOTCONN
		}
		writeAddress(c.Address(1), c.Address(2), s.remote.encode(s.family))
	case unix.SYS_SHUTDOWN:
		return 0, k.shutDown(s, c.Int(1))
	default:
		return k.transferCall(s, c)
	}
	return 0, 0
}

func (s *Socket) stat() unix.Stat_t {
	switch {
	case s.isPipe():
		return unix.Stat_t{Mode: unix.S_IFIFO | 0o600, Nlink: 1}
	case s.family != 0:
		return unix.Stat_t{Mode: unix.S_IFSOCK | 0o777, Nlink: 1}
	}
	return unix.Stat_t{Mode: 0o600, Nlink: 1}
}

func (k *Stack) bind(s *Socket, encoded []byte) unix.Errno {
	at, err := decodeAddress(encoded, s.family)
	switch {
	case err != 0:
		return err
	case s.bound:
		return unix.EINVAL
	case s.family == unix.AF_UNIX:
		return k.bindUnix(s, at.name)
	}
	return k.bindInternet(s, at.ip)
}

// maxBacklog is net.core.somaxconn.
const maxBacklog = 4096

func (k *Stack) startListening(s *Socket, backlog int) unix.Errno {
	switch {
	case s.isDatagram():
		return unix.EOPNOTSUPP
	case s.connected, s.family == unix.AF_UNIX && !s.bound:
		return unix.EINVAL
	case s.kind == kindTCP:
		if err := k.claimPort(s, s.local.ip); err != 0 {
			return err
		}
		k.bus(s.local.ip.Port())
		k.traffic.Listening = remember(k.traffic.Listening, s.local.ip.String())
	}
	s.listening = true
	s.backlogLimit = int(min(uint32(backlog), maxBacklog)) + 1 // Linux admits one more
	return 0
}

func (k *Stack) connect(s *Socket, encoded []byte) unix.Errno {
	if s.isDatagram() && familyOf(encoded) == unix.AF_UNSPEC {
		s.connected, s.remote, s.datagrams.peer = false, socketAddress{}, nil
		return 0
	}
	to, err := decodeAddress(encoded, s.family)
	switch {
	case err != 0:
		return err
	case s.listening, s.connected && !s.isDatagram():
		return unix.EISCONN
	case s.family == unix.AF_UNIX:
		return k.connectUnix(s, to.name)
	case s.kind == kindUDP:
		return k.connectUDP(s, to.ip)
	}
	return k.connectTCP(s, to.ip)
}

func (k *Stack) accept(listener *Socket, c *caller.Call, flags int) (int, unix.Errno) {
	err := listener.retry(0, receiveTimeout, func() unix.Errno {
		switch {
		case !listener.listening:
			return unix.EINVAL
		case len(listener.backlog) == 0:
			return unix.EAGAIN
		}
		return 0
	})
	if err != 0 {
		return 0, err
	}
	s := listener.backlog[0]
	fd, err := k.descriptors.InstallSocket(s)
	if err != 0 {
		return 0, err
	}
	listener.backlog = listener.backlog[1:]
	s.nonblocking = flags&unix.SOCK_NONBLOCK != 0
	s.stream.aborts = listener.stream.aborts
	writeAddress(c.Address(1), c.Address(2), s.remote.encode(s.family))
	return fd, 0
}

// admit adds a connected socket to a listener's backlog. It inherits the listener's options.
func (k *Stack) admit(listener *Socket, local, remote socketAddress) *Socket {
	if len(listener.backlog) == listener.backlogLimit {
		k.process.BacklogOverflows(len(listener.backlog))
	}
	s := k.newSocket(listener.kind, listener.family, 0)
	s.local, s.remote, s.connected = local, remote, true
	s.options, s.sendBuffer, s.receiveBuffer = slices.Clone(listener.options), listener.sendBuffer, listener.receiveBuffer
	s.stream.aborts = true // until it is accepted
	listener.backlog = append(listener.backlog, s)
	listener.source.Notify(poll.Readable)
	return s
}

// retry calls try after each change of s, until it does not return EAGAIN or the socket's timeout
// has passed. It calls try only once if the socket or the MSG_ flags forbid blocking.
func (s *Socket) retry(flags int, timeout option, try func() unix.Errno) unix.Errno {
	err := try()
	if err != unix.EAGAIN || !s.blocks(flags) {
		return err
	}
	return s.source.Retry(s.timeout(timeout), try)
}

func (s *Socket) blocks(flags int) bool { return !s.nonblocking && flags&unix.MSG_DONTWAIT == 0 }

// events returns what poll reports for s, unless it is an eventfd or an epoll instance.
func (s *Socket) events() uint32 {
	switch {
	case s.kind == kindNetlink:
		return poll.EventsIf(len(s.stream.input) > 0, poll.Readable) | poll.Writable
	case s.isPipe():
		return s.pipeEvents()
	case s.listening:
		return poll.EventsIf(len(s.backlog) > 0, poll.Readable)
	case s.isDatagram():
		return s.datagramEvents() | poll.EventsIf(s.failure != 0, unix.EPOLLERR)
	}
	return s.streamEvents() | poll.EventsIf(s.failure != 0, unix.EPOLLERR)
}
