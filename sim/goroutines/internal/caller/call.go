//go:build linux && (amd64 || arm64)

package caller

import (
	"bytes"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A Call is a system call. Its arguments may point into the caller's stack, which moves when it
// grows, so neither a Call, nor an Address, nor the result of Address.Read may reach the heap.
type Call struct {
	Number  uintptr
	Args    [6]uintptr
	OnStack [6]unsafe.Pointer // the arguments that are addresses on the stack
	Child   *ChildCall        // nil unless the caller is in a child
}

// Int returns argument i.
func (c *Call) Int(i int) int { return int(c.Args[i]) }

// Address returns argument i, which is a pointer.
//
//go:nocheckptr
func (c *Call) Address(i int) Address {
	if c.Child != nil {
		return Address{call: c.Child, remote: c.Args[i]}
	}
	if c.OnStack[i] != nil {
		return Address{local: c.OnStack[i]}
	}
	return Address{local: *(*unsafe.Pointer)(unsafe.Pointer(&c.Args[i]))}
}

// Bytes reads the buffer whose address and length are the arguments i and i+1.
func (c *Call) Bytes(i int) []byte { return c.Address(i).Read(c.Int(i + 1)) }

// SetBytes copies as much of data as fits to that buffer, and returns the number of bytes.
func (c *Call) SetBytes(i int, data []byte) int {
	n := min(len(data), c.Int(i+1))
	c.Address(i).Write(data[:n])
	return n
}

// Text reads the string to which argument i points.
func (c *Call) Text(i int) string { return c.Address(i).Text() }

// Vectors returns the array of buffers whose address and length are the arguments i and i+1.
func (c *Call) Vectors(i int) Vectors { return Vectors{c.Address(i), c.Int(i + 1)} }

// An Address is a place in the memory of a call's caller. The kernel touches that memory only
// through an Address.
type Address struct {
	local unsafe.Pointer
	// If call is not nil, the place is in a child.
	call   *ChildCall
	remote uintptr
}

// IsNull reports whether a is the null pointer.
func (a Address) IsNull() bool { return a.local == nil && a.remote == 0 }

// Add returns the address that is some bytes after a.
func (a Address) Add(offset uintptr) Address {
	if a.call != nil {
		return Address{call: a.call, remote: a.remote + offset}
	}
	return Address{local: unsafe.Add(a.local, offset)}
}

// Follow returns the address that is stored at a.
func (a Address) Follow() Address {
	if a.call != nil {
		return Address{call: a.call, remote: Load[uintptr](a)}
	}
	return Address{local: *(*unsafe.Pointer)(a.local)}
}

// Read returns size bytes, which the kernel must neither change nor keep.
func (a Address) Read(size int) []byte {
	if a.call != nil && size > 0 {
		return a.call.peek(a.remote, size)[:size]
	}
	return unsafe.Slice((*byte)(a.local), size)
}

// Write copies data to a. A child gets them before it next runs.
func (a Address) Write(data []byte) {
	if a.call != nil && len(data) > 0 {
		a.call.poke(a.remote, data)
		return
	}
	copy(unsafe.Slice((*byte)(a.local), len(data)), data)
}

// Text reads a string that ends with a zero byte.
func (a Address) Text() string {
	if a.call == nil || a.IsNull() {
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

// Load reads a value, which must contain no pointer.
func Load[T any](a Address) (value T) {
	copy(bytesOf(&value), a.Read(int(unsafe.Sizeof(value))))
	return value
}

// Store writes a value, which must contain no pointer.
func Store[T any](a Address, value T) { a.Write(bytesOf(&value)) }

func bytesOf[T any](value *T) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(value)), unsafe.Sizeof(*value))
}

// Vectors is an array of struct iovec.
type Vectors struct {
	First Address
	Count int
}

func (v Vectors) buffer(i int) (start Address, size int) {
	vector := v.First.Add(uintptr(i) * unix.SizeofIovec)
	return vector.Follow(), Load[int](vector.Add(unsafe.Offsetof(unix.Iovec{}.Len)))
}

// Size returns the total size of the buffers.
func (v Vectors) Size() (total int) {
	for i := range v.Count {
		_, size := v.buffer(i)
		total += size
	}
	return total
}

// Gather returns a copy of the buffers' contents.
func (v Vectors) Gather() (data []byte) {
	for i := range v.Count {
		start, size := v.buffer(i)
		data = append(data, start.Read(size)...)
	}
	return data
}

// Scatter copies as much of data to the buffers as fits.
func (v Vectors) Scatter(data []byte) {
	for i := 0; i < v.Count && len(data) > 0; i++ {
		start, size := v.buffer(i)
		size = min(size, len(data))
		start.Write(data[:size])
		data = data[size:]
	}
}

// Decode reads a value without pointers from bytes. Missing bytes count as zero.
func Decode[T any](data []byte) (value T) {
	copy(bytesOf(&value), data)
	return value
}

// Encode returns the bytes of a value without pointers.
func Encode[T any](value T) []byte { return bytesOf(&value) }

// EncodeAll returns the bytes of an array of values without pointers.
func EncodeAll[T any](values []T) (data []byte) {
	for i := range values {
		data = append(data, bytesOf(&values[i])...)
	}
	return data
}
