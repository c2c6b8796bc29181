package slots

import (
	"encoding/binary"
	"math/bits"

	"github.com/sigurn/crc16"
)

// tables[k][b] is the checksum of the byte b followed by k zero bytes.
//
// A CRC with initial value 0 is linear over XOR: the checksum of eight bytes is the XOR of the
// checksums of each byte with the others zeroed. Leading zeros have no effect and trailing zeros
// select the table, so the eight lookups are independent. tables is a pointer so that they share
// one base register.
var tables = buildTables()

func buildTables() *[8][256]uint16 {
	t := new([8][256]uint16)
	xmodem := crc16.MakeTable(crc16.CRC16_XMODEM)
	for b := range 256 {
		t[0][b] = crc16.Checksum([]byte{byte(b)}, xmodem)
		for k := 1; k < len(t); k++ {
			t[k][b] = crc16.Update(t[k-1][b], []byte{0}, xmodem)
		}
	}
	return t
}

// CRC16 returns the CRC-16/XMODEM checksum of data. For "123456789" it is 0x31C3.
func CRC16(data []byte) uint16 {
	// Process the partial word first, because leading zeros do not change the checksum but trailing
	// zeros do.
	crc := uint16(0)
	if head := len(data) & 7; head != 0 {
		crc = fold(leadingWord(data, head))
		data = data[head:]
	}
	for ; len(data) >= 8; data = data[8:] {
		crc = fold(binary.BigEndian.Uint64(data) ^ uint64(crc)<<48)
	}
	return crc
}

const (
	everyByte = 0x0101_0101_0101_0101
	highBits  = 0x8080_8080_8080_8080
)

// Finder computes the slots of successive keys. Keys often share a prefix, such as "session:", so
// it caches the checksum of the previous key's prefix. The zero Finder is ready to use.
type Finder struct {
	// prefix holds the previous key's first 1 to 8 bytes, chosen so that whole words remain, in the
	// high bytes of a little-endian word. checksum is their CRC.
	prefix   uint64
	checksum uint16
	// found has the top bit of some byte set if prefix contains '{'.
	found uint64
}

// Of returns the slot of a key. Few keys have a hash tag, so it computes the whole key's checksum
// in the same pass that searches for '{'.
func (f *Finder) Of(key []byte) Slot {
	if len(key) == 0 {
		return 0
	}
	size := (len(key)-1)&7 + 1
	var prefix uint64
	if len(key) < 8 {
		prefix = bits.ReverseBytes64(leadingWord(key, size))
	} else {
		prefix = binary.LittleEndian.Uint64(key)
		if byte(prefix) == '{' { // most hash tags start the key
			return Slot(CRC16(HashTag(key)) & (Count - 1))
		}
		prefix <<= (64 - 8*uint(size)) & 63
	}
	if prefix != f.prefix {
		*f = Finder{prefix: prefix, checksum: fold(bits.ReverseBytes64(prefix)), found: zeroBytes(prefix ^ '{'*everyByte)}
	}
	t, crc, found, last := tables, f.checksum, f.found, len(key)-8
	for i := size; i <= last; i += 8 {
		b := (*[8]byte)(key[i : i+8 : i+8]) // like fold, for bytes in memory
		found |= zeroBytes(binary.LittleEndian.Uint64(b[:]) ^ '{'*everyByte)
		crc = t[7][b[0]^byte(crc>>8)] ^ t[6][b[1]^byte(crc)] ^ t[5][b[2]] ^ t[4][b[3]] ^ t[3][b[4]] ^ t[2][b[5]] ^ t[1][b[6]] ^ t[0][b[7]]
	}
	if found&highBits != 0 {
		crc = CRC16(HashTag(key))
	}
	return Slot(crc & (Count - 1))
}

// zeroBytes returns a word in which some byte has its top bit set if and only if word has a zero
// byte.
func zeroBytes(word uint64) uint64 { return (word - everyByte) &^ word }

// leadingWord returns the first n bytes of data (0 < n < 8) as a big-endian number.
func leadingWord(data []byte, n int) uint64 {
	switch {
	case len(data) >= 8:
		return binary.BigEndian.Uint64(data) >> (64 - 8*uint(n))
	case n >= 4:
		// Two halves that overlap in the middle, where their bits agree.
		first, last := binary.BigEndian.Uint32(data), binary.BigEndian.Uint32(data[n-4:])
		return uint64(first)<<(8*uint(n-4)) | uint64(last)
	case n == 1:
		return uint64(data[0])
	default: // two or three bytes; the two parts overlap if there are two
		first, last := data[0], binary.BigEndian.Uint16(data[n-2:])
		return uint64(first)<<(8*uint(n-1)) | uint64(last)
	}
}

// fold returns the checksum of the eight bytes of word, the most significant first.
func fold(word uint64) uint16 {
	t := tables
	return t[7][byte(word>>56)] ^ t[6][byte(word>>48)] ^ t[5][byte(word>>40)] ^ t[4][byte(word>>32)] ^
		t[3][byte(word>>24)] ^ t[2][byte(word>>16)] ^ t[1][byte(word>>8)] ^ t[0][byte(word)]
}
