package keyspace

import "math"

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

// parseDigits is ParseInteger for the first length bytes of a little-endian word. It also returns
// false for a negative number or one of more than eight digits. It combines pairs of digits, then
// pairs of those, and then the two halves.
func parseDigits(word uint64, length uint) (number uint32, ok bool) {
	const ones = 0x01010101_01010101
	if length-1 >= 8 || byte(word) == '0' && length > 1 {
		return 0, false
	}
	digits := (word ^ '0'*ones) << ((64 - 8*length) % 64)
	twos := (digits*10 + digits>>8) & 0x00ff00ff_00ff00ff
	fours := (twos*100 + twos>>16) & 0x0000ffff_0000ffff
	return uint32(fours*10000 + fours>>32), (digits|(digits+6*ones))&(0xf0*ones) == 0
}
