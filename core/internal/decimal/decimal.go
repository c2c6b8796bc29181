// Package decimal formats integers faster than package strconv. The keyspace and Redis's encodings
// store many strings as integers, so this is a large part of reading them.
package decimal

import (
	"encoding/binary"
	"strconv"
)

// MaxLength is the length of the longest decimal form of an int64.
const MaxLength = 20

// Format returns the decimal form of a number, at the start of scratch.
func Format(number int64, scratch *[MaxLength]byte) []byte {
	if uint64(number) >= WordLimit {
		return strconv.AppendInt(scratch[:0], number, 10)
	}
	length := WordLength(uint64(number))
	binary.LittleEndian.PutUint64(scratch[:], computeWord(uint64(number), length))
	return scratch[:length]
}

// WordLimit is the least number whose digits do not fit into a word.
const WordLimit = 1e8

// fourDigits holds the digits of each number below 10,000, with leading zeros.
var fourDigits = func() (table [1e4]uint32) {
	for n := range table {
		table[n] = uint32(computeWord(uint64(n), 4))
	}
	return table
}()

// Word returns the digits of a number below WordLimit in a little-endian word, given their count.
// It is for loops over many numbers, which keep its table in the CPU cache.
func Word(n uint64, length int) uint64 {
	high := n * 109951163 >> 40 // 109951163/2^40 is just above 1/10000
	return (uint64(fourDigits[high]) | uint64(fourDigits[n-1e4*high])<<32) >> (-8 * length & 63)
}

// computeWord is Word without the table. It computes the digits at once, by dividing the halves of
// a word, then its quarters, then its bytes.
func computeWord(n uint64, length int) uint64 {
	const zeros = '0' * 0x01010101_01010101
	high := n * 109951163 >> 40 // 109951163/2^40 is just above 1/10000
	n = high | (n-1e4*high)<<32
	high = n * 10486 >> 20 & 0x0000007f_0000007f // 10486/2^20 is just above 1/100
	n = high | (n-100*high)<<16
	high = n * 103 >> 10 & 0x000f_000f_000f_000f // 103/2^10 is just above 1/10
	return (zeros + high + (n-10*high)<<8) >> (-8 * length & 63)
}

// WordLength returns the number of digits of a number below WordLimit. It branches, so that the CPU
// can go on with the next number while it still computes the digits.
func WordLength(n uint64) int {
	switch {
	case n >= 1e6:
		if n >= 1e7 {
			return 8
		}
		return 7
	case n >= 1e4:
		if n >= 1e5 {
			return 6
		}
		return 5
	case n >= 100:
		if n >= 1000 {
			return 4
		}
		return 3
	case n >= 10:
		return 2
	}
	return 1
}

// Length returns the length of a number's decimal form.
func Length(number int64) (length int) {
	magnitude := uint64(number)
	if number < 0 {
		length++
		magnitude = -magnitude
	}
	for ; magnitude >= WordLimit; magnitude /= WordLimit {
		length += 8
	}
	return length + WordLength(magnitude)
}
