//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// tcpPair returns the two ends of a connection.
func tcpPair() (dialed, accepted *net.TCPConn) {
	listener := must(net.Listen("tcp4", "127.0.0.1:0"))
	defer listener.Close()
	return dial(listener.Addr().String()), must(listener.Accept()).(*net.TCPConn)
}

// udpPair returns a socket, and another that is connected to it.
func udpPair() (server, client *net.UDPConn) {
	server = must(net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}))
	return server, must(net.DialUDP("udp4", nil, server.LocalAddr().(*net.UDPAddr)))
}

// descriptorOf returns a socket's descriptor. It keeps the socket from being finalized.
func descriptorOf(c syscall.Conn) (descriptor int) {
	time.AfterFunc(time.Hour, func() { c.SyscallConn() })
	check(must(c.SyscallConn()).Control(func(fd uintptr) { descriptor = int(fd) }))
	return descriptor
}

func readByte(c io.Reader) error  { return errorOf(c.Read(make([]byte, 1))) }
func writeByte(c io.Writer) error { return errorOf(c.Write([]byte("x"))) }

func portOf(a net.Addr) int { return int(netip.MustParseAddrPort(a.String()).Port()) }
func hostOf(a net.Addr) any { return netip.MustParseAddrPort(a.String()).Addr() }

// withOption returns a configuration that sets an option of the level SOL_SOCKET.
func withOption(name int) *net.ListenConfig {
	return &net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) { check(unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, name, 1)) })
	}}
}

// drain returns the number of datagrams that a socket has received.
func drain(c net.PacketConn) (n int) {
	settle()
	for fd := descriptorOf(c.(syscall.Conn)); errorOf(unix.Read(fd, make([]byte, 1))) == nil; {
		n++
	}
	return n
}

func controlMessage(level, kind int32, data ...byte) []byte {
	message := make([]byte, unix.CmsgSpace(len(data)))
	*(*unix.Cmsghdr)(unsafe.Pointer(&message[0])) = unix.Cmsghdr{Len: uint64(unix.CmsgLen(len(data))), Level: level, Type: kind}
	copy(message[unix.SizeofCmsghdr:], data)
	return message
}

// transferBatch calls sendmmsg or recvmmsg, and returns the sizes of the messages.
func transferBatch(call uintptr, fd int, buffers ...[]byte) string {
	headers := make([]struct {
		unix.Msghdr
		size uint32
	}, len(buffers))
	for i, buffer := range buffers {
		headers[i].Iov, headers[i].Iovlen = &unix.Iovec{Base: &buffer[0], Len: uint64(len(buffer))}, 1
	}
	n, _, errno := unix.Syscall6(call, uintptr(fd), uintptr(unsafe.Pointer(&headers[0])), uintptr(len(headers)), 0, 0, 0)
	if errno != 0 {
		return say(errno)
	}
	var sizes []uint32
	for _, header := range headers[:n] {
		sizes = append(sizes, header.size)
	}
	return say(sizes)
}

