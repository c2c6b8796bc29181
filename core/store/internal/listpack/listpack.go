// Package listpack has the sizes of the entries in Redis's listpacks, and encodes their integers.
// Package rdb describes the format.
package listpack

import (
	"encoding/binary"
	"math/bits"
)

// LeastSize is the size of an entry that holds an empty string or an integer of 7 bits.
const LeastSize = 2

// TextSize returns the size of an entry that holds a string of the given length.
func TextSize(length int) int {
	size := 1 + length
	if length >= 1<<12 {
		size += 4
	} else if length >= 1<<6 {
		size++
	}
	return size + BacklenSize(size)
}

// IntegerSize returns the size of an entry that holds a number.
func IntegerSize(number int64) int {
	switch bits := bits.Len64(uint64(number ^ number>>63)); {
	case number >= 0 && bits <= 7:
		return 2
	case bits <= 12:
		return 3
	case bits <= 15:
		return 4
	case bits <= 23:
		return 5
	case bits <= 31:
		return 6
	}
	return 10
}

// BacklenSize returns the size of the backlen that ends an entry, given the size of the rest. It
// has 7 bits per byte and, as in Redis, sometimes one byte more than necessary.
func BacklenSize(entry int) int {
	switch {
	case entry < 1<<7:
		return 1
	case entry < 1<<14-1:
		return 2
	case entry < 1<<21-1:
		return 3
	case entry < 1<<28-1:
		return 4
	}
	return 5
}

// MaxIntegerSize is the size of an entry that holds an integer of 64 bits.
const MaxIntegerSize = 10

// PutInteger writes an entry that holds a number, and returns its size. It may overwrite the rest
// of entry.
func PutInteger(entry *[MaxIntegerSize]byte, number int64) int {
	if uint64(number) < 1<<7 { // the common case
		binary.LittleEndian.PutUint16(entry[:], uint16(number)|1<<8)
		return LeastSize
	}
	return putLongInteger(entry, number)
}

func putLongInteger(entry *[MaxIntegerSize]byte, number int64) int {
	switch magnitude := number ^ number>>63; {
	case magnitude < 1<<12:
		binary.BigEndian.PutUint16(entry[:], 0xc000|uint16(number)&0x1fff)
		entry[2] = 2
		return 3
	case magnitude < 1<<15:
		return putBytes(entry, 0xf1, number, 2)
	case magnitude < 1<<23:
		return putBytes(entry, 0xf2, number, 3)
	case magnitude < 1<<31:
		return putBytes(entry, 0xf3, number, 4)
	}
	return putBytes(entry, 0xf4, number, 8)
}

// putBytes is PutInteger for an encoding byte that is followed by width bytes of the number.
func putBytes(entry *[MaxIntegerSize]byte, encoding byte, number int64, width int) int {
	entry[0] = encoding
	binary.LittleEndian.PutUint64(entry[1:], uint64(number))
	entry[1+width] = byte(1 + width)
	return 2 + width
}
