//go:build linux && (amd64 || arm64)

package kernel

import (
	"math/bits"
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A call is a system call. Its arguments may point into the caller's stack, which moves when it
// grows, so neither a call nor the memory that it refers to may reach the heap.
type call struct {
	number  uintptr
	args    [6]uintptr
	onStack [6]unsafe.Pointer // the arguments that are addresses on the stack
}

func (c *call) int(i int) int { return int(c.args[i]) }

//go:nocheckptr
func (c *call) pointer(i int) unsafe.Pointer {
	if c.onStack[i] != nil {
		return c.onStack[i]
	}
	return *(*unsafe.Pointer)(unsafe.Pointer(&c.args[i]))
}

// bytes returns the buffer whose address and length are the arguments i and i+1.
func (c *call) bytes(i int) []byte { return unsafe.Slice((*byte)(c.pointer(i)), c.int(i+1)) }

// vectors is like bytes for an array of buffers.
func (c *call) vectors(i int) []unix.Iovec {
	return unsafe.Slice((*unix.Iovec)(c.pointer(i)), c.int(i+1))
}

func (c *call) text(i int) string { return unix.BytePtrToString((*byte)(c.pointer(i))) }

// gather returns a copy of the buffers' contents.
func gather(vectors []unix.Iovec) (data []byte) {
	for _, v := range vectors {
		data = append(data, unsafe.Slice(v.Base, v.Len)...)
	}
	return data
}

// scatter copies as much of data to the buffers as fits.
func scatter(vectors []unix.Iovec, data []byte) {
	for _, v := range vectors {
		data = data[copy(unsafe.Slice(v.Base, v.Len), data):]
	}
}

// readAddress decodes a struct sockaddr. The result is invalid unless it is an IPv4 address.
func readAddress(from unsafe.Pointer) netip.AddrPort {
	if from == nil || *(*uint16)(from) != unix.AF_INET {
		return netip.AddrPort{}
	}
	a := (*unix.RawSockaddrInet4)(from)
	return netip.AddrPortFrom(netip.AddrFrom4(a.Addr), bits.ReverseBytes16(a.Port))
}

// writeAddress encodes a struct sockaddr and its size. An invalid address stands for an end of a
// socket pair.
func writeAddress(to unsafe.Pointer, size *uint32, a netip.AddrPort) {
	switch {
	case to == nil:
	case a.IsValid():
		port := bits.ReverseBytes16(a.Port())
		*(*unix.RawSockaddrInet4)(to) = unix.RawSockaddrInet4{Family: unix.AF_INET, Port: port, Addr: a.Addr().As4()}
		*size = unix.SizeofSockaddrInet4
	default:
		*(*uint16)(to) = unix.AF_UNIX
		*size = 2
	}
}

// setAddress is writeAddress for the arguments i and i+1.
func (c *call) setAddress(i int, a netip.AddrPort) {
	writeAddress(c.pointer(i), (*uint32)(c.pointer(i+1)), a)
}