var tcpProbes = map[string]probe{
	"tcp-refused-and-in-use": {run: func() string {
		listener := must(net.Listen("tcp", "127.0.0.1:0"))
		address := listener.Addr().String()
		return say(errorOf(net.Listen("tcp", address)), listener.Close(), errorOf(net.Dial("tcp", address)))
	}},
	"tcp-reuse-port": {run: func() string {
		first := must(withOption(unix.SO_REUSEPORT).Listen(context.Background(), "tcp", "127.0.0.1:0"))
		address := first.Addr().String()
		second := must(withOption(unix.SO_REUSEPORT).Listen(context.Background(), "tcp", address))
		for range 40 {
			defer dial(address).Close()
		}
		settle()
		return say(errorOf(net.Listen("tcp", address)),
			polled(descriptorOf(first.(syscall.Conn))), polled(descriptorOf(second.(syscall.Conn))))
	}},
	"tcp-write-after-close": {run: func() string {
		a, b := tcpPair()
		b.Close()
		settle()
		before, first := polled(descriptorOf(a)), writeByte(a)
		settle()
		return say(before, first, polled(descriptorOf(a)), readByte(a), writeByte(a), writeByte(a))
	}},
	"tcp-close-with-unread-data": {run: func() string {
		a, b := tcpPair()
		check(writeByte(a))
		check(writeByte(b))
		settle()
		b.Close()
		settle()
		return say(polled(descriptorOf(a)), readByte(a), readByte(a), readByte(a), writeByte(a), a.CloseWrite())
	}},
	"tcp-linger-zero": {run: func() string {
		a, b := tcpPair()
		return say(b.SetLinger(0), b.Close(), readByte(a))
	}},
	"tcp-unaccepted-is-reset": {run: func() string {
		listener := must(net.Listen("tcp", "127.0.0.1:0"))
		c := dial(listener.Addr().String())
		settle()
		return say(listener.Close(), readByte(c))
	}},
	"tcp-half-close": {run: func() string {
		a, b := tcpPair()
		instance := watching(descriptorOf(b), unix.EPOLLIN|unix.EPOLLOUT|unix.EPOLLRDHUP|unix.EPOLLET)
		seen := []any{readyEvents(instance), readyEvents(instance), writeByte(a), a.CloseWrite(), writeByte(a), must(io.ReadAll(b))}
		return say(append(seen, readyEvents(instance), writeByte(b), b.Close(), must(io.ReadAll(a)))...)
	}},
	"tcp-small-buffers": {run: func() string {
		a, b := tcpPair()
		check(a.SetWriteBuffer(8192))
		check(b.SetReadBuffer(8192))
		a.SetDeadline(time.Now().Add(100 * time.Millisecond))
		return say(must(unix.GetsockoptInt(descriptorOf(a), unix.SOL_SOCKET, unix.SO_SNDBUF)), errorOf(a.Write(make([]byte, 500_000))),
			polled(descriptorOf(a)), b.Close(), a.SetDeadline(time.Time{}), errorOf(a.Write(make([]byte, 500_000))))
	}},
	"tcp-options": {run: func() string {
		a, _ := tcpPair()
		fd := descriptorOf(a)
		get := func(level, name int) string { return say(unix.GetsockoptInt(fd, level, name)) }
		return say(get(unix.IPPROTO_TCP, unix.TCP_NODELAY), get(unix.IPPROTO_TCP, unix.TCP_KEEPIDLE), get(unix.SOL_SOCKET, unix.SO_TYPE),
			get(unix.SOL_SOCKET, unix.SO_DOMAIN), get(unix.SOL_SOCKET, unix.SO_ACCEPTCONN), get(unix.IPPROTO_IPV6, unix.IPV6_V6ONLY),
			unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPCNT, 0), unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, 1),
			must(unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)).State)
	}},
	"tcp-blocking-calls": {run: func() string {
		listener, client := must(unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)), must(unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0))
		check(unix.Bind(listener, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
		address, buffer := must(unix.Getsockname(listener)), make([]byte, 4)
		receive := func(flags int) string {
			return say(uninterrupted(func() (n int, err error) { n, _, err = unix.Recvfrom(client, buffer, flags); return n, err }))
		}
		seen := []any{polled(client), receive(0), unix.Connect(client, address), unix.Listen(listener, 1), unix.Connect(client, address)}
		server, _, err := unix.Accept(listener)
		time.AfterFunc(10*time.Millisecond, func() { unix.Write(server, []byte("ab")) })
		seen = append(seen, err, unix.Connect(client, address), receive(unix.MSG_PEEK))
		time.AfterFunc(10*time.Millisecond, func() { unix.Write(server, []byte("cd")) })
		check(unix.SetsockoptTimeval(server, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &unix.Timeval{Usec: 1000}))
		return say(append(seen, receive(unix.MSG_WAITALL), string(buffer), receive(unix.MSG_DONTWAIT),
			errorOf(uninterrupted(func() (int, error) { return unix.Read(server, buffer) })))...)
	}},
	"tcp-refused-option": {differs: "unsupported: SO_RCVLOWAT", run: func() string {
		a, _ := tcpPair()
		return say(unix.SetsockoptInt(descriptorOf(a), unix.SOL_SOCKET, unix.SO_RCVLOWAT, 10))
	}},
	"tcp-full-backlog": {differs: "unsupported: listen backlog", run: func() string {
		listener := must(net.Listen("tcp", "127.0.0.1:0")).(*net.TCPListener)
		check(unix.Listen(descriptorOf(listener), 0))
		defer dial(listener.Addr().String()).Close()
		settle()
		if _, err := net.DialTimeout("tcp", listener.Addr().String(), 100*time.Millisecond); err != nil {
			return "waits"
		}
		return say(nil)
	}},
	"ipv6-loopback": {run: func() string {
		listener := must(net.Listen("tcp", "[::1]:0"))
		c := dial(listener.Addr().String())
		return say(hostOf(c.LocalAddr()), hostOf(must(listener.Accept()).RemoteAddr()), errorOf(net.Listen("tcp", "[2001:db8::1]:0")))
	}},
	"ipv6-dual-stack": {run: func() string {
		listener := must(net.Listen("tcp", ":0"))
		port := portOf(listener.Addr())
		seen := []any{hostOf(listener.Addr()), errorOf(net.Listen("tcp4", fmt.Sprint(":", port)))}
		for _, host := range []string{"127.0.0.1:", "[::1]:"} {
			defer dial(fmt.Sprint(host, port)).Close()
			seen = append(seen, hostOf(must(listener.Accept()).LocalAddr()))
		}
		return say(seen...)
	}},
	"ipv6-only": {run: func() string {
		listener := must(net.Listen("tcp6", ":0"))
		defer listener.Close()
		return say(errorOf(net.Dial("tcp", fmt.Sprint("127.0.0.1:", portOf(listener.Addr())))))
	}},
}

