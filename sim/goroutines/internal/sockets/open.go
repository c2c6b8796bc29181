//go:build linux && (amd64 || arm64)

package sockets

import (
	"fmt"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// Open answers the calls that create sockets: socket, socketpair, pipe2, eventfd2 and
// epoll_create1.
func (k *Stack) Open(c *caller.Call) (int, unix.Errno) {
	switch c.Number {
	case unix.SYS_SOCKET:
		return k.openSocket(c)
	case unix.SYS_SOCKETPAIR:
		return 0, k.openSocketPair(c)
	case unix.SYS_PIPE2:
		return 0, k.openPipe(c.Address(0), c.Int(1))
	case unix.SYS_EVENTFD2:
		return k.openEventfd(c.Int(0), c.Int(1))
	case unix.SYS_EPOLL_CREATE1:
		return k.openEpoll()
	}
	return 0, k.process.UnsupportedCall(c.Number)
}

// kindOf returns the kind of socket that the arguments of socket or socketpair ask for.
func (k *Stack) kindOf(c *caller.Call) (socketKind, unix.Errno) {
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
	return 0, k.process.Unsupported("socket type", fmt.Sprintf("only TCP, UDP and Unix sockets are simulated, not raw, ICMP or "+
		"other sockets (family %d, type %d, protocol %d)", family, style, protocol))
}

func (k *Stack) openSocket(c *caller.Call) (int, unix.Errno) {
	kind, err := k.kindOf(c)
	if err != 0 {
		return 0, err
	}
	return k.descriptors.InstallSocket(k.newSocket(kind, c.Int(0), c.Int(1)))
}

// installPair gives two sockets descriptors, and stores those in an array.
func (k *Stack) installPair(fds caller.Address, first, second *Socket) unix.Errno {
	firstFD, err := k.descriptors.InstallSocket(first)
	if err != 0 {
		return err
	}
	secondFD, err := k.descriptors.InstallSocket(second)
	if err != 0 {
		k.descriptors.Close(firstFD)
		return err
	}
	caller.Store(fds, [2]int32{int32(firstFD), int32(secondFD)})
	return 0
}

func (k *Stack) openEpoll() (int, unix.Errno) {
	s := k.newSocket(kindEpoll, 0, 0)
	s.epoll = k.waiter.NewEpoll()
	s.source = s.epoll.Source()
	return k.descriptors.InstallSocket(s)
}

func (k *Stack) openEventfd(count, flags int) (int, unix.Errno) {
	s := k.newSocket(kindEventfd, 0, flags)
	s.eventfd = k.waiter.NewEventfd(count, flags)
	s.source = s.eventfd.Source()
	return k.descriptors.InstallSocket(s)
}
