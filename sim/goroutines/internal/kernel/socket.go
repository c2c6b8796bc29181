//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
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

// A socket is anything but a file that a descriptor can refer to. Besides the sockets proper, that
// is an end of a pipe, an eventfd or an epoll instance.
type socket struct {
	kind        socketKind
	family      int // 0 unless it is a socket proper
	nonblocking bool
	closed      bool

	source *poll.Source

	local, remote socketAddress
	inode         int  // of the file to which a Unix socket is bound
	bound         bool // it is in network.bound
	connected     bool
	listening     bool
	// failure is the pending error, which only one call reports.
	failure unix.Errno

	options                   []optionValue
	sendBuffer, receiveBuffer int

	backlog      []*socket // connections that a listener has not accepted yet
	backlogLimit int
	stream       stream
	datagrams    datagramQueue
	groups       []netip.Addr // the multicast groups that it has joined
	eventfd      *poll.Eventfd
	epoll        *poll.Epoll
}

func (p *process) newSocket(kind socketKind, family, flags int) *socket {
	s := &socket{
		kind: kind, family: family, nonblocking: flags&unix.O_NONBLOCK != 0,
		sendBuffer: defaultBuffer, receiveBuffer: defaultBuffer,
	}
	s.source = p.waiter.NewSource(s.events)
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

func (s *socket) isDatagram() bool { return s.kind == kindUDP || s.kind == kindUnixDatagram }
func (s *socket) isPipe() bool     { return s.kind == kindPipeReader || s.kind == kindPipeWriter }

// takeFailure returns and clears the pending error.
func (s *socket) takeFailure() unix.Errno {
	failure := s.failure
	s.failure = 0
	return failure
}

// networkCall answers the calls that concern sockets. It reports whether c is one.
func (p *process) networkCall(c *caller.Call) (n int, err unix.Errno, known bool) {
	switch c.Number {
	case unix.SYS_SOCKET:
		n, err = p.openSocket(c)
	case unix.SYS_SOCKETPAIR:
		err = p.openSocketPair(c)
	case unix.SYS_PIPE2:
		err = p.openPipe(c.Address(0), c.Int(1))
	case unix.SYS_EVENTFD2:
		n, err = p.openEventfd(c.Int(0), c.Int(1))
	case unix.SYS_EPOLL_CREATE1:
		n, err = p.openEpoll()
	case unix.SYS_PPOLL:
		n, err = p.poll(c.Address(0), c.Int(1), timespecTimeout(c.Address(2)))
	case unix.SYS_PSELECT6:
		n, err = p.selectCall(c, timespecTimeout(c.Address(4)))
	case unix.SYS_EPOLL_CTL:
		err = p.descriptors.epollControl(c)
	case unix.SYS_EPOLL_PWAIT:
		n, err = p.descriptors.epollWait(c, millisecondTimeout(c.Int(3)))
	case unix.SYS_EPOLL_PWAIT2:
		n, err = p.descriptors.epollWait(c, timespecTimeout(c.Address(3)))
	case unix.SYS_IOCTL, unix.SYS_FCNTL:
		return p.socketControl(c)
	case unix.SYS_BIND, unix.SYS_LISTEN, unix.SYS_CONNECT, unix.SYS_ACCEPT, unix.SYS_ACCEPT4, unix.SYS_SHUTDOWN,
		unix.SYS_GETSOCKNAME, unix.SYS_GETPEERNAME, unix.SYS_GETSOCKOPT, unix.SYS_SETSOCKOPT, unix.SYS_SENDTO,
		unix.SYS_RECVFROM, unix.SYS_SENDMSG, unix.SYS_RECVMSG, unix.SYS_SENDMMSG, unix.SYS_RECVMMSG:
		d := p.descriptors.get(c.Int(0))
		if isSocket := d != nil && d.socket != nil && d.socket.family != 0; !isSocket && p.descriptors.isOpen(c.Int(0)) {
			return 0, unix.ENOTSOCK, true
		}
		n, err = p.descriptorCall(c)
	default:
		return 0, 0, false
	}
	return n, err, true
}

// socketControl answers ioctl and fcntl where they have their own meaning for a socket.
func (p *process) socketControl(c *caller.Call) (n int, err unix.Errno, known bool) {
	d := p.descriptors.get(c.Int(0))
	if d == nil || d.socket == nil {
		return 0, 0, false
	}
	if c.Number == unix.SYS_IOCTL {
		return 0, d.socket.ioctl(c), true
	}
	return d.socket.pipeControl(c)
}

// fionbio is the ioctl that sets O_NONBLOCK.
const fionbio = 0x5421

func (s *socket) ioctl(c *caller.Call) unix.Errno {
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

// kindOf returns the kind of socket that the arguments of socket or socketpair ask for.
func (p *process) kindOf(c *caller.Call) (socketKind, unix.Errno) {
	family, style, protocol := c.Int(0), c.Int(1)&^(unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC), c.Int(2)
	isInternet := family == unix.AF_INET || family == unix.AF_INET6
	switch {
	case isInternet && protocol == unix.IPPROTO_MPTCP: // package net then uses TCP
		return 0, unix.EPROTONOSUPPORT
	case isInternet && style == unix.SOCK_STREAM && (protocol == 0 || protocol == unix.IPPROTO_TCP):
		return kindTCP, 0
	case isInternet && style == unix.SOCK_DGRAM && (protocol == 0 || protocol == unix.IPPROTO_UDP):
		return kindUDP, 0
	case family == unix.AF_UNIX && style == unix.SOCK_STREAM:
		return kindUnixStream, 0
	case family == unix.AF_UNIX && style == unix.SOCK_SEQPACKET:
		return kindUnixPacket, 0
	case family == unix.AF_UNIX && style == unix.SOCK_DGRAM:
		return kindUnixDatagram, 0
	case family == unix.AF_NETLINK && protocol == unix.NETLINK_ROUTE && c.Number == unix.SYS_SOCKET:
		return kindNetlink, 0
	}
	return 0, p.unsupported("socket type", fmt.Sprintf("only TCP, UDP and Unix sockets are simulated, not raw, ICMP or other sockets "+
		"(family %d, type %d, protocol %d)", family, style, protocol))
}

func (p *process) openSocket(c *caller.Call) (int, unix.Errno) {
	kind, err := p.kindOf(c)
	if err != 0 {
		return 0, err
	}
	return p.descriptors.install(&descriptor{socket: p.newSocket(kind, c.Int(0), c.Int(1))})
}

// installPair gives two sockets descriptors, and stores those in an array.
func (p *process) installPair(fds caller.Address, first, second *socket) unix.Errno {
	firstFD, err := p.descriptors.install(&descriptor{socket: first})
	if err != 0 {
		return err
	}
	secondFD, err := p.descriptors.install(&descriptor{socket: second})
	if err != 0 {
		p.descriptors.close(firstFD)
		return err
	}
	caller.Store(fds, [2]int32{int32(firstFD), int32(secondFD)})
	return 0
}

// closeSocket is called when the last descriptor of s has been closed.
func (p *process) closeSocket(s *socket) {
	s.closed = true
	s.source.Close()
	if s.bound {
		p.bound = slices.DeleteFunc(p.bound, func(other *socket) bool { return other == s })
	}
	p.resetBacklog(s)
	switch {
	case s.kind == kindTCP:
		p.closeTCP(s)
	case s.isDatagram():
		s.datagrams.wakeSenders()
	case s.stream.peer != nil:
		s.closeLocalStream()
	}
}

// resetBacklog resets the connections that a listener has not accepted.
func (p *process) resetBacklog(listener *socket) {
	for _, s := range listener.backlog {
		p.closeSocket(s)
	}
	listener.backlog = nil
}

// socketCall answers a call on a socket, and waits if that is blocking.
func (p *process) socketCall(s *socket, c *caller.Call) (int, unix.Errno) {
	if s.kind == kindNetlink {
		return p.netlinkCall(s, c)
	}
	switch c.Number {
	case unix.SYS_SETSOCKOPT:
		return 0, p.setOption(s, option{c.Int(1), c.Int(2)}, slices.Clone(c.Bytes(3)))
	case unix.SYS_GETSOCKOPT:
		return 0, p.getOption(s, c)
	case unix.SYS_FSTAT:
		caller.Store(c.Address(1), s.stat())
	case unix.SYS_BIND:
		return 0, p.bind(s, c.Bytes(1))
	case unix.SYS_LISTEN:
		return 0, p.startListening(s, c.Int(1))
	case unix.SYS_CONNECT:
		return 0, p.connect(s, c.Bytes(1))
	case unix.SYS_ACCEPT:
		return p.accept(s, c, 0)
	case unix.SYS_ACCEPT4:
		return p.accept(s, c, c.Int(3))
	case unix.SYS_GETSOCKNAME:
		writeAddress(c.Address(1), c.Address(2), s.local.encode(s.family))
	case unix.SYS_GETPEERNAME:
		if !s.connected || s.stream.broken {
			return 0, unix.ENOTCONN
		}
		writeAddress(c.Address(1), c.Address(2), s.remote.encode(s.family))
	case unix.SYS_SHUTDOWN:
		return 0, p.shutDown(s, c.Int(1))
	default:
		return p.transferCall(s, c)
	}
	return 0, 0
}

func (s *socket) stat() unix.Stat_t {
	switch {
	case s.isPipe():
		return unix.Stat_t{Mode: unix.S_IFIFO | 0o600, Nlink: 1}
	case s.family != 0:
		return unix.Stat_t{Mode: unix.S_IFSOCK | 0o777, Nlink: 1}
	}
	return unix.Stat_t{Mode: 0o600, Nlink: 1}
}

func (p *process) bind(s *socket, encoded []byte) unix.Errno {
	at, err := decodeAddress(encoded, s.family)
	switch {
	case err != 0:
		return err
	case s.bound:
		return unix.EINVAL
	case s.family == unix.AF_UNIX:
		return p.bindUnix(s, at.name)
	}
	return p.bindInternet(s, at.ip)
}

// maxBacklog is net.core.somaxconn.
const maxBacklog = 4096

func (p *process) startListening(s *socket, backlog int) unix.Errno {
	switch {
	case s.isDatagram():
		return unix.EOPNOTSUPP
	case s.connected, s.family == unix.AF_UNIX && !s.bound:
		return unix.EINVAL
	case s.kind == kindTCP:
		if err := p.claimPort(s, s.local.ip); err != 0 {
			return err
		}
		p.bus(s.local.ip.Port())
	}
	s.listening = true
	s.backlogLimit = int(min(uint32(backlog), maxBacklog)) + 1 // Linux admits one more
	return 0
}

func (p *process) connect(s *socket, encoded []byte) unix.Errno {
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
		return p.connectUnix(s, to.name)
	case s.kind == kindUDP:
		return p.connectUDP(s, to.ip)
	}
	return p.connectTCP(s, to.ip)
}

func (p *process) accept(listener *socket, c *caller.Call, flags int) (int, unix.Errno) {
	err := p.retry(listener, 0, receiveTimeout, func() unix.Errno {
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
	fd, err := p.descriptors.install(&descriptor{socket: s})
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
func (p *process) admit(listener *socket, local, remote socketAddress) *socket {
	if len(listener.backlog) == listener.backlogLimit {
		p.backlogOverflows(listener)
	}
	s := p.newSocket(listener.kind, listener.family, 0)
	s.local, s.remote, s.connected = local, remote, true
	s.options, s.sendBuffer, s.receiveBuffer = slices.Clone(listener.options), listener.sendBuffer, listener.receiveBuffer
	s.stream.aborts = true // until it is accepted
	listener.backlog = append(listener.backlog, s)
	listener.source.Notify(poll.Readable)
	return s
}

// backlogOverflows fails the run, because Linux would make the dialer wait. No goroutine of the
// program is to blame, so the failure has no stack.
func (p *process) backlogOverflows(listener *socket) {
	const name = "listen backlog"
	if options := &p.kernel.options; options.Version1 || slices.Contains(options.Tolerate, name) {
		return
	}
	p.fail(Unsupported, name, fmt.Sprintf("a listener has not accepted %d connections, and Linux would delay further ones. "+
		"To queue them without a limit, add %q to Test.Tolerate.", len(listener.backlog), name), nil)
}

// retry calls try after each change of s, until it does not return EAGAIN or the socket's timeout
// has passed. It calls try only once if the socket or the MSG_ flags forbid blocking.
func (p *process) retry(s *socket, flags int, timeout option, try func() unix.Errno) unix.Errno {
	err := try()
	if err != unix.EAGAIN || !s.blocks(flags) {
		return err
	}
	return s.source.Retry(s.timeout(timeout), try)
}

func (s *socket) blocks(flags int) bool { return !s.nonblocking && flags&unix.MSG_DONTWAIT == 0 }

// events returns what poll reports for s, unless it is an eventfd or an epoll instance.
func (s *socket) events() uint32 {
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

func (p *process) openEpoll() (int, unix.Errno) {
	s := p.newSocket(kindEpoll, 0, 0)
	s.epoll = p.waiter.NewEpoll()
	s.source = s.epoll.Source()
	return p.descriptors.install(&descriptor{socket: s})
}

func (p *process) openEventfd(count, flags int) (int, unix.Errno) {
	s := p.newSocket(kindEventfd, 0, flags)
	s.eventfd = p.waiter.NewEventfd(count, flags)
	s.source = s.eventfd.Source()
	return p.descriptors.install(&descriptor{socket: s})
}
