package clientio

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// epollListener is a listening socket.
type epollListener struct {
	socket int
	// path is the file of a Unix socket, which close removes.
	path string
	// paused is set from an accept error until resumeAccepting.
	paused bool
}

// maxAccepts limits the connections that a listener accepts per iteration.
const maxAccepts = 256

// newEpollListener takes the socket away from listener, so that Go's poller no longer watches it.
// Socket options are set once here, because accepted connections inherit them; see tcp(7).
func newEpollListener(listener net.Listener, idle time.Duration) (*epollListener, error) {
	raw, err := listener.(syscall.Conn).SyscallConn()
	if err != nil {
		return nil, err
	}
	l := &epollListener{socket: -1}
	if controlErr := raw.Control(func(fd uintptr) {
		l.socket, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0)
	}); controlErr != nil {
		err = controlErr
	}
	if err != nil {
		return nil, err
	}
	if local, ok := listener.(*net.UnixListener); ok {
		local.SetUnlinkOnClose(false)
		l.path = listener.Addr().String()
	} else {
		l.configure(idle)
	}
	listener.Close() // the duplicate keeps the socket open
	return l, nil
}

// Relisten implements Driver. The poller knows a listener by its index, so closed ones keep their
// places until new ones take them.
func (d *epollDriver) Relisten(listeners []net.Listener) error {
	for _, old := range d.listeners {
		if old.path == "" && old.socket >= 0 {
			d.poller.unwatch(old.socket)
			old.close()
		}
	}
	for i, listener := range listeners {
		l, err := newEpollListener(listener, d.options.KeepAlive)
		if err == nil {
			at := slices.IndexFunc(d.listeners, func(old *epollListener) bool { return old.socket < 0 })
			if at < 0 {
				at, d.listeners = len(d.listeners), append(d.listeners, nil)
			}
			d.listeners[at] = l
			err = d.poller.watchListener(l.socket, int32(at))
		}
		if err != nil {
			CloseListeners(listeners[i:])
			return fmt.Errorf("epoll: %w", err)
		}
	}
	return nil
}

// configure sets the keepalive time for new connections.
func (l *epollListener) configure(idle time.Duration) {
	if l.path == "" && l.socket >= 0 {
		setClientOptions(l.socket, idle)
	}
}

// setClientOptions sets TCP_NODELAY and keepalive on a listener. Errors are ignored, because the
// server works without these options.
func setClientOptions(socket int, idle time.Duration) {
	_ = unix.SetsockoptInt(socket, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
	keep := KeepAliveConfig(idle)
	if !keep.Enable {
		_ = unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 0)
		return
	}
	_ = unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1)
	_ = unix.SetsockoptInt(socket, unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, seconds(keep.Idle))
	_ = unix.SetsockoptInt(socket, unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, seconds(keep.Interval))
	_ = unix.SetsockoptInt(socket, unix.IPPROTO_TCP, unix.TCP_KEEPCNT, keep.Count)
}

func seconds(d time.Duration) int { return int(d / time.Second) }

func (l *epollListener) close() {
	if l.socket < 0 {
		return
	}
	_ = unix.Close(l.socket) // no data is at stake
	l.socket = -1
	if l.path != "" {
		_ = os.Remove(l.path) // it may be gone already
	}
}

// accept accepts the pending connections of a listener.
func (d *epollDriver) accept(l *epollListener) {
	for range maxAccepts {
		socket, address, err := unix.Accept4(l.socket, unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
		switch err {
		case nil:
			from := Origin{Path: l.path}
			if l.path == "" {
				from.Remote, from.Local = addressOfSocket(address), localAddress(socket)
			}
			d.admit(Socket{fd: socket}, from)
		case unix.EAGAIN:
			return
		case unix.EINTR, unix.ECONNABORTED:
		default:
			d.pauseAccepting(l, err)
			return
		}
	}
}

// admit opens a new connection, or sends it an error reply and closes it.
func (d *epollDriver) admit(socket Socket, from Origin) {
	refusal := d.open(socket, from)
	if refusal == "" {
		return
	}
	// One line always fits into the buffer of a new socket.
	transmit(socket.fd, refusalBytes(refusal, socket.tls))
	_ = unix.Close(socket.fd)
}

// pauseAccepting backs off after an error that would recur immediately, such as EMFILE.
func (d *epollDriver) pauseAccepting(l *epollListener, err error) {
	d.log.Warn("cannot accept a client", "error", err)
	l.paused = true
	d.poller.unwatch(l.socket)
	d.checkAt(d.options.Clock() + acceptPause)
}

// resumeAccepting watches the paused listeners again.
func (d *epollDriver) resumeAccepting() {
	for i, l := range d.listeners {
		if !l.paused || l.socket < 0 {
			continue
		}
		if err := d.poller.watchListener(l.socket, int32(i)); err != nil {
			d.checkAt(d.now + acceptPause)
			continue
		}
		l.paused = false
	}
}

// localAddress returns the server's end of a connection.
func localAddress(socket int) netip.AddrPort {
	address, err := unix.Getsockname(socket)
	if err != nil {
		return netip.AddrPort{} // informational only
	}
	return addressOfSocket(address)
}

// addressOfSocket converts a TCP address. It returns the zero value for a Unix socket.
func addressOfSocket(address unix.Sockaddr) netip.AddrPort {
	switch a := address.(type) {
	case *unix.SockaddrInet4:
		return netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port))
	case *unix.SockaddrInet6:
		ip := netip.AddrFrom16(a.Addr).Unmap()
		if a.ZoneId != 0 {
			ip = ip.WithZone(zoneOf(a.ZoneId))
		}
		return netip.AddrPortFrom(ip, uint16(a.Port))
	}
	return netip.AddrPort{}
}

// zoneOf returns the name of an interface, or its number.
func zoneOf(index uint32) string {
	if i, err := net.InterfaceByIndex(int(index)); err == nil {
		return i.Name
	}
	return fmt.Sprint(index)
}