var udpProbes = map[string]probe{
	"udp-sizes": {run: func() string {
		server, client := udpPair()
		must(client.Write([]byte("abcdef")))
		must(client.Write(nil))
		settle()
		whole, _, err := unix.Recvfrom(descriptorOf(server), make([]byte, 1), unix.MSG_PEEK|unix.MSG_TRUNC)
		return say(whole, err, say(server.Read(make([]byte, 3))), say(server.Read(make([]byte, 3))),
			errorOf(client.Write(make([]byte, 65508))))
	}},
	"udp-refused": {run: func() string {
		server, client := udpPair()
		return say(server.Close(), writeByte(client), readByte(client))
	}},
	"udp-receive-buffer": {run: func() string {
		server, client := udpPair()
		check(server.SetReadBuffer(20_000))
		for range 100 {
			must(client.Write(make([]byte, 7000)))
		}
		received := drain(server)
		return say(received >= 4 && received <= 6, writeByte(client), drain(server))
	}},
	"udp-batches": {run: func() string {
		server, client := udpPair()
		receive := func() string {
			return transferBatch(unix.SYS_RECVMMSG, descriptorOf(server), make([]byte, 9), make([]byte, 2), make([]byte, 9))
		}
		sent := transferBatch(unix.SYS_SENDMMSG, descriptorOf(client), []byte("a"), []byte("bcd"))
		settle()
		return say(sent, receive(), receive())
	}},
	"udp-segments": {run: func() string {
		server, client := udpPair()
		_, _, err := client.WriteMsgUDP(make([]byte, 250), controlMessage(unix.IPPROTO_UDP, unix.UDP_SEGMENT, 100, 0), nil)
		return say(err, say(server.Read(make([]byte, 300))), drain(server))
	}},
	"udp-control-messages": {run: func() string {
		server := must(net.ListenUDP("udp", nil))
		for _, o := range [][2]int{
			{unix.IPPROTO_IP, unix.IP_PKTINFO}, {unix.IPPROTO_IP, unix.IP_RECVTOS}, {unix.IPPROTO_IP, unix.IP_RECVTTL},
			{unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO}, {unix.IPPROTO_IPV6, unix.IPV6_RECVTCLASS},
		} {
			check(unix.SetsockoptInt(descriptorOf(server), o[0], o[1], 1))
		}
		exchange := func(host string, control []byte, room int) string {
			client := must(net.Dial("udp", fmt.Sprint(host, ":", portOf(server.LocalAddr())))).(*net.UDPConn)
			_, _, err := client.WriteMsgUDP([]byte("x"), control, nil)
			check(err)
			received := make([]byte, room)
			_, n, flags, from, err := server.ReadMsgUDP(make([]byte, 1), received)
			return say(fmt.Sprintf("%x", received[:n]), flags, from.IP, err)
		}
		return say(exchange("127.0.0.1", controlMessage(unix.IPPROTO_IP, unix.IP_TOS, 2), 200),
			exchange("[::1]", controlMessage(unix.IPPROTO_IPV6, unix.IPV6_TCLASS, 1, 0, 0, 0), 200), exchange("[::1]", nil, 20))
	}},
	"udp-broadcast": {run: func() string {
		first := must(withOption(unix.SO_REUSEADDR).ListenPacket(context.Background(), "udp4", ":0"))
		second := must(withOption(unix.SO_REUSEADDR).ListenPacket(context.Background(), "udp4", first.LocalAddr().String()))
		sender, _ := udpPair()
		send := func() error {
			return errorOf(sender.WriteTo([]byte("x"), &net.UDPAddr{IP: net.IPv4(127, 255, 255, 255), Port: portOf(first.LocalAddr())}))
		}
		return say(send(), drain(first), drain(second),
			unix.SetsockoptInt(descriptorOf(sender), unix.SOL_SOCKET, unix.SO_BROADCAST, 0), send())
	}},
	"udp-multicast": {run: func() string {
		receiver := must(net.ListenUDP("udp4", nil))
		sender, _ := udpPair()
		request := &unix.IPMreq{Multiaddr: [4]byte{239, 1, 2, 3}, Interface: [4]byte{127, 0, 0, 1}}
		check(unix.SetsockoptInet4Addr(descriptorOf(sender), unix.IPPROTO_IP, unix.IP_MULTICAST_IF, request.Interface))
		send := func() int {
			must(sender.WriteTo([]byte("x"), &net.UDPAddr{IP: request.Multiaddr[:], Port: portOf(receiver.LocalAddr())}))
			return drain(receiver)
		}
		set := func(name int) error {
			return unix.SetsockoptIPMreq(descriptorOf(receiver), unix.IPPROTO_IP, name, request)
		}
		return say(send(), set(unix.IP_ADD_MEMBERSHIP), send(), set(unix.IP_DROP_MEMBERSHIP), send(), set(unix.IP_DROP_MEMBERSHIP))
	}},
}

