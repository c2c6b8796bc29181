//go:build linux && (amd64 || arm64)

package sockets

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
	// its key in Network.largeDatagrams.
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
	sender *Socket
}

// isBroadcast reports whether a is the broadcast address of all networks, or of one of the host's.
func (k *Stack) isBroadcast(a netip.Addr) bool {
	if !a.Is4() {
		return false
	}
	bytes := a.As4()
	isOwnNetwork := a.IsLoopback() || bytes[0] == k.host.Address().AsSlice()[0]
	return a == limitedBroadcast || isOwnNetwork && [3]byte(bytes[1:]) == [3]byte{255, 255, 255}
}

func (k *Stack) isGroup(a netip.Addr) bool { return a.IsMulticast() || k.isBroadcast(a) }

// routeUDP is route for a UDP socket, which it binds to a port if necessary.
func (k *Stack) routeUDP(s *Socket, to netip.AddrPort) (source netip.Addr, destination netip.AddrPort, err unix.Errno) {
	source, to, err = k.route(s, to)
	switch {
	case err != 0:
	case k.isBroadcast(to.Addr()) && !s.isSet(option{unix.SOL_SOCKET, unix.SO_BROADCAST}):
		err = unix.EACCES
	case !s.bound:
		err = k.claimPort(s, s.local.ip)
	}
	if to.Addr().IsMulticast() && s.multicastsToLoopback() {
		source = loopback
	}
	return source, to, err
}

func (k *Stack) connectUDP(s *Socket, to netip.AddrPort) unix.Errno {
	source, to, err := k.routeUDP(s, to)
	if err == 0 {
		s.local.ip, s.remote.ip, s.connected = netip.AddrPortFrom(source, s.local.ip.Port()), to, true
	}
	return err
}

// sendUDP sends a copy of data, in one datagram or in segments.
func (k *Stack) sendUDP(s *Socket, data []byte, out *outgoing) unix.Errno {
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
	source, to, err := k.routeUDP(s, to)
	if err != 0 {
		return err
	}
	if out.source.IsValid() && !out.source.IsUnspecified() {
		source = out.source
	}
	switch {
	case source.Is4() != to.Addr().Is4():
		return unix.EINVAL
	case !k.isOwn(source):
		return unix.ENETUNREACH
	}
	segment := cmp.Or(out.segment, s.intOption(option{unix.IPPROTO_UDP, unix.UDP_SEGMENT}), len(data))
	switch {
	case len(data) > segment*maxSegments:
		return unix.EINVAL
	case min(segment, len(data)) > maxUnfragmented && !k.isOwn(to.Addr()) && s.forbidsFragments():
		return unix.EMSGSIZE
	}
	d := datagram{from: socketAddress{ip: netip.AddrPortFrom(source, s.local.ip.Port())}, to: to}
	d.trafficClass, d.hops = s.header(to.Addr(), out)
	for first := true; first || len(data) > 0; first = false {
		d.data = slices.Clone(data[:min(segment, len(data))])
		data = data[len(d.data):]
		k.sendDatagram(s, d)
	}
	return 0
}

func (s *Socket) forbidsFragments() bool {
	mode := s.intOption(option{unix.IPPROTO_IP, unix.IP_MTU_DISCOVER})
	return mode == unix.IP_PMTUDISC_DO || mode == unix.IP_PMTUDISC_PROBE
}

// header returns the traffic class and the TTL of a datagram.
func (s *Socket) header(to netip.Addr, out *outgoing) (trafficClass byte, hops int) {
	class, limit := option{unix.IPPROTO_IP, unix.IP_TOS}, option{unix.IPPROTO_IP, unix.IP_TTL}
	switch {
	case to.Is6():
		class, limit = option{unix.IPPROTO_IPV6, unix.IPV6_TCLASS}, option{unix.IPPROTO_IPV6, unix.IPV6_UNICAST_HOPS}
	case to.IsMulticast():
		limit.name = unix.IP_MULTICAST_TTL
	}
	return cmp.Or(out.trafficClass, byte(s.intOption(class))), cmp.Or(out.hops, s.intOption(limit))
}

