package keyspace

import "encoding/binary"

// header is the first word of a block. An entry is a block that holds a key and its value:
//
//	┌────────┬─────────────────────┬────────────────┬───────────┬─────────────────────┐
//	│ header │ heap index 4 B,     │ external index │ key       │ value               │
//	│ 8 B    │ expiry time 8 B     │ 4 B            │           │                     │
//	└────────┴─────────────────────┴────────────────┴───────────┴─────────────────────┘
//	           if the key expires    if the key or    unless      a string, an 8-byte
//	                                 value is         external    integer, a run or a
//	                                 external                     meta; unless external
//
// Numbers are little-endian. The header of a live block has these bits:
//
//	0       live (1)
//	1       on a free list (0)
//	2       expires
//	3       the key is external
//	4–5     encoding of the value
//	6–9     type
//	10–11   encoding hint of a collection; in a string, bit 10 is headerGrown
//	12–24   length of the key within the block
//	25      the value is a hash with expiring fields
//	26–39   length of the value within the block
//	40–63   access record; see access
type header uint64

const (
	headerLive        header = 1 << 0
	headerListed      header = 1 << 1 // a free block that is on a free list
	headerExpires     header = 1 << 2
	headerKeyExternal header = 1 << 3
	headerGrown       header = 1 << 10 // the string was last modified in place, not replaced
	headerFieldTimes  header = 1 << 25

	// headerExtended masks the bits that imply extra fields between the header and the key.
	headerExtended = headerExpires | headerKeyExternal | header(external)<<encodingShift

	encodingShift = 4
	encodingMask  = 3
	typeShift     = 6
	typeMask      = 15
	keyShift      = 12
	valueShift    = 26
	accessShift   = 40
	keyMask       = 1<<13 - 1
	lengthMask    = 1<<14 - 1
)

// encoding identifies how a value is stored.
type encoding uint8

const (
	// text is a string stored in the block.
	text encoding = iota
	// number is a string in canonical decimal form, stored as an int64.
	number
	// external is a long string stored outside the block. No other encoding has its bit set, which
	// headerExtended relies on.
	external
)

const (
	// maxInlineKey and maxInlineValue are the longest key and value stored in a block.
	maxInlineKey   = 1 << 10
	maxInlineValue = 2 << 10

	headerBytes  = 8
	expiryBytes  = 12
	indexBytes   = 4
	numberBytes  = 8
	maxBlockSize = headerBytes + expiryBytes + indexBytes + maxInlineKey + maxInlineValue + keyExpiryBytes
)

// This fails to compile unless every block size has its own free list.
const _ = -uint((maxBlockSize + unitBytes - 1) / unitBytes / (maxClass + 1))

// newHeader returns the header for a string entry with no value yet.
func newHeader(key []byte) header {
	h := headerLive | header(String)<<typeShift
	if len(key) > maxInlineKey {
		return h | headerKeyExternal
	}
	return h | header(len(key))<<keyShift
}

func (h header) live() bool         { return h&headerLive != 0 }
func (h header) listed() bool       { return h&headerListed != 0 }
func (h header) hasExpiry() bool    { return h&headerExpires != 0 }
func (h header) keyExternal() bool  { return h&headerKeyExternal != 0 }
func (h header) encoding() encoding { return encoding(h >> encodingShift & encodingMask) }
func (h header) kind() Type         { return Type(h >> typeShift & typeMask) }
func (h header) keyLength() int     { return int(h >> keyShift & keyMask) }
func (h header) valueLength() int   { return int(h >> valueShift & lengthMask) }

// hasExternal reports whether the key or the value is external.
func (h header) hasExternal() bool { return h.keyExternal() || h.encoding() == external }

// withValue returns h with a string value that takes length bytes in the block.
func (h header) withValue(e encoding, length int) header {
	return (h &^ (hintMask << hintShift)).withCollection(String, e, length)
}

// withText returns h with a string value of the given length, inline if it fits and external
// otherwise.
func (h header) withText(length int) header {
	if length > maxInlineValue {
		return h.withValue(external, 0)
	}
	return h.withValue(text, length)
}

// withExpiry returns h with or without an expiry time.
func (h header) withExpiry(hasExpiry bool) header {
	if hasExpiry {
		return h | headerExpires
	}
	return h &^ headerExpires
}

// access returns the access record.
func (h header) access() uint32 { return uint32(h >> accessShift) }

// withAccess returns h with a different 24-bit access record.
func (h header) withAccess(access uint32) header {
	return h&(1<<accessShift-1) | header(access)<<accessShift
}

// sameShape reports whether two headers are equal apart from their access records.
func (h header) sameShape(other header) bool { return (h^other)<<(64-accessShift) == 0 }

func (h header) indexOffset() int {
	if h.hasExpiry() {
		return headerBytes + expiryBytes
	}
	return headerBytes
}

func (h header) keyOffset() int {
	if h&headerExtended == 0 {
		return headerBytes
	}
	if h.hasExternal() {
		return h.indexOffset() + indexBytes
	}
	return h.indexOffset()
}

func (h header) valueOffset() int { return h.keyOffset() + h.keyLength() }

// units returns the size of the block.
func (h header) units() uint32 {
	return uint32(h.valueOffset()+h.valueLength()+unitBytes-1) / unitBytes
}

// block is the memory from the start of a block to the end of its chunk.
type block []byte

func (b block) header() header            { return header(binary.LittleEndian.Uint64(b)) }
func (b block) setHeader(h header)        { binary.LittleEndian.PutUint64(b, uint64(h)) }
func (b block) inlineKey(h header) []byte { return within(b, h.keyOffset(), h.keyLength()) }
func (b block) inlineText(h header) []byte {
	return within(b, h.valueOffset(), h.valueLength())
}

// within returns length bytes of b, with no spare capacity.
func within(b block, offset, length int) []byte { return b[offset : offset+length : offset+length] }

func (b block) number(h header) int64 {
	return int64(binary.LittleEndian.Uint64(b[h.valueOffset():]))
}

func (b block) setNumber(h header, n int64) {
	binary.LittleEndian.PutUint64(b[h.valueOffset():], uint64(n))
}

// heapIndex returns an expiring entry's position in the expiry index.
func (b block) heapIndex() int         { return int(binary.LittleEndian.Uint32(b[headerBytes:])) }
func (b block) setHeapIndex(place int) { binary.LittleEndian.PutUint32(b[headerBytes:], uint32(place)) }

// expireAt returns an entry's expiry time, or 0 if it has none.
func (b block) expireAt(h header) int64 {
	if !h.hasExpiry() {
		return 0
	}
	return int64(binary.LittleEndian.Uint64(b[headerBytes+4:]))
}

func (b block) setExpireAt(at int64) { binary.LittleEndian.PutUint64(b[headerBytes+4:], uint64(at)) }

// index returns an entry's index in the externalTable. The key or value must be external.
func (b block) index(h header) uint32 { return binary.LittleEndian.Uint32(b[h.indexOffset():]) }

func (b block) setIndex(h header, index uint32) {
	binary.LittleEndian.PutUint32(b[h.indexOffset():], index)
}
