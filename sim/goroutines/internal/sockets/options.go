//go:build linux && (amd64 || arm64)

package sockets

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// A socket stores every option that is set, and getsockopt returns it. Those that the kernel never
// reads only tune Linux, such as TCP_NODELAY and SO_PRIORITY.

type option struct{ level, name int }

type optionValue struct {
	option
	value []byte
}

var (
	receiveTimeout = option{unix.SOL_SOCKET, unix.SO_RCVTIMEO}
	sendTimeout    = option{unix.SOL_SOCKET, unix.SO_SNDTIMEO}
)

const (
	// defaultBuffer is net.core.rmem_default and wmem_default, and also rmem_max and wmem_max.
	defaultBuffer = 212992
	// maxForcedBuffer keeps a window below the limit of the simulated network's streams.
	maxForcedBuffer  = 8 << 20
	minSendBuffer    = 4608
	minReceiveBuffer = 2304
	intSize          = 4
)

// optionDefaults has the defaults that are not zero.
var optionDefaults = map[option]int{
	{unix.SOL_SOCKET, unix.SO_RCVLOWAT}:           1,
	{unix.SOL_SOCKET, unix.SO_PEEK_OFF}:           -1,
	{unix.SOL_SOCKET, unix.SO_SNDLOWAT}:           1,
	{unix.IPPROTO_TCP, unix.TCP_KEEPIDLE}:         7200,
	{unix.IPPROTO_TCP, unix.TCP_KEEPINTVL}:        75,
	{unix.IPPROTO_TCP, unix.TCP_KEEPCNT}:          9,
	{unix.IPPROTO_TCP, unix.TCP_SYNCNT}:           6,
	{unix.IPPROTO_TCP, unix.TCP_MAXSEG}:           1448,
	{unix.IPPROTO_TCP, unix.TCP_QUICKACK}:         1,
	{unix.IPPROTO_IP, unix.IP_TTL}:                defaultHops,
	{unix.IPPROTO_IP, unix.IP_MTU_DISCOVER}:       unix.IP_PMTUDISC_WANT,
	{unix.IPPROTO_IP, unix.IP_MULTICAST_TTL}:      1,
	{unix.IPPROTO_IP, unix.IP_MULTICAST_LOOP}:     1,
	{unix.IPPROTO_IP, unix.IP_MULTICAST_ALL}:      1,
	{unix.IPPROTO_IPV6, unix.IPV6_UNICAST_HOPS}:   defaultHops,
	{unix.IPPROTO_IPV6, unix.IPV6_MULTICAST_HOPS}: 1,
	{unix.IPPROTO_IPV6, unix.IPV6_MULTICAST_LOOP}: 1,
}

// optionRanges has the least and the greatest value of the options that Linux checks.
var optionRanges = map[option][2]int{
	{unix.IPPROTO_TCP, unix.TCP_KEEPIDLE}:     {1, math.MaxInt16},
	{unix.IPPROTO_TCP, unix.TCP_KEEPINTVL}:    {1, math.MaxInt16},
	{unix.IPPROTO_TCP, unix.TCP_KEEPCNT}:      {1, math.MaxInt8},
	{unix.IPPROTO_TCP, unix.TCP_SYNCNT}:       {1, math.MaxInt8},
	{unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT}: {0, math.MaxInt32},
	{unix.IPPROTO_UDP, unix.UDP_SEGMENT}:      {0, math.MaxUint16},
}

// refusedOptions names the options that would change what a program receives, and are not
// simulated.
var refusedOptions = map[option]string{
	{unix.SOL_SOCKET, unix.SO_ATTACH_FILTER}:         "SO_ATTACH_FILTER",
	{unix.SOL_SOCKET, unix.SO_ATTACH_BPF}:            "SO_ATTACH_BPF",
	{unix.SOL_SOCKET, unix.SO_ATTACH_REUSEPORT_CBPF}: "SO_ATTACH_REUSEPORT_CBPF",
	{unix.SOL_SOCKET, unix.SO_ATTACH_REUSEPORT_EBPF}: "SO_ATTACH_REUSEPORT_EBPF",
	{unix.SOL_SOCKET, unix.SO_PEEK_OFF}:              "SO_PEEK_OFF",
	{unix.SOL_SOCKET, unix.SO_TIMESTAMPING}:          "SO_TIMESTAMPING",
	{unix.SOL_SOCKET, unix.SO_ZEROCOPY}:              "SO_ZEROCOPY",
	{unix.SOL_SOCKET, unix.SO_RCVLOWAT}:              "SO_RCVLOWAT",
	{unix.SOL_SOCKET, unix.SO_PASSCRED}:              "SO_PASSCRED",
	{unix.IPPROTO_TCP, unix.TCP_REPAIR}:              "TCP_REPAIR",
	{unix.IPPROTO_TCP, unix.TCP_ULP}:                 "TCP_ULP",
	{unix.IPPROTO_UDP, unix.UDP_CORK}:                "UDP_CORK",
	{unix.IPPROTO_IP, unix.IP_TRANSPARENT}:           "IP_TRANSPARENT",
	{unix.IPPROTO_IP, unix.IP_ADD_SOURCE_MEMBERSHIP}: "IP_ADD_SOURCE_MEMBERSHIP",
	{unix.IPPROTO_IP, unix.IP_BLOCK_SOURCE}:          "IP_BLOCK_SOURCE",
	{unix.IPPROTO_IP, unix.MCAST_JOIN_SOURCE_GROUP}:  "MCAST_JOIN_SOURCE_GROUP",
	{unix.IPPROTO_IP, unix.MCAST_BLOCK_SOURCE}:       "MCAST_BLOCK_SOURCE",
}