func (k *Stack) sendDatagram(s *Socket, d datagram) {
	target := d.to.Addr()
	staysHere := k.isOwn(target) || d.from.ip.Addr().IsLoopback()
	loops := k.isBroadcast(target) || target.IsMulticast() && s.isSet(option{unix.IPPROTO_IP, unix.IP_MULTICAST_LOOP})
	k.traffic.SentDatagram = k.traffic.SentDatagram || !staysHere
	if staysHere || loops {
		k.looped = append(k.looped, loopedDatagram{d, s})
		k.host.After(loopbackDelay, loopbackToken)
	}
	switch bus := k.bus(d.from.ip.Port()); {
	case staysHere, d.hops == 0:
	case k.isGroup(target):
		header := binary.BigEndian.AppendUint16(target.AsSlice(), d.to.Port())
		packet := k.network.pack(append(header, d.data...))
		for _, h := range k.network.hosts {
			if h != k.host {
				bus.SendDatagram(netip.AddrPortFrom(h.Address(), kernelPort), packet)
			}
		}
	default:
		bus.SendDatagram(d.to, k.network.pack(d.data))
		k.process.Sent(0, d.from.ip, d.to, d.data)
	}
}

// pack returns the packet that carries a datagram. It takes ownership of data.
func (n *Network) pack(data []byte) []byte {
	if len(data) < transport.MaxDatagram {
		return data
	}
	hash := fnv.New64a()
	hash.Write(data)
	n.largeDatagrams[hash.Sum64()] = data
	return hash.Sum(slices.Clone(data[:packetPrefix]))
}

// unpack returns a copy of the datagram that a packet carries. It fails if the key was corrupted.
func (n *Network) unpack(packet []byte) (data []byte, ok bool) {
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
func (k *Stack) datagramArrived(e *sim.Event) {
	data, ok := k.network.unpack(e.Data)
	if !ok {
		return
	}
	d := datagram{data: data, from: socketAddress{ip: e.From}, to: netip.AddrPortFrom(k.host.Address(), e.Port), hops: defaultHops}
	if e.Port == kernelPort && len(data) >= groupHeader {
		if group := netip.AddrFrom4([4]byte(data)); k.isGroup(group) {
			d.to, d.data = netip.AddrPortFrom(group, binary.BigEndian.Uint16(data[4:])), data[groupHeader:]
		}
	}
	k.traffic.Answers++
	k.deliver(d)
}

func (k *Stack) loopedDatagramArrived() {
	d := k.looped[0]
	k.looped = k.looped[1:]
	if refused := k.deliver(d.datagram); refused && d.sender.connected {
		d.sender.failure = unix.ECONNREFUSED
		d.sender.source.Notify(unix.EPOLLERR)
	}
}

// deliver passes a datagram to its sockets, and reports whether it was sent to a closed port.
func (k *Stack) deliver(d datagram) (refused bool) {
	d.arrived = k.process.Wall()
	target := d.to.Addr()
	if !k.isGroup(target) {
		s := k.receiver(kindUDP, d.from.ip, d.to)
		if s != nil {
			s.enqueue(d)
		}
		return s == nil
	}
	isMember := func(s *Socket) bool { return slices.Contains(s.groups, target) }
	hostIsMember := slices.ContainsFunc(k.bound, isMember)
	for _, s := range k.receivers(kindUDP, d.from.ip, d.to) {
		getsAll := s.isSet(option{unix.IPPROTO_IP, unix.IP_MULTICAST_ALL})
		if !target.IsMulticast() || isMember(s) || hostIsMember && getsAll {
			s.enqueue(d)
		}
	}
	return false
}

// changeMembership joins or leaves a multicast group.
func (s *Socket) changeMembership(group netip.Addr, joins bool) unix.Errno {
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
func (s *Socket) multicastsToLoopback() bool {
	value := s.rawOption(option{unix.IPPROTO_IP, unix.IP_MULTICAST_IF})
	request := caller.Decode[unix.IPMreqn](value)
	if len(value) < unix.SizeofIPMreq { // only an address
		request.Address = request.Multiaddr
	}
	return request.Ifindex == loopbackIndex || netip.AddrFrom4(request.Address).IsLoopback()
}
