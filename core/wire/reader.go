package wire

import (
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/ember-cluster/ember/core/internal/preempt"
)

// Reader decodes bytes from the network without reading past their end. The first failed read sets
// a sticky error, after which every read returns zero values. A decoder can therefore read all its
// fields and then check Err or Finish once, before using any of them.
type Reader struct {
	data []byte
	at   int // Invariant: 0 <= at <= len(data).
	err  *Error
}

// NewReader returns a cursor at the start of data, which it aliases.
func NewReader(data []byte) Reader { return Reader{data: data} }

// Len returns the number of bytes that are left, 0 after an error.
func (r *Reader) Len() int {
	if r.err != nil {
		return 0
	}
	return len(r.data) - r.at
}

// Err returns the first error, an *Error, or nil.
func (r *Reader) Err() error {
	if r.err == nil {
		return nil // not r.err: a nil *Error in an interface is not nil
	}
	return r.err
}

// Finish returns Err, or an error if bytes are left.
func (r *Reader) Finish() error {
	if r.Len() > 0 {
		r.Fail(Trailing)
	}
	return r.Err()
}

// Fail records an error that the decoder itself detected, at the current offset. An earlier error
// takes precedence.
func (r *Reader) Fail(kind ErrorKind) {
	if r.err == nil {
		r.err = &Error{Kind: kind, Offset: r.at}
	}
}

// take returns the next n bytes, or nil and an error if there are fewer.
func (r *Reader) take(n int) []byte {
	if n < 0 || n > r.Len() {
		r.Fail(Truncated)
		return nil
	}
	taken := r.data[r.at : r.at+n : r.at+n]
	r.at += n
	return taken
}

// Uint8 reads one byte.
func (r *Reader) Uint8() uint8 {
	if b := r.take(1); b != nil {
		return b[0]
	}
	return 0
}

// Bool reads one byte that must be 0 or 1.
func (r *Reader) Bool() bool {
	b := r.Uint8()
	if b > 1 {
		r.Fail(Malformed)
		return false
	}
	return b == 1
}

// Uint16 reads a big-endian integer of two bytes.
func (r *Reader) Uint16() uint16 {
	if b := r.take(2); b != nil {
		return binary.BigEndian.Uint16(b)
	}
	return 0
}

// Uint32 reads a big-endian integer of four bytes.
func (r *Reader) Uint32() uint32 {
	if b := r.take(4); b != nil {
		return binary.BigEndian.Uint32(b)
	}
	return 0
}

// Uint64 reads a big-endian integer of eight bytes.
func (r *Reader) Uint64() uint64 {
	if b := r.take(8); b != nil {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

// Uvarint reads an unsigned LEB128 integer. It is malformed if it overflows 64 bits or is not in
// its shortest form.
func (r *Reader) Uvarint() uint64 {
	if r.err != nil {
		return 0
	}
	if at := r.at; at < len(r.data) && r.data[at] < 0x80 { // the common case
		r.at++
		return uint64(r.data[at])
	}
	value, n := uvarint(r.data[r.at:])
	switch {
	case n == 0:
		r.Fail(Truncated)
		return 0
	case n < 0, n != uvarintSize(value):
		r.Fail(Malformed)
		return 0
	}
	r.at += n
	return value
}

// uvarint is binary.Uvarint, but faster for numbers of several bytes, such as times.
func uvarint(data []byte) (value uint64, n int) {
	const continued = 0x8080_8080_8080_8080
	if len(data) < 8 || binary.LittleEndian.Uint64(data)&continued == continued {
		return binary.Uvarint(data)
	}
	word := binary.LittleEndian.Uint64(data)
	last := ^word & continued
	word &= (last ^ (last - 1)) &^ continued
	// Close the gaps between the groups of 7 bits, then between those of 14 and of 28.
	word = word&0x007f_007f_007f_007f | word&0x7f00_7f00_7f00_7f00>>1
	word = word&0x0000_3fff_0000_3fff | word&0x3fff_0000_3fff_0000>>2
	return word&0x0fff_ffff | word>>32<<28, bits.TrailingZeros64(last)/8 + 1
}

// uvarintSize returns the number of bytes of the shortest encoding: seven bits a byte, at least one
// byte.
func uvarintSize(value uint64) int { return (bits.Len64(value|1) + 6) / 7 }

// Bytes reads n bytes. The result aliases the data; it is nil after an error. A negative n is an
// error.
func (r *Reader) Bytes(n int) []byte { return r.take(n) }

// Prefixed reads a length (a uvarint of at most max) and that many bytes. The result aliases the
// data; it is nil after an error.
func (r *Reader) Prefixed(max int) []byte {
	// the common case: a one-byte length
	if at := r.at; r.err == nil && at < len(r.data) && r.data[at] < 0x80 {
		if length := int(r.data[at]); length <= max && length < len(r.data)-at {
			r.at = at + 1 + length
			return r.data[at+1 : r.at : r.at]
		}
	}
	length := r.bounded(max)
	if r.err != nil {
		return nil
	}
	return r.take(length)
}

// Count reads a number of elements (a uvarint of at most max), each of which takes at least
// elementSize bytes. elementSize must be positive. A count that the remaining bytes cannot hold is
// an error, so the caller may safely allocate that many elements.
func (r *Reader) Count(max, elementSize int) int {
	n := r.bounded(max)
	if n > r.Len()/elementSize {
		r.Fail(Truncated)
		return 0
	}
	return n
}

// bounded reads a uvarint of at most max.
func (r *Reader) bounded(max int) int {
	value := r.Uvarint()
	if max < 0 || value > uint64(max) || value > math.MaxInt {
		r.Fail(TooLarge)
		return 0
	}
	return int(value)
}

// NodeID reads a node's id.
func (r *Reader) NodeID() (id NodeID) {
	copy(id[:], r.take(len(id)))
	return id
}

// ClusterID reads a cluster's id.
func (r *Reader) ClusterID() (id ClusterID) {
	copy(id[:], r.take(len(id)))
	return id
}

// AppendUint16 appends what Reader.Uint16 reads.
func AppendUint16(dst []byte, value uint16) []byte { return binary.BigEndian.AppendUint16(dst, value) }

// AppendUint32 appends what Reader.Uint32 reads.
func AppendUint32(dst []byte, value uint32) []byte { return binary.BigEndian.AppendUint32(dst, value) }

// AppendUint64 appends what Reader.Uint64 reads.
func AppendUint64(dst []byte, value uint64) []byte { return binary.BigEndian.AppendUint64(dst, value) }

// AppendUvarint appends what Reader.Uvarint reads.
func AppendUvarint(dst []byte, value uint64) []byte {
	if value < 0x80 { // the common case
		return append(dst, byte(value))
	}
	return binary.AppendUvarint(dst, value)
}

// AppendBool appends what Reader.Bool reads.
func AppendBool(dst []byte, value bool) []byte {
	if value {
		return append(dst, 1)
	}
	return append(dst, 0)
}

// AppendPrefixed appends what Reader.Prefixed reads.
func AppendPrefixed(dst, value []byte) []byte {
	dst = AppendUvarint(dst, uint64(len(value)))
	if len(value) > preempt.Piece {
		return preempt.Append(dst, value)
	}
	return append(dst, value...)
}
