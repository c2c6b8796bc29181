package command

import (
	"bytes"
	"math/big"
	"strconv"
)

// Redis computes INCRBYFLOAT in C's long double, which on x86-64 is the 80-bit extended format,
// with a 64-bit mantissa and a 15-bit exponent. This file emulates it with math/big, identically on
// every architecture. An extended number is a *big.Float of that precision, whose range is checked
// when it is created.
//
// The format's subnormal numbers, below 2^-16382, have fewer bits than the *big.Float that
// represents them. That is not observable: they and their sums print as 0, and they vanish when
// added to a number that does not.
const (
	extendedPrecision = 64
	// A finite number is below 2^maxExtendedExponent.
	maxExtendedExponent = 16384
	// maxExtendedText limits the text of a number, in bytes (MAX_LONG_DOUBLE_CHARS in Redis).
	maxExtendedText = 5*1024 - 1
	// extendedDecimals is the maximum number of decimals printed.
	extendedDecimals = 17
)

// vanishing is the largest number that rounds to zero: half of the smallest subnormal.
var vanishing = new(big.Float).SetMantExp(new(big.Float).SetInt64(1), -16446)

func zeroExtended() *big.Float { return new(big.Float).SetPrec(extendedPrecision) }

// parseExtended parses a number like C's strtold, without surrounding whitespace: decimal with an
// optional fraction and exponent, hexadecimal (0x1.8p3), or infinity. It rejects NaN, overflow, and
// underflow to zero.
func parseExtended(text []byte) (*big.Float, bool) {
	if len(text) > maxExtendedText {
		return nil, false
	}
	negative := false
	if len(text) > 0 && (text[0] == '-' || text[0] == '+') {
		negative = text[0] == '-'
		text = text[1:]
	}
	var number *big.Float
	var ok bool
	switch {
	case isWord(text, "inf"), isWord(text, "infinity"):
		number, ok = zeroExtended().SetInf(false), true
	case len(text) > 1 && text[0] == '0' && lower(text[1]) == 'x':
		number, ok = parseHexadecimal(text[2:])
	default:
		number, ok = parseDecimal(text)
	}
	if ok && negative {
		number.Neg(number)
	}
	return number, ok
}

// numeral is a number split into parts: digits·base^exponent.
type numeral struct {
	digits   []byte
	exponent int
}

// splitNumeral splits a number whose optional exponent follows letter. Each fractional digit
// reduces the exponent by fractionWeight.
func splitNumeral(text []byte, isDigit func(byte) bool, letter byte, fractionWeight int) (n numeral, ok bool) {
	i := 0
	for ; i < len(text) && isDigit(text[i]); i++ {
		n.digits = append(n.digits, text[i])
	}
	if i < len(text) && text[i] == '.' {
		for i++; i < len(text) && isDigit(text[i]); i++ {
			n.digits = append(n.digits, text[i])
			n.exponent -= fractionWeight
		}
	}
	if len(n.digits) == 0 {
		return n, false
	}
	if i < len(text) {
		exponent, ok := parseExponent(text[i:], letter)
		if !ok {
			return n, false
		}
		n.exponent += exponent
	}
	n.digits = bytes.TrimLeft(n.digits, "0")
	return n, true
}

// parseExponent parses the letter, a sign and digits. It clamps exponents that are far out of
// range.
func parseExponent(text []byte, letter byte) (int, bool) {
	const limit = 1_000_000
	if lower(text[0]) != letter {
		return 0, false
	}
	text, negative := text[1:], false
	if len(text) > 0 && (text[0] == '-' || text[0] == '+') {
		negative = text[0] == '-'
		text = text[1:]
	}
	if len(text) == 0 {
		return 0, false
	}
	exponent := 0
	for _, digit := range text {
		if !isDecimalDigit(digit) {
			return 0, false
		}
		exponent = min(exponent*10+int(digit-'0'), limit)
	}
	if negative {
		exponent = -exponent
	}
	return exponent, true
}

func isDecimalDigit(c byte) bool { return c >= '0' && c <= '9' }

func isHexadecimalDigit(c byte) bool {
	return isDecimalDigit(c) || lower(c) >= 'a' && lower(c) <= 'f'
}

func parseDecimal(text []byte) (*big.Float, bool) {
	n, ok := splitNumeral(text, isDecimalDigit, 'e', 1)
	if !ok {
		return nil, false
	}
	if len(n.digits) == 0 {
		return zeroExtended(), true
	}
	// Reject out-of-range powers of ten without computing them.
	const most, least = 4933, -4951
	if magnitude := len(n.digits) + n.exponent; magnitude > most || magnitude < least {
		return nil, false
	}
	digits, _ := new(big.Int).SetString(string(n.digits), 10)
	power := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(n.exponent, -n.exponent))), nil)
	if n.exponent >= 0 {
		return inRange(zeroExtended().SetInt(digits.Mul(digits, power)))
	}
	// Both are exact, so the quotient is the only rounding.
	return inRange(zeroExtended().Quo(new(big.Float).SetInt(digits), new(big.Float).SetInt(power)))
}

func parseHexadecimal(text []byte) (*big.Float, bool) {
	n, ok := splitNumeral(text, isHexadecimalDigit, 'p', 4)
	if !ok {
		return nil, false
	}
	if len(n.digits) == 0 {
		return zeroExtended(), true
	}
	digits, _ := new(big.Int).SetString(string(n.digits), 16)
	number := zeroExtended().SetInt(digits)
	return inRange(number.SetMantExp(number, n.exponent))
}

// inRange reports whether a positive number can be represented.
func inRange(number *big.Float) (*big.Float, bool) {
	return number, number.MantExp(nil) <= maxExtendedExponent && number.Cmp(vanishing) > 0
}

// addExtended reports false if the sum is not finite.
func addExtended(a, b *big.Float) (*big.Float, bool) {
	if a.IsInf() || b.IsInf() {
		return nil, false
	}
	sum := zeroExtended().Add(a, b)
	return sum, sum.MantExp(nil) <= maxExtendedExponent
}

// appendExtended formats a finite number like C's "%.17Lf", without trailing zeros.
func appendExtended(dst []byte, number *big.Float) []byte {
	if whole, accuracy := number.Int64(); number.IsInt() && accuracy == big.Exact {
		return strconv.AppendInt(dst, whole, 10)
	}
	return append(dst, trimDecimals(number.Append(nil, 'f', extendedDecimals))...)
}

// trimDecimals removes the trailing zeros of a number that has a point, and the sign of zero.
func trimDecimals(text []byte) []byte {
	text = bytes.TrimSuffix(bytes.TrimRight(text, "0"), []byte("."))
	if string(text) == "-0" {
		return text[1:]
	}
	return text
}
