//go:build linux && (amd64 || arm64)

package kernel

import (
	"net/netip"
	"slices"
	"sync"

	"github.com/ember-cluster/ember/transport"
	"golang.org/x/sys/unix"
)

var (
	loopback   = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	anyAddress = netip.AddrPortFrom(netip.IPv4Unspecified(), 0)
)

// firstEphemeralPort is the lowest port that the kernel chooses.
const firstEphemeralPort = 32768

// A socket is a TCP or UDP socket, or one end of a socket pair or pipe.
type socket struct {
	// changed is broadcast, and changes incremented, when a call that failed may now succeed.
	changed *sync.Cond
	changes uint64

	local, remote netip.AddrPort // invalid in a pair
	isDatagram    bool
	nonblocking   bool
	connected     bool

	backlog   []*socket // connections that a listener has not accepted yet
	stream    stream
	datagrams []datagram
	// unreachable fails the next call of a connected UDP socket that has sent to a closed port.
	unreachable bool
}

func (p *process) newSocket(flags int) *socket {
	return &socket{changed: sync.NewCond(&p.kernel.mutex), nonblocking: flags&unix.SOCK_NONBLOCK != 0}
}

func (s *socket) notify() {
	s.changes++
	s.changed.Broadcast()
}

// networkCall answers the calls that only sockets and pipes have. It reports whether c is one.
func (p *process) networkCall(c *call) (n int, err unix.Errno, known bool) {
	switch c.number {
	case unix.SYS_SOCKET:
		n, err = p.openSocket(c)
	case unix.SYS_SOCKETPAIR:
		err = p.openPair(c.address(3), c.int(1))
	case unix.SYS_PIPE2:
		err = p.openPair(c.address(0), c.int(1))
	case unix.SYS_BIND, unix.SYS_LISTEN, unix.SYS_CONNECT, unix.SYS_ACCEPT4, unix.SYS_SHUTDOWN, unix.SYS_GETSOCKNAME,
		unix.SYS_GETPEERNAME, unix.SYS_GETSOCKOPT, unix.SYS_SETSOCKOPT, unix.SYS_SENDTO, unix.SYS_RECVFROM, unix.SYS_SENDMSG,
		unix.SYS_RECVMSG, pollOpen, pollReset, pollWait, pollSetDeadline, pollUnblock:
		n, err = p.descriptorCall(c)
	default:
		return 0, 0, false
	}
	return n, err, true
}

