package lua

import (
	"math"
	"strconv"
	"strings"
)

// shownDigits is how many digits of a number its text has.
const shownDigits = 14

// numberWork is the cost of formatting one value.
const numberWork = 8

// AppendNumber appends the text of a number with so many significant digits at most, as C's printf does for %g.
//
// float: formatted for those who read it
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

// Truncate returns the integer part. What does not fit gives the least integer, as on x86.
//
// float: indices and sizes of Lua are doubles
func Truncate(n float64) int64 {
	if n >= -1<<63 && n < 1<<63 {
		return int64(n)
	}
	return math.MinInt64
}

// TruncateUnsigned does the same for integers without sign. Those below 0 count from the end of the range.
//
// float: sizes and bit patterns of Lua are doubles
func TruncateUnsigned(n float64) uint64 {
	if n >= 1<<63 {
		return uint64(Truncate(n-1<<63)) ^ 1<<63
	}
	return uint64(Truncate(n))
}

// blanks are what C's isspace takes for such.
const blanks = " \t\n\v\f\r"

// parseNumber reads a number as C's strtod does, with blanks around it: hexadecimal ones, inf and nan too.
//
// float: numbers of Lua are doubles
func parseNumber(text string) (float64, bool) {
	if end := strings.IndexByte(text, 0); end >= 0 {
		text = text[:end]
	}
	text = strings.Trim(text, blanks)
	if whole, ok := parseDigits(text); ok {
		return whole, true
	}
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

// parseDigits reads what is nothing but a few digits.
//
// float: numbers of Lua are doubles
func parseDigits(text string) (float64, bool) {
	if len(text) == 0 || len(text) > 15 {
		return 0, false
	}
	value := int64(0)
	for i := range len(text) {
		if !isDigit(text[i]) {
			return 0, false
		}
		value = value*10 + int64(text[i]-'0')
	}
	return float64(value), true
}

// toNumber returns a number, or that which a string spells.
//
// float: numbers of Lua are doubles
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

// toText returns a string, or the text of a number.
func toText(v *Value) (string, bool) {
	switch x := v.ref.(type) {
	case *String:
		return x.text, true
	case numeric:
		return string(AppendNumber(nil, v.num, shownDigits)), true //float: formatted for those who read it
	}
	return "", false
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' }

func isNameByte(c byte) bool { return isDigit(c) || isLetter(c) || c == '_' }

// ParseNumber returns the number that a text spells.
func ParseNumber(text string) (Value, bool) {
	n, ok := parseNumber(text) //float: numbers of Lua are doubles
	return Number(n), ok       //float: numbers of Lua are doubles
}