// rawOption returns the value that an option was set to, or nil.
func (s *Socket) rawOption(o option) []byte {
	for _, set := range s.options {
		if set.option == o {
			return set.value
		}
	}
	return nil
}

func (s *Socket) intOption(o option) int {
	if value := s.rawOption(o); value != nil {
		return int(caller.Decode[int32](value))
	}
	return optionDefaults[o]
}

func (s *Socket) isSet(o option) bool { return s.intOption(o) != 0 }

// timeout returns receiveTimeout or sendTimeout. Zero means none.
func (s *Socket) timeout(o option) time.Duration {
	value := caller.Decode[unix.Timeval](s.rawOption(o))
	return time.Duration(value.Nano())
}

// checkLevel returns an error unless s has the options of a level.
func (s *Socket) checkLevel(level int) unix.Errno {
	switch {
	case level == unix.SOL_SOCKET:
	case s.family == unix.AF_UNIX:
		return unix.EOPNOTSUPP
	case level == unix.IPPROTO_IP:
	case level == unix.IPPROTO_IPV6 && s.family == unix.AF_INET6:
	case level == unix.IPPROTO_TCP && s.kind == kindTCP:
	case level == unix.IPPROTO_UDP && s.kind == kindUDP:
	default:
		return unix.ENOPROTOOPT
	}
	return 0
}

// setOption answers setsockopt. It takes ownership of value.
func (k *Stack) setOption(s *Socket, o option, value []byte) unix.Errno {
	if err := s.checkLevel(o.level); err != 0 {
		return err
	}
	number := int(caller.Decode[int32](value))
	isDefault := len(value) == intSize && number == optionDefaults[o]
	if name, refused := refusedOptions[o]; refused && !isDefault {
		return k.process.Unsupported(name, fmt.Sprintf("the socket option %s is not simulated. Turn off the feature that sets it", name))
	}
	limits, isLimited := optionRanges[o]
	isShort := len(value) < intSize && (o.level == unix.IPPROTO_TCP || o.level == unix.SOL_SOCKET && o.name != unix.SO_BINDTODEVICE)
	if isShort || isLimited && (number < limits[0] || number > limits[1]) {
		return unix.EINVAL
	}
	switch o.level {
	case unix.SOL_SOCKET:
		s.applySocketOption(o.name, value)
	case unix.IPPROTO_IP:
		if group, joins, ok := membershipOf(o.name, value); ok {
			return s.changeMembership(group, joins)
		}
	}
	s.options = slices.DeleteFunc(s.options, func(set optionValue) bool { return set.option == o })
	s.options = append(s.options, optionValue{o, value})
	s.configureTCP()
	return 0
}

func (s *Socket) applySocketOption(name int, value []byte) {
	size, limit := int(caller.Decode[uint32](value)), defaultBuffer
	if name == unix.SO_SNDBUFFORCE || name == unix.SO_RCVBUFFORCE {
		limit = maxForcedBuffer
	}
	// Linux doubles the size of a buffer, to allow for its own overhead.
	switch name {
	case unix.SO_SNDBUF, unix.SO_SNDBUFFORCE:
		s.sendBuffer = max(2*min(size, limit), minSendBuffer)
		s.unblockIfDrained()
	case unix.SO_RCVBUF, unix.SO_RCVBUFFORCE:
		s.receiveBuffer = max(2*min(size, limit), minReceiveBuffer)
	case unix.SO_LINGER:
		linger := caller.Decode[unix.Linger](value)
		s.stream.aborts = s.kind == kindTCP && linger.Onoff != 0 && linger.Linger == 0
	}
}

