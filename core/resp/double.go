package resp

import (
	"bytes"
	"math"
	"strconv"
)

// longestDouble bounds the output of AppendDouble: a sign, 17 digits, a point, and either six zeros
// or a five-byte exponent.
const longestDouble = 32

// AppendDouble formats value like Redis 7.2: "inf", "-inf", "nan", "-0", integers up to 2^62 in
// full, and otherwise the shortest digits that parse back to the same number, as in "0.1", "1e+22"
// or "1.5e-9".
//
// Redis uses Grisu2, which almost always finds the shortest and closest digits. Where it does not,
// its last digits differ from these, but both texts parse to the same number.
//
// float: formatted for the client only
func AppendDouble(dst []byte, value float64) []byte {
	// 2^62: Redis converts to an integer and back up to here
	const exactIntegers = float64(math.MaxInt64 / 2)
	switch {
	case math.IsNaN(value):
		return append(dst, "nan"...)
	case math.IsInf(value, 1):
		return append(dst, "inf"...)
	case math.IsInf(value, -1):
		return append(dst, "-inf"...)
	case value == 0 && math.Signbit(value):
		return append(dst, "-0"...)
	case math.Abs(value) <= exactIntegers && value == math.Trunc(value):
		return strconv.AppendInt(dst, int64(value), 10)
	}
	if value < 0 {
		dst, value = append(dst, '-'), -value
	}
	// Format as d.ddde±xx, then rearrange the digits and the exponent.
	var scratch [longestDouble]byte
	mantissa, exponentText, _ := bytes.Cut(strconv.AppendFloat(scratch[:0], value, 'e', -1, 64), []byte("e"))
	exponent, err := strconv.Atoi(string(exponentText))
	if err != nil {
		panic("resp: exponent " + string(exponentText) + " of a double")
	}
	digits := mantissa[:1]
	if len(mantissa) > 1 {
		digits = append(digits, mantissa[2:]...) // remove the point in place
	}
	return formatDigits(dst, digits, exponent)
}

// formatDigits appends d.ddd·10^exponent in the layout of Redis's fpconv. It uses plain notation
// for an integer with up to seven trailing zeros, and for a fraction that has at most six decimals
// or lies in [0.001, 10000). Everything else is in scientific notation.
func formatDigits(dst, digits []byte, exponent int) []byte {
	scale := exponent - (len(digits) - 1) // of the last digit
	distance := max(exponent, -exponent)
	switch {
	case scale >= 0 && distance < len(digits)+7:
		dst = append(dst, digits...)
		return appendZeros(dst, scale)
	case scale < 0 && (scale > -7 || distance < 4):
		if exponent < 0 {
			dst = append(dst, "0."...)
			dst = appendZeros(dst, -exponent-1)
			return append(dst, digits...)
		}
		dst = append(dst, digits[:exponent+1]...)
		dst = append(dst, '.')
		return append(dst, digits[exponent+1:]...)
	}
	dst = append(dst, digits[0])
	if len(digits) > 1 {
		dst = append(dst, '.')
		dst = append(dst, digits[1:]...)
	}
	dst = append(dst, 'e')
	if exponent >= 0 {
		dst = append(dst, '+')
	}
	return strconv.AppendInt(dst, int64(exponent), 10)
}

func appendZeros(dst []byte, n int) []byte {
	for range n {
		dst = append(dst, '0')
	}
	return dst
}
