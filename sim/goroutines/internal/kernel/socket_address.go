//go:build linux && (amd64 || arm64)

package kernel

import (
	"math/bits"
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"
)

// readAddress decodes a struct sockaddr. The result is invalid unless it is an IPv4 address.
func readAddress(from address) netip.AddrPort {
	if from.isNull() || load[uint16](from) != unix.AF_INET {
		return netip.AddrPort{}
	}
	a := load[unix.RawSockaddrInet4](from)
	return netip.AddrPortFrom(netip.AddrFrom4(a.Addr), bits.ReverseBytes16(a.Port))
}

// writeAddress encodes a struct sockaddr and its size. An invalid address stands for an end of a
// socket pair.
func writeAddress(to, size address, a netip.AddrPort) {
	switch {
	case to.isNull():
	case a.IsValid():
		store(to, unix.RawSockaddrInet4{Family: unix.AF_INET, Port: bits.ReverseBytes16(a.Port()), Addr: a.Addr().As4()})
		store[uint32](size, unix.SizeofSockaddrInet4)
	default:
		store[uint16](to, unix.AF_UNIX)
		store[uint32](size, 2)
	}
}

// setAddress is writeAddress for the arguments i and i+1.
func (c *call) setAddress(i int, a netip.AddrPort) { writeAddress(c.address(i), c.address(i+1), a) }

// A message is a struct msghdr.
type message struct{ at address }

func (m message) name() address     { return m.at.add(unsafe.Offsetof(unix.Msghdr{}.Name)).follow() }
func (m message) nameSize() address { return m.at.add(unsafe.Offsetof(unix.Msghdr{}.Namelen)) }
func (m message) flags() address    { return m.at.add(unsafe.Offsetof(unix.Msghdr{}.Flags)) }

func (m message) controlSize() address { return m.at.add(unsafe.Offsetof(unix.Msghdr{}.Controllen)) }

func (m message) vectors() vectors {
	first := m.at.add(unsafe.Offsetof(unix.Msghdr{}.Iov)).follow()
	return vectors{first, load[int](m.at.add(unsafe.Offsetof(unix.Msghdr{}.Iovlen)))}
}