// membershipOf decodes an option of the level IPPROTO_IP that joins or leaves a multicast group.
func membershipOf(name int, value []byte) (group netip.Addr, joins, ok bool) {
	type groupRequest struct {
		_     uint64 // the interface
		group unix.RawSockaddrInet4
	}
	switch name {
	case unix.IP_ADD_MEMBERSHIP, unix.IP_DROP_MEMBERSHIP:
		return netip.AddrFrom4(caller.Decode[unix.IPMreq](value).Multiaddr), name == unix.IP_ADD_MEMBERSHIP, true
	case unix.MCAST_JOIN_GROUP, unix.MCAST_LEAVE_GROUP:
		return netip.AddrFrom4(caller.Decode[groupRequest](value).group.Addr), name == unix.MCAST_JOIN_GROUP, true
	}
	return netip.Addr{}, false, false
}

// getOption answers getsockopt.
func (k *Stack) getOption(s *Socket, c *caller.Call) unix.Errno {
	o := option{c.Int(1), c.Int(2)}
	if s.checkLevel(o.level) != 0 {
		return unix.EOPNOTSUPP
	}
	value := k.optionValue(s, o)
	value = value[:min(len(value), int(caller.Load[uint32](c.Address(4))))]
	c.Address(3).Write(value)
	caller.Store(c.Address(4), uint32(len(value)))
	return 0
}

func (k *Stack) optionValue(s *Socket, o option) []byte {
	value := s.rawOption(o)
	switch o {
	case option{unix.SOL_SOCKET, unix.SO_PEERCRED}:
		return caller.Encode(unix.Ucred{Pid: int32(k.process.ID())})
	case option{unix.SOL_SOCKET, unix.SO_LINGER}:
		return caller.Encode(caller.Decode[unix.Linger](value))
	case receiveTimeout, sendTimeout:
		return caller.Encode(caller.Decode[unix.Timeval](value))
	case option{unix.IPPROTO_TCP, unix.TCP_INFO}:
		return caller.Encode(unix.TCPInfo{State: s.tcpState()})
	}
	if len(value) > intSize {
		return value
	}
	return caller.Encode(int32(s.intOptionValue(o)))
}

// intOptionValue is intOption, but includes the options that report the state of s.
func (s *Socket) intOptionValue(o option) int {
	switch o {
	case option{unix.SOL_SOCKET, unix.SO_ERROR}:
		return int(s.takeFailure())
	case option{unix.SOL_SOCKET, unix.SO_DOMAIN}:
		return s.family
	case option{unix.SOL_SOCKET, unix.SO_TYPE}:
		return socketTypes[s.kind].style
	case option{unix.SOL_SOCKET, unix.SO_PROTOCOL}:
		return socketTypes[s.kind].protocol
	case option{unix.SOL_SOCKET, unix.SO_SNDBUF}:
		return s.sendBuffer
	case option{unix.SOL_SOCKET, unix.SO_RCVBUF}:
		return s.receiveBuffer
	case option{unix.SOL_SOCKET, unix.SO_ACCEPTCONN}:
		if s.listening {
			return 1
		}
	case option{unix.IPPROTO_IP, unix.IP_MTU}, option{unix.IPPROTO_IPV6, unix.IPV6_MTU}:
		if s.remote.ip.Addr().IsLoopback() {
			return loopbackMTU
		}
		return ethernetMTU
	}
	return s.intOption(o)
}

var socketTypes = [...]struct{ style, protocol int }{
	kindTCP:          {unix.SOCK_STREAM, unix.IPPROTO_TCP},
	kindUDP:          {unix.SOCK_DGRAM, unix.IPPROTO_UDP},
	kindUnixStream:   {unix.SOCK_STREAM, 0},
	kindUnixPacket:   {unix.SOCK_SEQPACKET, 0},
	kindUnixDatagram: {unix.SOCK_DGRAM, 0},
}

func (s *Socket) tcpState() uint8 {
	st := &s.stream
	switch {
	case s.listening:
		return unix.BPF_TCP_LISTEN
	case s.isDialing():
		return unix.BPF_TCP_SYN_SENT
	case !s.connected, st.sentEnd && st.receivedEnd:
		return unix.BPF_TCP_CLOSE
	case st.receivedEnd:
		return unix.BPF_TCP_CLOSE_WAIT
	case st.sentEnd:
		return unix.BPF_TCP_FIN_WAIT2
	}
	return unix.BPF_TCP_ESTABLISHED
}
