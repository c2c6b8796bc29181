package command

import (
	"bytes"
	"math/bits"
	"strconv"
)

// fixedPoint is a binary number with 48 bits before the point and 80 after it. It holds an extended
// float of everyday size exactly, so that INCRBYFLOAT seldom needs math/big. See extended.go.
type fixedPoint struct {
	negative  bool
	high, low uint64
}

// addShortDecimals appends the result of INCRBYFLOAT for two numbers. It returns false if either is
// not a plain decimal number of everyday size.
func addShortDecimals(dst, first, second []byte) (sum []byte, ok bool) {
	a, okFirst := parseFixedPoint(first)
	b, okSecond := parseFixedPoint(second)
	if !okFirst || !okSecond {
		return nil, false
	}
	return a.plus(b).rounded().append(dst), true
}

// parseFixedPoint is parseExtended for up to 13 digits before the point and 19 after it. It returns
// false for any other text, and for a number that is too small to be rounded correctly.
func parseFixedPoint(text []byte) (x fixedPoint, ok bool) {
	text, x.negative = bytes.CutPrefix(text, []byte("-"))
	before, after, _ := bytes.Cut(text, []byte("."))
	whole, _, okBefore := decimalDigits(before)
	decimals, scale, okAfter := decimalDigits(after)
	if !okBefore || !okAfter || len(before) == 0 || len(before) > 13 {
		return x, false
	}
	upper, rest := bits.Div64(decimals, 0, scale)
	lower, rest := bits.Div64(rest, 0, scale)
	x.high, x.low = whole<<16|upper>>48, upper<<16|lower>>48
	if exact := lower<<16 == 0 && rest == 0; exact {
		return x.rounded(), true
	}
	// The lowest bit stands for all that were cut off, so rounding must drop at least one more.
	x.low |= 1
	return x.rounded(), x.high >= 2
}

// decimalDigits parses up to 19 digits. scale is ten to the power of their number.
func decimalDigits(text []byte) (number, scale uint64, ok bool) {
	scale = 1
	for i, digit := range text {
		if i == 19 || !isDecimalDigit(digit) {
			return 0, 0, false
		}
		number, scale = 10*number+uint64(digit-'0'), 10*scale
	}
	return number, scale, true
}

func (x fixedPoint) plus(y fixedPoint) fixedPoint {
	var carry uint64
	if x.negative == y.negative {
		x.low, carry = bits.Add64(x.low, y.low, 0)
		x.high += y.high + carry
		return x
	}
	if x.high < y.high || x.high == y.high && x.low < y.low {
		x, y = y, x
	}
	x.low, carry = bits.Sub64(x.low, y.low, 0)
	x.high -= y.high + carry
	return x
}

// rounded rounds to the 64 significant bits of an extended float, with ties to even.
func (x fixedPoint) rounded() fixedPoint {
	if dropped := bits.Len64(x.high); dropped > 0 {
		half, odd := uint64(1)<<(dropped-1), x.low>>dropped&1
		low, carry := bits.Add64(x.low, half-1, odd)
		x.high, x.low = x.high+carry, low>>dropped<<dropped
	}
	return x
}

// append formats the number like appendExtended.
func (x fixedPoint) append(dst []byte) []byte {
	const scale, half = 1e17, 1 << 63 // for extendedDecimals
	decimals, rest := bits.Mul64(x.high<<48|x.low>>16, scale)
	more, last := bits.Mul64(x.low<<48, scale)
	rest, carry := bits.Add64(rest, more, 0)
	decimals += carry
	if rest > half || rest == half && (last > 0 || decimals%2 == 1) {
		decimals++
	}
	var room [40]byte
	text := room[:0]
	if x.negative {
		text = append(text, '-')
	}
	text = strconv.AppendUint(text, x.high>>16+decimals/scale, 10)
	point := len(text)
	text = strconv.AppendUint(text, scale+decimals%scale, 10) // the 1 keeps leading zeros
	text[point] = '.'
	return append(dst, trimDecimals(text)...)
}
