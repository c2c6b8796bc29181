package lua

import (
	"math"
	"strconv"
	"strings"
)

// shownDigits is the number of significant digits with which Lua converts a number to a string.
const shownDigits = 14

// numberWork is the cost of formatting one value.
const numberWork = 8

// AppendNumber appends n with at most the given significant digits, like C's %g.
//
// float: formatting only
func AppendNumber(dst []byte, n float64, digits int) []byte {
	switch whole := Truncate(n); {
	case float64(whole) == n && whole > -1e14 && whole < 1e14 && (whole != 0 || !math.Signbit(n)) && digits >= shownDigits:
		return strconv.AppendInt(dst, whole, 10)
	case math.IsNaN(n) || math.IsInf(n, 0):
		if math.Signbit(n) {
			dst = append(dst, '-')
		}
		if math.IsNaN(n) {
			return append(dst, "nan"...)
		}
		return append(dst, "inf"...)
	}
	return strconv.AppendFloat(dst, n, 'g', digits, 64)
}

// Truncate converts n to an integer. A value out of range gives math.MinInt64, as on x86.
//
// float: Lua indexes and sizes are doubles
func Truncate(n float64) int64 {
	if n >= -1<<63 && n < 1<<63 {
		return int64(n)
	}
	return math.MinInt64
}

// TruncateUnsigned is Truncate for unsigned integers. Negative values wrap around.
//
// float: Lua sizes and bit patterns are doubles
func TruncateUnsigned(n float64) uint64 {
	if n >= 1<<63 {
		return uint64(Truncate(n-1<<63)) ^ 1<<63
	}
	return uint64(Truncate(n))
}

// blanks are the characters for which C's isspace is true.
const blanks = " \t\n\v\f\r"

// parseNumber parses a number like C's strtod, including hexadecimal, inf and nan. It allows
// surrounding whitespace.
//
// float: Lua numbers are doubles
func parseNumber(text string) (float64, bool) {
	if n, ok := parseDigits(text); ok {
		return n, true
	}
	if end := strings.IndexByte(text, 0); end >= 0 {
		text = text[:end]
	}
	text = strings.Trim(text, blanks)
	unsigned := strings.TrimLeft(text, "+-")
	if unsigned == "" || len(text)-len(unsigned) > 1 || strings.IndexByte(text, '_') >= 0 {
		return 0, false
	}
	if strings.EqualFold(unsigned, "nan") {
		return math.Copysign(math.NaN(), 1-2*float64(strings.Count(text, "-"))), true
	}
	if len(unsigned) > 2 && unsigned[0] == '0' && unsigned[1]|0x20 == 'x' && !strings.ContainsAny(unsigned, "pP") {
		text += "p0"
	}
	number, err := strconv.ParseFloat(text, 64)
	if failure, ok := err.(*strconv.NumError); ok && failure.Err == strconv.ErrRange {
		return number, true // infinite
	}
	return number, err == nil
}

// parseDigits is the fast path of parseNumber for up to 15 decimal digits, which may have a point
// between them. The digits and the power of ten are exact, so the division rounds correctly.
//
// float: Lua numbers are doubles
func parseDigits(text string) (float64, bool) {
	if len(text) == 0 || len(text) > 15 {
		return 0, false
	}
	value, divisor := int64(0), int64(0) // divisor is 0 before the point
	for i := range len(text) {
		switch c := text[i]; {
		case isDigit(c):
			value, divisor = value*10+int64(c-'0'), divisor*10
		case c == '.' && divisor == 0 && i > 0:
			divisor = 1
		default:
			return 0, false
		}
	}
	if divisor == 0 {
		return float64(value), true
	}
	return float64(value) / float64(divisor), true
}

// toNumber returns v as a number, converting a numeric string.
//
// float: Lua numbers are doubles
func (m *Machine) toNumber(v *Value) (float64, bool) {
	switch x := v.ref.(type) {
	case numeric:
		return v.num, true
	case *String:
		m.work -= len(x.text) / 4
		return parseNumber(x.text)
	}
	return 0, false
}

// toText returns v as a string, converting a number.
func toText(v *Value) (string, bool) {
	switch x := v.ref.(type) {
	case *String:
		return x.text, true
	case numeric:
		return string(AppendNumber(nil, v.num, shownDigits)), true //float: formatting only
	}
	return "", false
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' }

func isNameByte(c byte) bool { return isDigit(c) || isLetter(c) || c == '_' }

// ParseNumber parses text as a Lua number.
func ParseNumber(text string) (Value, bool) {
	n, ok := parseNumber(text) //float: Lua numbers are doubles
	return Number(n), ok       //float: Lua numbers are doubles
}
