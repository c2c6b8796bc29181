//go:build linux && (amd64 || arm64)

package sockets

import (
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"github.com/ember-cluster/ember/sim/goroutines/internal/poll"
	"golang.org/x/sys/unix"
)

// netlinkCall answers a call on a socket of NETLINK_ROUTE. That only lists the interfaces, their
// addresses and the routes, from which servers guess the address to advertise. The whole answer
// waits in stream.input.
func (k *Stack) netlinkCall(s *Socket, c *caller.Call) (int, unix.Errno) {
	switch c.Number {
	case unix.SYS_BIND:
		if caller.Load[unix.RawSockaddrNetlink](c.Address(1)).Groups == 0 {
			return 0, 0
		}
	case unix.SYS_GETSOCKNAME:
		own := unix.RawSockaddrNetlink{Family: unix.AF_NETLINK, Pid: uint32(k.process.ID())}
		writeAddress(c.Address(1), c.Address(2), caller.Encode(own))
		return 0, 0
	case unix.SYS_SETSOCKOPT:
		return 0, 0
	case unix.SYS_SENDTO, unix.SYS_WRITE:
		if answer := k.netlinkDump(c.Bytes(1)); answer != nil {
			s.stream.input = append(s.stream.input, answer...)
			s.source.Notify(poll.Readable)
			return c.Int(2), 0
		}
	case unix.SYS_RECVFROM:
		if len(s.stream.input) == 0 {
			return 0, unix.EAGAIN
		}
		n := c.SetBytes(1, s.stream.input)
		writeAddress(c.Address(4), c.Address(5), caller.Encode(unix.RawSockaddrNetlink{Family: unix.AF_NETLINK}))
		if c.Int(3)&unix.MSG_PEEK == 0 {
			s.stream.input = nil
		}
		return n, 0
	}
	return 0, k.process.Refuse(c.Number, "a netlink socket can only list interfaces, addresses and routes, with sendto and recvfrom. "+
		"Configure the address instead, or use net.InterfaceAddrs")
}

// netlinkDump returns the answer to a request, or nil unless that asks for one of the three lists.
func (k *Stack) netlinkDump(request []byte) (answer []byte) {
	header := caller.Decode[unix.NlMsghdr](request)
	if len(request) <= unix.SizeofNlMsghdr || header.Flags&unix.NLM_F_DUMP != unix.NLM_F_DUMP {
		return nil
	}
	family := request[unix.SizeofNlMsghdr]
	add := func(kind uint16, parts ...[]byte) {
		body := slices.Concat(parts...)
		size := uint32(unix.SizeofNlMsghdr + len(body))
		start := unix.NlMsghdr{Len: size, Type: kind, Flags: unix.NLM_F_MULTI, Seq: header.Seq, Pid: uint32(k.process.ID())}
		answer = slices.Concat(answer, caller.Encode(start), body)
	}
	addAddress := func(index uint32, of uint8, prefix netip.Prefix) {
		if family == unix.AF_UNSPEC || family == of {
			address := prefix.Addr().AsSlice()
			add(unix.RTM_NEWADDR, caller.Encode(unix.IfAddrmsg{Family: of, Prefixlen: uint8(prefix.Bits()), Index: index}),
				routeAttribute(unix.IFA_ADDRESS, address), routeAttribute(unix.IFA_LOCAL, address))
		}
	}
	const up = unix.IFF_UP | unix.IFF_RUNNING
	switch header.Type {
	case unix.RTM_GETLINK:
		const loopback = up | unix.IFF_LOOPBACK
		add(unix.RTM_NEWLINK, caller.Encode(unix.IfInfomsg{Type: unix.ARPHRD_LOOPBACK, Index: loopbackIndex, Flags: loopback}),
			routeAttribute(unix.IFLA_IFNAME, []byte("lo\x00")))
		const flags = up | unix.IFF_BROADCAST | unix.IFF_MULTICAST
		add(unix.RTM_NEWLINK, caller.Encode(unix.IfInfomsg{Type: unix.ARPHRD_ETHER, Index: ethernetIndex, Flags: flags}),
			routeAttribute(unix.IFLA_IFNAME, []byte("eth0\x00")))
	case unix.RTM_GETADDR:
		addAddress(loopbackIndex, unix.AF_INET, netip.PrefixFrom(loopback, 8))
		addAddress(ethernetIndex, unix.AF_INET, netip.PrefixFrom(k.host.Address(), 8))
		addAddress(loopbackIndex, unix.AF_INET6, netip.PrefixFrom(netip.IPv6Loopback(), 128))
	case unix.RTM_GETROUTE:
		if family == unix.AF_UNSPEC || family == unix.AF_INET { // there is only the default route
			add(unix.RTM_NEWROUTE, caller.Encode(unix.RtMsg{Family: unix.AF_INET, Table: unix.RT_TABLE_MAIN, Type: unix.RTN_UNICAST}),
				routeAttribute(unix.RTA_PREFSRC, k.host.Address().AsSlice()),
				routeAttribute(unix.RTA_OIF, caller.Encode[uint32](ethernetIndex)))
		}
	default:
		return nil
	}
	add(unix.NLMSG_DONE, caller.Encode[int32](0))
	return answer
}

// routeAttribute encodes a struct rtattr, with its padding.
func routeAttribute(kind uint16, value []byte) []byte {
	header := unix.RtAttr{Len: uint16(unix.SizeofRtAttr + len(value)), Type: kind}
	return slices.Concat(caller.Encode(header), value, make([]byte, -len(value)&(unix.RTA_ALIGNTO-1)))
}
