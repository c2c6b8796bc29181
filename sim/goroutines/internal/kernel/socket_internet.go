//go:build linux && (amd64 || arm64)

package kernel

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
func (p *process) bus(port uint16) transport.Bus {
	if p.buses[port] == nil {
		p.buses[port] = p.listen(port)
	}
	return p.buses[port]
}

func (p *process) isOwn(a netip.Addr) bool { return a.IsLoopback() || a == p.host.Address() }

// route returns the source and the destination of what s sends to an address.
func (p *process) route(s *socket, to netip.AddrPort) (source netip.Addr, destination netip.AddrPort, err unix.Errno) {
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
	case p.isOwn(source) && source.Is4() != target.Is4():
		return source, to, unix.ENETUNREACH
	case source.IsLoopback() && !p.isOwn(target) && !p.isGroup(target):
		return source, to, unix.EINVAL
	case p.isOwn(source):
		return source, to, 0
	case target.Is6():
		return target, to, 0
	case target.IsLoopback():
		return loopback, to, 0
	}
	return p.host.Address(), to, 0
}

func (s *socket) isOnlyIPv6() bool { return s.isSet(option{unix.IPPROTO_IPV6, unix.IPV6_V6ONLY}) }
func (s *socket) reusesPort() bool { return s.isSet(option{unix.SOL_SOCKET, unix.SO_REUSEPORT}) }

func (s *socket) reusesAddress() bool { return s.isSet(option{unix.SOL_SOCKET, unix.SO_REUSEADDR}) }

// covers reports whether s, if it is bound to own, receives the traffic for a.
func (s *socket) covers(own, a netip.Addr) bool {
	switch own {
	case netip.IPv4Unspecified():
		return a.Is4()
	case netip.IPv6Unspecified():
		return a.Is6() || !s.isOnlyIPv6()
	}
	return own == a
}

func (p *process) bindInternet(s *socket, at netip.AddrPort) unix.Errno {
	a := at.Addr()
	isFree := s.isSet(option{unix.IPPROTO_IP, unix.IP_FREEBIND})
	switch {
	case a.Is4() && s.isOnlyIPv6():
		return unix.EINVAL
	case !a.IsUnspecified() && !p.isOwn(a) && !p.isGroup(a) && !isFree:
		return unix.EADDRNOTAVAIL
	}
	return p.claimPort(s, at)
}

// claimPort binds s to an address, unless another socket has it. For port 0 it chooses a free one.
func (p *process) claimPort(s *socket, at netip.AddrPort) unix.Errno {
	if at.Port() == 0 {
		at = netip.AddrPortFrom(at.Addr(), p.freePort(s.kind))
	}
	conflicts := func(other *socket) bool { return other != s && s.conflicts(at, other) }
	if at.Port() == 0 || slices.ContainsFunc(p.bound, conflicts) {
		return unix.EADDRINUSE
	}
	s.local.ip = at
	if !s.bound {
		s.bound = true
		p.bound = append(p.bound, s)
	}
	if s.kind == kindUDP {
		p.bus(at.Port())
		p.bus(kernelPort)
	}
	return 0
}

// conflicts reports whether another socket keeps s from binding to an address.
func (s *socket) conflicts(at netip.AddrPort, other *socket) bool {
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
func (p *process) freePort(kind socketKind) uint16 {
	for range lastEphemeralPort - firstEphemeralPort + 1 {
		if p.lastPort++; p.lastPort < firstEphemeralPort || p.lastPort > lastEphemeralPort {
			p.lastPort = firstEphemeralPort
		}
		hasPort := func(s *socket) bool { return s.kind == kind && s.local.ip.Port() == p.lastPort }
		if !slices.ContainsFunc(p.bound, hasPort) {
			return p.lastPort
		}
	}
	return 0
}

// receivers returns the TCP listeners or the UDP sockets that match a packet's addresses.
func (p *process) receivers(kind socketKind, from, to netip.AddrPort) (all []*socket) {
	for _, s := range p.bound {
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
func (p *process) receiver(kind socketKind, from, to netip.AddrPort) *socket {
	all := p.receivers(kind, from, to)
	if len(all) == 0 {
		return nil
	}
	best := slices.MaxFunc(all, func(a, b *socket) int { return a.specificity() - b.specificity() })
	all = slices.DeleteFunc(all, func(s *socket) bool { return s.specificity() < best.specificity() })
	if best.reusesPort() { // each peer stays with one socket
		peer := from.Addr().As16()
		return all[(int(peer[15])+int(from.Port()))%len(all)]
	}
	return all[len(all)-1]
}

func (s *socket) specificity() int {
	switch {
	case s.connected:
		return 2
	case !s.local.ip.Addr().IsUnspecified():
		return 1
	}
	return 0
}
