// Package decimal formats integers faster than package strconv. The keyspace and Redis's encodings
// store many strings as integers, so this is a large part of reading them.
package decimal

import (
	"encoding/binary"
	"math/bits"
	"strconv"
)

// MaxLength is the length of the longest decimal form of an int64.
const MaxLength = 20

// Format returns the decimal form of a number, at the start of scratch. It computes up to eight
// digits at once, by dividing the halves of a word, then its quarters, then its bytes.
func Format(number int64, scratch *[MaxLength]byte) []byte {
	const zeros = '0' * 0x01010101_01010101
	n := uint64(number)
	if n >= 1e8 {
		return strconv.AppendInt(scratch[:0], number, 10)
	}
	fours := n/1e4 | n%1e4<<32
	hundreds := fours * 10486 >> 20 & 0x0000007f_0000007f // 10486/2^20 is just above 1/100
	twos := hundreds | (fours-100*hundreds)<<16
	tens := twos * 103 >> 10 & 0x000f_000f_000f_000f // 103/2^10 is just above 1/10
	digits := tens | (twos-10*tens)<<8
	leadingZeros := uint(bits.TrailingZeros64(digits|1<<56)) / 8
	binary.LittleEndian.PutUint64(scratch[:], (digits+zeros)>>(8*leadingZeros%64))
	return scratch[:8-leadingZeros]
}
