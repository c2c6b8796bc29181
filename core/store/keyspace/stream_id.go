package keyspace

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/bits"
	"strconv"
)

// StreamID identifies and orders the entries of a stream. It is a time in Unix milliseconds and a
// sequence number.
type StreamID struct{ Milliseconds, Sequence uint64 }

// MaxStreamID is the greatest ID.
var MaxStreamID = StreamID{math.MaxUint64, math.MaxUint64}

// Compare returns -1, 0 or +1 if id is less than, equal to or greater than other.
func (id StreamID) Compare(other StreamID) int {
	if order := cmp.Compare(id.Milliseconds, other.Milliseconds); order != 0 {
		return order
	}
	return cmp.Compare(id.Sequence, other.Sequence)
}

// IsZero reports whether this is 0-0, which no entry has.
func (id StreamID) IsZero() bool { return id == StreamID{} }

// Next returns the ID after id, or false if id is MaxStreamID.
func (id StreamID) Next() (StreamID, bool) {
	if id.Sequence < math.MaxUint64 {
		return StreamID{id.Milliseconds, id.Sequence + 1}, true
	}
	return StreamID{id.Milliseconds + 1, 0}, id.Milliseconds < math.MaxUint64
}

// Previous returns the ID before id, or false if id is 0-0.
func (id StreamID) Previous() (StreamID, bool) {
	if id.Sequence > 0 {
		return StreamID{id.Milliseconds, id.Sequence - 1}, true
	}
	return StreamID{id.Milliseconds - 1, math.MaxUint64}, id.Milliseconds > 0
}

// Append appends the ID as clients see it, such as 1700000000000-0.
func (id StreamID) Append(dst []byte) []byte {
	dst = strconv.AppendUint(dst, id.Milliseconds, 10)
	return strconv.AppendUint(append(dst, '-'), id.Sequence, 10)
}

func (id StreamID) String() string { return string(id.Append(nil)) }

// idKey is a compact, order-preserving encoding of a StreamID, used as a dictionary key. It takes 6
// bytes for times until the year 6429, plus one byte for a small non-zero sequence number.
//
//	time        6 B, the first below 0x80                or   0x80 │ 8 B
//	sequence    nothing for 0, one byte for 1 to 247     or   0xf7 + n │ n B
type idKey struct {
	// data has room for the whole word that append writes.
	data [maxIDKey + 7]byte
	size int
}

const (
	// maxIDKey is the length of the longest key, in bytes.
	maxIDKey = 2 * 9
	// Times below shortTimes need 6 bytes, sequences up to shortSequence one.
	shortTimes    = 1 << 47
	longTime      = 0x80
	shortSequence = 0xf7
)

func (id StreamID) key() (key idKey) {
	key.set(id)
	return key
}

func (k *idKey) set(id StreamID) {
	k.size = 0
	if id.Milliseconds < shortTimes {
		k.append(id.Milliseconds, 6)
	} else {
		k.append(longTime, 1)
		k.append(id.Milliseconds, 8)
	}
	switch size := (bits.Len64(id.Sequence) + 7) / 8; {
	case size == 0:
	case id.Sequence <= shortSequence:
		k.append(id.Sequence, 1)
	default:
		k.append(uint64(shortSequence+size), 1)
		k.append(id.Sequence, size)
	}
}

// append appends the low size bytes of number, big-endian.
func (k *idKey) append(number uint64, size int) {
	binary.BigEndian.PutUint64(k.data[k.size:], number<<(uint(64-8*size)%64))
	k.size += size
}

func (k *idKey) bytes() []byte { return k.data[:k.size] }

// idOf decodes an idKey.
func idOf(key []byte) (id StreamID) {
	if key[0] < longTime {
		id.Milliseconds, key = uint64(binary.BigEndian.Uint32(key))<<16|uint64(binary.BigEndian.Uint16(key[4:])), key[6:]
	} else {
		id.Milliseconds, key = binary.BigEndian.Uint64(key[1:]), key[9:]
	}
	if len(key) > 1 {
		key = key[1:]
	}
	id.Sequence = bigEndian(key)
	return id
}

// bigEndian decodes a big-endian number of up to eight bytes.
func bigEndian(data []byte) (number uint64) {
	for _, b := range data {
		number = number<<8 | uint64(b)
	}
	return number
}

// idBytes is the size of an ID in a streamMeta or groupRecord.
const idBytes = 16

func putID(dst []byte, id StreamID) {
	binary.LittleEndian.PutUint64(dst, id.Milliseconds)
	binary.LittleEndian.PutUint64(dst[8:], id.Sequence)
}

func getID(data []byte) StreamID {
	return StreamID{binary.LittleEndian.Uint64(data), binary.LittleEndian.Uint64(data[8:])}
}