var unixSocketProbes = map[string]probe{
	"unix-stream": {run: func() string {
		listener := must(net.Listen("unix", "s"))
		a := must(net.Dial("unix", "./s")).(*net.UnixConn)
		b := must(listener.Accept())
		peer := must(unix.GetsockoptUcred(descriptorOf(a), unix.SOL_SOCKET, unix.SO_PEERCRED))
		return say(a.LocalAddr(), a.RemoteAddr(), b.RemoteAddr(), int(peer.Pid) == os.Getpid(), writeByte(a), a.CloseWrite(),
			must(io.ReadAll(b)), writeByte(b), a.Close(), readByte(b), readByte(b), writeByte(b))
	}},
	"unix-file-outlives-its-socket": {run: func() string {
		listener := must(net.ListenUnix("unix", &net.UnixAddr{Name: "s"}))
		listener.SetUnlinkOnClose(false)
		return say(must(os.Stat("s")).Mode().Type(), must(os.ReadDir("."))[0].Type(), errorOf(os.Open("s")),
			errorOf(net.Dial("unixgram", "s")),
			listener.Close(), errorOf(net.Dial("unix", "s")), errorOf(net.Listen("unix", "s")), os.Remove("s"),
			errorOf(net.Dial("unix", "s")), errorOf(net.Listen("unix", "s")), errorOf(net.Listen("unix", "missing/s")))
	}},
	"unix-abstract-name": {run: func() string {
		name := fmt.Sprint("@ember-probe-", os.Getpid())
		listener := must(net.Listen("unix", name))
		return say(listener.Addr().String() == name, errorOf(net.Listen("unix", name)), errorOf(net.Dial("unix", name)),
			listener.Close(), errorOf(net.Dial("unix", name)))
	}},
	"unix-datagrams": {run: func() string {
		server, client := must(net.ListenPacket("unixgram", "server")), must(net.ListenPacket("unixgram", "client"))
		const count = 1000 // more than fit in the buffer
		go func() {
			for range count {
				must(client.WriteTo([]byte("long"), server.LocalAddr()))
			}
		}()
		settle()
		var last string
		for range count {
			last = say(server.ReadFrom(make([]byte, 2)))
		}
		connected := must(net.Dial("unixgram", "server"))
		return say(last, writeByte(connected), say(server.ReadFrom(make([]byte, 2))), server.Close(), writeByte(connected))
	}},
	"unix-packets": {run: func() string {
		fds := must(unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET, 0))
		for _, packet := range []string{"long", "", "x"} {
			must(unix.Write(fds[0], []byte(packet)))
		}
		read := func() string { return say(unix.Read(fds[1], make([]byte, 3))) }
		return say(read(), read(), read(), polled(fds[1]), unix.Close(fds[0]), polled(fds[1]), read())
	}},
	"unix-vectors": {run: func() string {
		fds := must(unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0))
		parts := [][]byte{make([]byte, 1), make([]byte, 3)}
		return say(say(unix.Writev(fds[0], [][]byte{[]byte("ab"), []byte("c")})), say(unix.Readv(fds[1], parts)), parts)
	}},
	"unix-passing-descriptors": {differs: "unsupported: SCM_RIGHTS", run: func() string {
		fds := must(unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0))
		return say(unix.Sendmsg(fds[0], []byte("x"), unix.UnixRights(fds[1]), nil, 0))
	}},
}

func init() {
	addProbes(tcpProbes)
	addProbes(udpProbes)
	addProbes(unixSocketProbes)
}
