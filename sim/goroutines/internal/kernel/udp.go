//go:build linux && (amd64 || arm64)

package kernel

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"github.com/ember-cluster/ember/transport"
	"golang.org/x/sys/unix"
)

const (
	// maxDatagram4 and maxDatagram6 are the limits of UDP over IPv4 and IPv6.
	maxDatagram4 = 65507
	maxDatagram6 = 65527
	ethernetMTU  = 1500
	loopbackMTU  = 65535
	// maxUnfragmented is the size of the largest datagram that fits in an Ethernet frame.
	maxUnfragmented = ethernetMTU - 28
	// maxSegments is the most datagrams into which UDP_SEGMENT splits one write.
	maxSegments = 128
	defaultHops = 64

	// packetPrefix is how much of a large datagram travels in its packet. The rest of the packet is
	// its key in Kernel.largeDatagrams.
	packetPrefix = transport.MaxDatagram - 8
	// groupHeader is the size of the address and port that precede the data of a broadcast or
	// multicast, which travels as one packet to the kernelPort of each host.
	groupHeader = 6
	// A datagram to the host itself takes a timer instead of the network, which knows only one
	// address for each host.
	loopbackToken = 1
	loopbackDelay = 50 * time.Microsecond
)

var limitedBroadcast = netip.AddrFrom4([4]byte{255, 255, 255, 255})

type loopedDatagram struct {
	datagram
	sender *socket
}

// isBroadcast reports whether a is the broadcast address of all networks, or of one of the host's.
func (p *process) isBroadcast(a netip.Addr) bool {
	if !a.Is4() {
		return false
	}
	bytes := a.As4()
	isOwnNetwork := a.IsLoopback() || bytes[0] == p.host.Address().AsSlice()[0]
	return a == limitedBroadcast || isOwnNetwork && [3]byte(bytes[1:]) == [3]byte{255, 255, 255}
}

func (p *process) isGroup(a netip.Addr) bool { return a.IsMulticast() || p.isBroadcast(a) }

// routeUDP is route for a UDP socket, which it binds to a port if necessary.
func (p *process) routeUDP(s *socket, to netip.AddrPort) (source netip.Addr, destination netip.AddrPort, err unix.Errno) {
	source, to, err = p.route(s, to)
	switch {
	case err != 0:
	case p.isBroadcast(to.Addr()) && !s.isSet(option{unix.SOL_SOCKET, unix.SO_BROADCAST}):
		err = unix.EACCES
	case !s.bound:
		err = p.claimPort(s, s.local.ip)
	}
	if to.Addr().IsMulticast() && s.multicastsToLoopback() {
		source = loopback
	}
	return source, to, err
}

func (p *process) connectUDP(s *socket, to netip.AddrPort) unix.Errno {
	source, to, err := p.routeUDP(s, to)
	if err == 0 {
		s.local.ip, s.remote.ip, s.connected = netip.AddrPortFrom(source, s.local.ip.Port()), to, true
	}
	return err
}

// sendUDP sends a copy of data, in one datagram or in segments.
func (p *process) sendUDP(s *socket, data []byte, out *outgoing) unix.Errno {
	to := cmp.Or(out.to, &s.remote).ip
	switch {
	case !to.IsValid():
		return unix.EDESTADDRREQ
	case to.Port() == 0:
		return unix.EINVAL
	case len(data) > maxDatagram6, len(data) > maxDatagram4 && to.Addr().Is4():
		return unix.EMSGSIZE
	case s.failure != 0:
		return s.takeFailure()
	case s.stream.sentEnd:
		return unix.EPIPE
	}
	source, to, err := p.routeUDP(s, to)
	if err != 0 {
		return err
	}
	if out.source.IsValid() && !out.source.IsUnspecified() {
		source = out.source
	}
	switch {
	case source.Is4() != to.Addr().Is4():
		return unix.EINVAL
	case !p.isOwn(source):
		return unix.ENETUNREACH
	}
	segment := cmp.Or(out.segment, s.intOption(option{unix.IPPROTO_UDP, unix.UDP_SEGMENT}), len(data))
	switch {
	case len(data) > segment*maxSegments:
		return unix.EINVAL
	case min(segment, len(data)) > maxUnfragmented && !p.isOwn(to.Addr()) && s.forbidsFragments():
		return unix.EMSGSIZE
	}
	d := datagram{from: socketAddress{ip: netip.AddrPortFrom(source, s.local.ip.Port())}, to: to}
	d.trafficClass, d.hops = s.header(to.Addr(), out)
	for first := true; first || len(data) > 0; first = false {
		d.data = slices.Clone(data[:min(segment, len(data))])
		data = data[len(d.data):]
		p.sendDatagram(s, d)
	}
	return 0
}

func (s *socket) forbidsFragments() bool {
	mode := s.intOption(option{unix.IPPROTO_IP, unix.IP_MTU_DISCOVER})
	return mode == unix.IP_PMTUDISC_DO || mode == unix.IP_PMTUDISC_PROBE
}

