package keyspace

import (
	"encoding/binary"
	"math"
	"math/bits"
	"strconv"
)

// ParseInteger parses a signed 64-bit decimal integer like Redis's string2ll: an optional minus
// sign, then digits without leading zeros. It rejects a plus sign, spaces and "-0". Each integer
// has exactly one such form, so the string can be stored as the integer alone.
func ParseInteger(text []byte) (int64, bool) {
	if len(text) == 0 || len(text) > MaxIntegerLength {
		return 0, false
	}
	digits, negative := text, text[0] == '-'
	if negative {
		digits = text[1:]
	}
	if len(digits) == 0 || len(digits) == MaxIntegerLength || digits[0] == '0' && len(text) > 1 {
		return 0, false
	}
	var magnitude uint64 // 19 digits cannot overflow it
	for _, digit := range digits {
		if digit < '0' || digit > '9' {
			return 0, false
		}
		magnitude = 10*magnitude + uint64(digit-'0')
	}
	if negative {
		return int64(-magnitude), magnitude <= 1<<63
	}
	return int64(magnitude), magnitude <= math.MaxInt64
}

// formatInteger returns the decimal form of a number, at the start of scratch. It computes up to
// eight digits at once, by dividing the halves of a word, then its quarters, then its bytes.
func formatInteger(number int64, scratch *[MaxIntegerLength]byte) []byte {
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
	binary.LittleEndian.PutUint64(scratch[:], (digits+'0'*everyByte)>>(8*leadingZeros%64))
	return scratch[:8-leadingZeros]
}