func (p *process) openSocket(c *call) (int, unix.Errno) {
	family, kind := c.int(0), c.int(1)&^(unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
	switch {
	case family == unix.AF_INET6: // as on a machine without IPv6
		return 0, unix.EAFNOSUPPORT
	case family != unix.AF_INET || kind != unix.SOCK_STREAM && kind != unix.SOCK_DGRAM:
		return 0, p.unsupported("socket type", "only TCP and UDP sockets are simulated")
	case c.int(2) == unix.IPPROTO_MPTCP:
		return 0, unix.EPROTONOSUPPORT
	}
	s := p.newSocket(c.int(1))
	s.local, s.isDatagram = anyAddress, kind == unix.SOCK_DGRAM
	return p.install(&descriptor{socket: s})
}

// openPair creates two connected sockets, which also serve as a pipe.
func (p *process) openPair(fds address, flags int) unix.Errno {
	ends := [2]*socket{p.newSocket(flags), p.newSocket(flags)}
	for i, s := range ends {
		s.connected, s.stream.peer = true, ends[1-i]
		fd, err := p.install(&descriptor{socket: s})
		if err != 0 {
			return err
		}
		store(fds.add(4*uintptr(i)), int32(fd))
	}
	return 0
}

func (p *process) closeSocket(s *socket) {
	p.bound = slices.DeleteFunc(p.bound, func(other *socket) bool { return other == s })
	for _, unaccepted := range s.backlog {
		unaccepted.stream.aborts = true
		p.closeStream(unaccepted)
	}
	p.closeStream(s)
}

// bus returns the simulated network's endpoint for a port. It stays open until the process ends,
// because closing it would close the connections that were accepted there.
func (p *process) bus(port uint16) transport.Bus {
	if p.buses[port] == nil {
		p.buses[port] = p.listen(port)
	}
	return p.buses[port]
}

// route returns the address in the simulated network for a destination.
func (p *process) route(to netip.AddrPort) netip.AddrPort {
	if to.Addr().IsLoopback() || to.Addr().IsUnspecified() {
		return netip.AddrPortFrom(p.host.Address(), to.Port())
	}
	return to
}

// receiver returns the socket that receives the traffic for an address, or nil. The unspecified
// address stands for every address.
func (p *process) receiver(at netip.AddrPort, isDatagram bool) *socket {
	for _, s := range p.bound {
		overlaps := s.local.Addr() == at.Addr() || s.local.Addr().IsUnspecified() || at.Addr().IsUnspecified()
		if s.isDatagram == isDatagram && s.local.Port() == at.Port() && overlaps {
			return s
		}
	}
	return nil
}

// choosePort gives s a free port, unless it has one.
func (p *process) choosePort(s *socket) {
	for s.local.Port() == 0 {
		p.lastPort = max(p.lastPort+1, firstEphemeralPort)
		if p.receiver(netip.AddrPortFrom(anyAddress.Addr(), p.lastPort), s.isDatagram) == nil {
			s.local = netip.AddrPortFrom(s.local.Addr(), p.lastPort)
		}
	}
}

// receiveAt makes s receive the traffic of its address.
func (p *process) receiveAt(s *socket) unix.Errno {
	if slices.Contains(p.bound, s) {
		return 0
	}
	p.choosePort(s)
	if p.receiver(s.local, s.isDatagram) != nil {
		return unix.EADDRINUSE
	}
	p.bound = append(p.bound, s)
	p.bus(s.local.Port())
	return 0
}

func (p *process) bind(s *socket, address netip.AddrPort) unix.Errno {
	if p.route(address).Addr() != p.host.Address() {
		return unix.EADDRNOTAVAIL
	}
	s.local = address
	if s.isDatagram {
		return p.receiveAt(s)
	}
	p.choosePort(s)
	return 0
}

func (p *process) connect(s *socket, to netip.AddrPort) unix.Errno {
	if !to.IsValid() {
		return unix.EAFNOSUPPORT
	}
	source := p.host.Address()
	if to.Addr().IsUnspecified() {
		to = netip.AddrPortFrom(loopback, to.Port())
	}
	if to.Addr().IsLoopback() {
		source = loopback
	}
	s.local, s.remote = netip.AddrPortFrom(source, s.local.Port()), to
	if s.isDatagram {
		s.connected = true
		return p.receiveAt(s)
	}
	p.dial(s)
	if s.nonblocking {
		return unix.EINPROGRESS
	}
	for !s.connected && s.stream.failure == 0 {
		s.changed.Wait()
	}
	return s.stream.failure
}

// socketCall answers a call on a socket, and waits if that is blocking.
func (p *process) socketCall(s *socket, c *call) (int, unix.Errno) {
	for {
		n, err := p.trySocketCall(s, c)
		if err != unix.EAGAIN || s.nonblocking {
			return n, err
		}
		s.changed.Wait()
		if p.dead {
			return 0, unix.EINTR
		}
	}
}

func (p *process) trySocketCall(s *socket, c *call) (int, unix.Errno) {
	switch c.number {
	case unix.SYS_SETSOCKOPT:
		if c.int(1) == unix.SOL_SOCKET && c.int(2) == unix.SO_LINGER {
			linger := load[unix.Linger](c.address(3))
			s.stream.aborts = linger.Onoff != 0 && linger.Linger == 0
		}
	case unix.SYS_GETSOCKOPT:
		store(c.address(3), s.option(c.int(1), c.int(2)))
	case unix.SYS_FSTAT:
		store(c.address(1), unix.Stat_t{Mode: unix.S_IFSOCK})
	case unix.SYS_BIND:
		return 0, p.bind(s, readAddress(c.address(1)))
	case unix.SYS_LISTEN:
		return 0, p.receiveAt(s)
	case unix.SYS_CONNECT:
		return 0, p.connect(s, readAddress(c.address(1)))
	case unix.SYS_ACCEPT4:
		if len(s.backlog) == 0 {
			return 0, unix.EAGAIN
		}
		next := s.backlog[0]
		s.backlog = s.backlog[1:]
		next.nonblocking = c.int(3)&unix.SOCK_NONBLOCK != 0
		c.setAddress(1, next.remote)
		return p.install(&descriptor{socket: next})
	case unix.SYS_GETSOCKNAME:
		c.setAddress(1, s.local)
	case unix.SYS_GETPEERNAME:
		if !s.connected {
			return 0, unix.ENOTCONN
		}
		c.setAddress(1, s.remote)
	case unix.SYS_SHUTDOWN:
		return 0, p.shutDown(s, c.int(1))
	default:
		return p.transferCall(s, c)
	}
	return 0, 0
}

func (s *socket) option(level, name int) int32 {
	switch {
	case level != unix.SOL_SOCKET:
	case name == unix.SO_ERROR:
		return int32(s.stream.failure)
	case name == unix.SO_TYPE && s.isDatagram:
		return unix.SOCK_DGRAM
	case name == unix.SO_TYPE:
		return unix.SOCK_STREAM
	case name == unix.SO_RCVBUF, name == unix.SO_SNDBUF:
		return window
	}
	return 0
}

// transferCall answers the calls that send and receive.
func (p *process) transferCall(s *socket, c *call) (int, unix.Errno) {
	switch c.number {
	case unix.SYS_READ:
		data, _, err := s.receive(c.int(2), 0)
		return c.setBytes(1, data), err
	case unix.SYS_RECVFROM:
		data, from, err := s.receive(c.int(2), c.int(3))
		c.setAddress(4, from)
		return c.setBytes(1, data), err
	case unix.SYS_RECVMSG:
		m := message{c.address(1)}
		size := m.vectors().size()
		truncated := len(s.datagrams) > 0 && len(s.datagrams[0].data) > size
		data, from, err := s.receive(size, c.int(2))
		if err == 0 {
			m.vectors().scatter(data)
			writeAddress(m.name(), m.nameSize(), from)
			store[uint64](m.controlSize(), 0)
			store[int32](m.flags(), 0)
			if truncated {
				store[int32](m.flags(), unix.MSG_TRUNC)
			}
		}
		return len(data), err
	case unix.SYS_WRITE:
		return p.send(s, c.bytes(1), s.remote)
	case unix.SYS_WRITEV:
		return p.send(s, c.vectors(1).gather(), s.remote)
	case unix.SYS_SENDTO:
		return p.send(s, c.bytes(1), readAddress(c.address(4)))
	case unix.SYS_SENDMSG:
		if m := (message{c.address(1)}); load[uint64](m.controlSize()) == 0 {
			return p.send(s, m.vectors().gather(), readAddress(m.name()))
		}
	case unix.SYS_LSEEK, unix.SYS_PREAD64, unix.SYS_PWRITE64:
		return 0, unix.ESPIPE
	}
	return p.unsupportedCall(c)
}

// receive returns at most size bytes, and their sender.
func (s *socket) receive(size, flags int) ([]byte, netip.AddrPort, unix.Errno) {
	peek := flags&unix.MSG_PEEK != 0
	if s.isDatagram {
		return s.receiveDatagram(size, peek)
	}
	data, err := s.read(size, peek)
	return data, s.remote, err
}

// send sends a copy of data. Only a datagram has a destination, which defaults to the peer.
func (p *process) send(s *socket, data []byte, to netip.AddrPort) (int, unix.Errno) {
	if !s.isDatagram {
		return p.writeStream(s, data)
	}
	if !to.IsValid() {
		to = s.remote
	}
	return len(data), p.sendDatagram(s, slices.Clone(data), to)
}