// header returns the traffic class and the TTL of a datagram.
func (s *socket) header(to netip.Addr, out *outgoing) (trafficClass byte, hops int) {
	class, limit := option{unix.IPPROTO_IP, unix.IP_TOS}, option{unix.IPPROTO_IP, unix.IP_TTL}
	switch {
	case to.Is6():
		class, limit = option{unix.IPPROTO_IPV6, unix.IPV6_TCLASS}, option{unix.IPPROTO_IPV6, unix.IPV6_UNICAST_HOPS}
	case to.IsMulticast():
		limit.name = unix.IP_MULTICAST_TTL
	}
	return cmp.Or(out.trafficClass, byte(s.intOption(class))), cmp.Or(out.hops, s.intOption(limit))
}

func (p *process) sendDatagram(s *socket, d datagram) {
	target := d.to.Addr()
	staysHere := p.isOwn(target) || d.from.ip.Addr().IsLoopback()
	loops := p.isBroadcast(target) || target.IsMulticast() && s.isSet(option{unix.IPPROTO_IP, unix.IP_MULTICAST_LOOP})
	if staysHere || loops {
		p.looped = append(p.looped, loopedDatagram{d, s})
		p.host.After(loopbackDelay, loopbackToken)
	}
	switch bus := p.bus(d.from.ip.Port()); {
	case staysHere, d.hops == 0:
	case p.isGroup(target):
		header := binary.BigEndian.AppendUint16(target.AsSlice(), d.to.Port())
		packet := p.kernel.pack(append(header, d.data...))
		for _, m := range p.kernel.machines {
			if m.host != p.host {
				bus.SendDatagram(netip.AddrPortFrom(m.host.Address(), kernelPort), packet)
			}
		}
	default:
		bus.SendDatagram(d.to, p.kernel.pack(d.data))
	}
}

// pack returns the packet that carries a datagram. It takes ownership of data.
func (n *sharedNetwork) pack(data []byte) []byte {
	if len(data) < transport.MaxDatagram {
		return data
	}
	hash := fnv.New64a()
	hash.Write(data)
	n.largeDatagrams[hash.Sum64()] = data
	return hash.Sum(slices.Clone(data[:packetPrefix]))
}

// unpack returns a copy of the datagram that a packet carries. It fails if the key was corrupted.
func (n *sharedNetwork) unpack(packet []byte) (data []byte, ok bool) {
	if len(packet) < transport.MaxDatagram {
		return slices.Clone(packet), true
	}
	whole := n.largeDatagrams[binary.BigEndian.Uint64(packet[packetPrefix:])]
	if whole == nil {
		return nil, false
	}
	return slices.Concat(packet[:packetPrefix], whole[packetPrefix:]), true
}

// datagramArrived handles a packet from another host. The network carries neither the traffic class
// nor the TTL.
func (p *process) datagramArrived(e *sim.Event) {
	data, ok := p.kernel.unpack(e.Data)
	if !ok {
		return
	}
	d := datagram{data: data, from: socketAddress{ip: e.From}, to: netip.AddrPortFrom(p.host.Address(), e.Port), hops: defaultHops}
	if e.Port == kernelPort && len(data) >= groupHeader {
		if group := netip.AddrFrom4([4]byte(data)); p.isGroup(group) {
			d.to, d.data = netip.AddrPortFrom(group, binary.BigEndian.Uint16(data[4:])), data[groupHeader:]
		}
	}
	p.deliver(d)
}

func (p *process) loopedDatagramArrived() {
	d := p.looped[0]
	p.looped = p.looped[1:]
	if refused := p.deliver(d.datagram); refused && d.sender.connected {
		d.sender.failure = unix.ECONNREFUSED
		d.sender.source.Notify(unix.EPOLLERR)
	}
}

// deliver passes a datagram to its sockets, and reports whether it was sent to a closed port.
func (p *process) deliver(d datagram) (refused bool) {
	d.arrived = p.wall()
	target := d.to.Addr()
	if !p.isGroup(target) {
		s := p.receiver(kindUDP, d.from.ip, d.to)
		if s != nil {
			s.enqueue(d)
		}
		return s == nil
	}
	isMember := func(s *socket) bool { return slices.Contains(s.groups, target) }
	hostIsMember := slices.ContainsFunc(p.bound, isMember)
	for _, s := range p.receivers(kindUDP, d.from.ip, d.to) {
		getsAll := s.isSet(option{unix.IPPROTO_IP, unix.IP_MULTICAST_ALL})
		if !target.IsMulticast() || isMember(s) || hostIsMember && getsAll {
			s.enqueue(d)
		}
	}
	return false
}

// changeMembership joins or leaves a multicast group.
func (s *socket) changeMembership(group netip.Addr, joins bool) unix.Errno {
	i := slices.Index(s.groups, group)
	switch {
	case !group.IsMulticast():
		return unix.EINVAL
	case joins: // once for each interface, which the kernel does not distinguish
		s.groups = append(s.groups, group)
	case i < 0:
		return unix.EADDRNOTAVAIL
	default:
		s.groups = slices.Delete(s.groups, i, i+1)
	}
	return 0
}

// multicastsToLoopback reports whether IP_MULTICAST_IF names the loopback interface.
func (s *socket) multicastsToLoopback() bool {
	value := s.rawOption(option{unix.IPPROTO_IP, unix.IP_MULTICAST_IF})
	request := caller.Decode[unix.IPMreqn](value)
	if len(value) < unix.SizeofIPMreq { // only an address
		request.Address = request.Multiaddr
	}
	return request.Ifindex == loopbackIndex || netip.AddrFrom4(request.Address).IsLoopback()
}
