//go:build linux && (amd64 || arm64)

package sockets

import (
	"encoding/binary"
	"math/bits"
	"net/netip"
	"strings"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// A socketAddress is a decoded struct sockaddr.
type socketAddress struct {
	// ip is never an IPv4-mapped address, whatever the family of its socket.
	ip netip.AddrPort
	// name is that of a Unix socket: a path, an abstract name that starts with a zero byte, or
	// empty.
	name string
}

// familySize is the size of the field with which each struct sockaddr starts.
const familySize = 2

func familyOf(encoded []byte) int { return int(caller.Decode[uint16](encoded)) }

// decodeAddress decodes an address for a socket of the given family.
func decodeAddress(encoded []byte, family int) (socketAddress, unix.Errno) {
	switch given := familyOf(encoded); {
	case given == unix.AF_UNIX && family == unix.AF_UNIX && len(encoded) >= familySize:
		name := string(encoded[familySize:])
		if !isAbstract(name) {
			name, _, _ = strings.Cut(name, "\x00")
		}
		return socketAddress{name: name}, 0
	case family == unix.AF_UNIX, len(encoded) < unix.SizeofSockaddrInet4:
		return socketAddress{}, unix.EINVAL
	case given == unix.AF_INET:
		a := caller.Decode[unix.RawSockaddrInet4](encoded)
		return socketAddress{ip: netip.AddrPortFrom(netip.AddrFrom4(a.Addr), bits.ReverseBytes16(a.Port))}, 0
	case given == unix.AF_INET6 && family == unix.AF_INET6:
		a := caller.Decode[unix.RawSockaddrInet6](encoded)
		return socketAddress{ip: netip.AddrPortFrom(netip.AddrFrom16(a.Addr).Unmap(), bits.ReverseBytes16(a.Port))}, 0
	}
	return socketAddress{}, unix.EAFNOSUPPORT
}

func isAbstract(name string) bool { return strings.HasPrefix(name, "\x00") }

// encode returns the struct sockaddr that a socket of the given family reports.
func (a socketAddress) encode(family int) []byte {
	port := bits.ReverseBytes16(a.ip.Port())
	switch family {
	case unix.AF_INET:
		return caller.Encode(unix.RawSockaddrInet4{Family: unix.AF_INET, Port: port, Addr: a.ip.Addr().As4()})
	case unix.AF_INET6:
		return caller.Encode(unix.RawSockaddrInet6{Family: unix.AF_INET6, Port: port, Addr: a.ip.Addr().As16()})
	}
	encoded := append(binary.NativeEndian.AppendUint16(nil, unix.AF_UNIX), a.name...)
	if a.name != "" && !isAbstract(a.name) {
		encoded = append(encoded, 0)
	}
	return encoded
}

// writeAddress copies as much of an encoded address as fits to a buffer, unless that is null. It
// replaces the size of the buffer with that of the address.
func writeAddress(to, size caller.Address, encoded []byte) {
	if to.IsNull() {
		return
	}
	to.Write(encoded[:min(len(encoded), int(caller.Load[uint32](size)))])
	caller.Store(size, uint32(len(encoded)))
}
