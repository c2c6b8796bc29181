//go:build linux && (amd64 || arm64)

package sockets

import (
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/transport"
	"golang.org/x/sys/unix"
)

// A host has the interface lo with 127.0.0.1/8 and ::1, and eth0 with its own IPv4 address in a /8.
var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

const (
	loopbackIndex = 1
	ethernetIndex = 2

	firstEphemeralPort = 32768
	lastEphemeralPort  = 60999
	// kernelPort is the port in the simulated network from which all streams are opened, and at
	// which broadcasts and multicasts arrive.
	kernelPort = 1
)

// bus returns the simulated network's endpoint for a port. It stays open until the process ends,
// because closing it would close the connections that were accepted there.
func (k *Stack) bus(port uint16) transport.Bus {
	if k.buses[port] == nil {
		k.buses[port] = k.listen(port)
	}
	return k.buses[port]
}

func (k *Stack) isOwn(a netip.Addr) bool { return a.IsLoopback() || a == k.host.Address() }

// route returns the source and the destination of what s sends to an address.
func (k *Stack) route(s *Socket, to netip.AddrPort) (source netip.Addr, destination netip.AddrPort, err unix.Errno) {
	switch to.Addr() {
	case netip.IPv4Unspecified():
		to = netip.AddrPortFrom(loopback, to.Port())
	case netip.IPv6Unspecified():
		to = netip.AddrPortFrom(netip.IPv6Loopback(), to.Port())
	}
	target, source := to.Addr(), s.local.ip.Addr()
	switch {
	case target.Is6() && !target.IsLoopback(), target.Is4() && s.isOnlyIPv6():
		return source, to, unix.ENETUNREACH
	case k.isOwn(source) && source.Is4() != target.Is4():
		return source, to, unix.ENETUNREACH
	case source.IsLoopback() && !k.isOwn(target) && !k.isGroup(target):
		return source, to, unix.EINVAL
	case k.isOwn(source):
		return source, to, 0
	case target.Is6():
		return target, to, 0
	case target.IsLoopback():
		return loopback, to, 0
	}
	return k.host.Address(), to, 0
}

func (s *Socket) isOnlyIPv6() bool { return s.isSet(option{unix.IPPROTO_IPV6, unix.IPV6_V6ONLY}) }
func (s *Socket) reusesPort() bool { return s.isSet(option{unix.SOL_SOCKET, unix.SO_REUSEPORT}) }

func (s *Socket) reusesAddress() bool { return s.isSet(option{unix.SOL_SOCKET, unix.SO_REUSEADDR}) }

// covers reports whether s, if it is bound to own, receives the traffic for a.
func (s *Socket) covers(own, a netip.Addr) bool {
	switch own {
	case netip.IPv4Unspecified():
		return a.Is4()
	case netip.IPv6Unspecified():
		return a.Is6() || !s.isOnlyIPv6()
	}
	return own == a
}

func (k *Stack) bindInternet(s *Socket, at netip.AddrPort) unix.Errno {
	a := at.Addr()
	isFree := s.isSet(option{unix.IPPROTO_IP, unix.IP_FREEBIND})
	switch {
	case a.Is4() && s.isOnlyIPv6():
		return unix.EINVAL
	case !a.IsUnspecified() && !k.isOwn(a) && !k.isGroup(a) && !isFree:
		return unix.EADDRNOTAVAIL
	}
	return k.claimPort(s, at)
}

// claimPort binds s to an address, unless another socket has it. For port 0 it chooses a free one.
func (k *Stack) claimPort(s *Socket, at netip.AddrPort) unix.Errno {
	if at.Port() == 0 {
		at = netip.AddrPortFrom(at.Addr(), k.freePort(s.kind))
	}
	conflicts := func(other *Socket) bool { return other != s && s.conflicts(at, other) }
	if at.Port() == 0 || slices.ContainsFunc(k.bound, conflicts) {
		return unix.EADDRINUSE
	}
	s.local.ip = at
	k.network.recordPort(at.Port())
	if !s.bound {
		s.bound = true
		k.bound = append(k.bound, s)
	}
	if s.kind == kindUDP {
		k.bus(at.Port())
		k.bus(kernelPort)
	}
	return 0
}

// conflicts reports whether another socket keeps s from binding to an address.
func (s *Socket) conflicts(at netip.AddrPort, other *Socket) bool {
	if other.kind != s.kind || other.local.ip.Port() != at.Port() {
		return false
	}
	mine, theirs := at.Addr(), other.local.ip.Addr()
	overlaps := s.covers(mine, theirs) || other.covers(theirs, mine)
	sharesPort := s.reusesPort() && other.reusesPort()
	sharesAddress := s.reusesAddress() && other.reusesAddress() && !other.listening
	return overlaps && !sharesPort && !sharesAddress
}

// freePort returns an ephemeral port to which no socket of a kind is bound, or 0.
func (k *Stack) freePort(kind socketKind) uint16 {
	for range lastEphemeralPort - firstEphemeralPort + 1 {
		if k.lastPort++; k.lastPort < firstEphemeralPort || k.lastPort > lastEphemeralPort {
			k.lastPort = firstEphemeralPort
		}
		hasPort := func(s *Socket) bool { return s.kind == kind && s.local.ip.Port() == k.lastPort }
		if !slices.ContainsFunc(k.bound, hasPort) {
			return k.lastPort
		}
	}
	return 0
}

// receivers returns the TCP listeners or the UDP sockets that match a packet's addresses.
func (k *Stack) receivers(kind socketKind, from, to netip.AddrPort) (all []*Socket) {
	for _, s := range k.bound {
		if s.kind != kind || s.local.ip.Port() != to.Port() || !s.covers(s.local.ip.Addr(), to.Addr()) {
			continue
		}
		if s.listening || kind == kindUDP && (!s.connected || s.remote.ip == from) {
			all = append(all, s)
		}
	}
	return all
}

// receiver returns the socket that matches a packet's addresses best, or nil.
func (k *Stack) receiver(kind socketKind, from, to netip.AddrPort) *Socket {
	all := k.receivers(kind, from, to)
	if len(all) == 0 {
		return nil
	}
	best := slices.MaxFunc(all, func(a, b *Socket) int { return a.specificity() - b.specificity() })
	all = slices.DeleteFunc(all, func(s *Socket) bool { return s.specificity() < best.specificity() })
	if best.reusesPort() { // each peer stays with one socket
		peer := from.Addr().As16()
		return all[(int(peer[15])+int(from.Port()))%len(all)]
	}
	return all[len(all)-1]
}

func (s *Socket) specificity() int {
	switch {
	case s.connected:
		return 2
	case !s.local.ip.Addr().IsUnspecified():
		return 1
	}
	return 0
}
