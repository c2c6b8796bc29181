//go:build linux && (amd64 || arm64)

package kernel

import (
	"bytes"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A call is a system call. Its arguments may point into the caller's stack, which moves when it
// grows, so neither a call, nor an address, nor the result of address.read may reach the heap.
type call struct {
	number  uintptr
	args    [6]uintptr
	onStack [6]unsafe.Pointer // the arguments that are addresses on the stack
	remote  *childCall        // nil unless the caller is in a child
}

func (c *call) int(i int) int { return int(c.args[i]) }

//go:nocheckptr
func (c *call) address(i int) address {
	if c.remote != nil {
		return address{call: c.remote, remote: c.args[i]}
	}
	if c.onStack[i] != nil {
		return address{local: c.onStack[i]}
	}
	return address{local: *(*unsafe.Pointer)(unsafe.Pointer(&c.args[i]))}
}

// bytes reads the buffer whose address and length are the arguments i and i+1.
func (c *call) bytes(i int) []byte { return c.address(i).read(c.int(i + 1)) }

// setBytes copies as much of data as fits to that buffer, and returns the number of bytes.
func (c *call) setBytes(i int, data []byte) int {
	n := min(len(data), c.int(i+1))
	c.address(i).write(data[:n])
	return n
}

func (c *call) text(i int) string { return c.address(i).text() }

// vectors returns the array of buffers whose address and length are the arguments i and i+1.
func (c *call) vectors(i int) vectors { return vectors{c.address(i), c.int(i + 1)} }

// An address is a place in the memory of a call's caller. The kernel touches that memory only
// through an address.
type address struct {
	local unsafe.Pointer
	// If call is not nil, the place is in a child.
	call   *childCall
	remote uintptr
}

func (a address) isNull() bool { return a.local == nil && a.remote == 0 }

func (a address) add(offset uintptr) address {
	if a.call != nil {
		return address{call: a.call, remote: a.remote + offset}
	}
	return address{local: unsafe.Add(a.local, offset)}
}

// follow returns the address that is stored at a.
func (a address) follow() address {
	if a.call != nil {
		return address{call: a.call, remote: load[uintptr](a)}
	}
	return address{local: *(*unsafe.Pointer)(a.local)}
}

// read returns size bytes, which the kernel must neither change nor keep.
func (a address) read(size int) []byte {
	if a.call != nil && size > 0 {
		return a.call.peek(a.remote, size)[:size]
	}
	return unsafe.Slice((*byte)(a.local), size)
}

func (a address) write(data []byte) {
	if a.call != nil && len(data) > 0 {
		a.call.poke(a.remote, data)
		return
	}
	copy(unsafe.Slice((*byte)(a.local), len(data)), data)
}

// text reads a string that ends with a zero byte.
func (a address) text() string {
	if a.call == nil || a.isNull() {
		return unix.BytePtrToString((*byte)(a.local))
	}
	var text []byte
	for {
		part, _, ends := bytes.Cut(a.call.peek(a.remote+uintptr(len(text)), 1), []byte{0})
		if text = append(text, part...); ends {
			return string(text)
		}
	}
}

// load reads a value, which must contain no pointer.
func load[T any](a address) (value T) {
	copy(bytesOf(&value), a.read(int(unsafe.Sizeof(value))))
	return value
}

// store writes a value, which must contain no pointer.
func store[T any](a address, value T) { a.write(bytesOf(&value)) }

func bytesOf[T any](value *T) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(value)), unsafe.Sizeof(*value))
}

// vectors is an array of struct iovec.
type vectors struct {
	first address
	count int
}

func (v vectors) buffer(i int) (start address, size int) {
	vector := v.first.add(uintptr(i) * unix.SizeofIovec)
	return vector.follow(), load[int](vector.add(unsafe.Offsetof(unix.Iovec{}.Len)))
}

// size returns the total size of the buffers.
func (v vectors) size() (total int) {
	for i := range v.count {
		_, size := v.buffer(i)
		total += size
	}
	return total
}

// gather returns a copy of the buffers' contents.
func (v vectors) gather() (data []byte) {
	for i := range v.count {
		start, size := v.buffer(i)
		data = append(data, start.read(size)...)
	}
	return data
}

// scatter copies as much of data to the buffers as fits.
func (v vectors) scatter(data []byte) {
	for i := 0; i < v.count && len(data) > 0; i++ {
		start, size := v.buffer(i)
		size = min(size, len(data))
		start.write(data[:size])
		data = data[size:]
	}
}
