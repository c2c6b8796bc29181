package command

import (
	"bytes"
	"errors"
	"math"
	"strconv"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// parseScore parses a score like C's strtod, without surrounding whitespace. It rejects NaN,
// overflow, and underflow to zero.
//
// float: client input, parsed exactly and not used in arithmetic
func parseScore(text []byte) (keyspace.Score, bool) {
	if number, ok := parseDigits(text); ok { // the common case
		return keyspace.ScoreOf(float64(number)), true
	}
	switch string(text) { // the common bounds of a range
	case "+inf":
		return keyspace.ScoreOf(math.Inf(1)), true
	case "-inf":
		return keyspace.ScoreOf(math.Inf(-1)), true
	}
	digits := text
	for len(digits) > 0 && (digits[0] == '+' || digits[0] == '-') {
		digits = digits[1:]
	}
	if len(text)-len(digits) > 1 || bytes.IndexByte(digits, '_') >= 0 {
		return 0, false // Go accepts these, but C does not
	}
	literal := string(text)
	if len(digits) > 2 && digits[0] == '0' && lower(digits[1]) == 'x' && !bytes.ContainsAny(digits, "pP") {
		literal += "p0" // C allows omitting the exponent, but Go does not
	}
	number, err := strconv.ParseFloat(literal, 64)
	if err != nil || math.IsNaN(number) || number == 0 && !spellsZero(digits) {
		return 0, false
	}
	return keyspace.ScoreOf(number), true
}

// parseDigits parses 1 to 15 decimal digits, which a float64 holds exactly, after an optional minus
// sign.
func parseDigits(text []byte) (number int64, ok bool) {
	sign := int64(1)
	if len(text) > 0 && text[0] == '-' {
		sign, text = -1, text[1:]
	}
	if len(text) == 0 || len(text) > 15 {
		return 0, false
	}
	for _, digit := range text {
		if !isDecimalDigit(digit) {
			return 0, false
		}
		number = 10*number + int64(digit-'0')
	}
	return sign * number, true
}

// spellsZero reports whether all digits of a number's mantissa are zero.
func spellsZero(digits []byte) bool {
	exponent := "eE"
	if len(digits) > 1 && lower(digits[1]) == 'x' {
		exponent = "pP"
		digits = digits[2:]
	}
	if end := bytes.IndexAny(digits, exponent); end >= 0 {
		digits = digits[:end]
	}
	return len(bytes.Trim(digits, "0.")) == 0
}

// addScores returns a + b, or false if that is NaN (infinity minus infinity).
//
// float: sorted sets are defined on floating-point numbers, and one IEEE addition is the same on
// every machine
func addScores(a, b keyspace.Score) (keyspace.Score, bool) {
	sum := a.Float() + b.Float()
	if math.IsNaN(sum) {
		return 0, false
	}
	return keyspace.ScoreOf(sum), true
}

// appendScore appends the text of a score.
//
// float: formatted for the client only
func appendScore(dst []byte, s keyspace.Score) []byte { return resp.AppendDouble(dst, s.Float()) }

// score writes a score.
//
// float: formatted for the client only
func (c *Context) score(s keyspace.Score) { c.Reply.Double(s.Float()) }

// parseLooseScore parses a bound of a score range. It allows leading whitespace, an empty string is
// 0, and overflow gives infinity.
//
// float: client input, parsed exactly and not used in arithmetic
func parseLooseScore(text []byte) (keyspace.Score, bool) {
	if end := bytes.IndexByte(text, 0); end >= 0 {
		text = text[:end]
	}
	if len(text) == 0 {
		return keyspace.ScoreOf(0), true
	}
	text = trimLeadingSpace(text)
	if score, ok := parseScore(text); ok {
		return score, true
	}
	number, err := strconv.ParseFloat(string(text), 64)
	outOfRange := errors.Is(err, strconv.ErrRange) || err == nil && number == 0
	return keyspace.ScoreOf(number), outOfRange
}

// multiplyScores returns the product of two scores, or 0 for infinity times 0.
//
// float: sorted sets are defined on floating-point numbers, and one IEEE multiplication is the same
// on every machine
func multiplyScores(a, b keyspace.Score) keyspace.Score {
	product := a.Float() * b.Float()
	if math.IsNaN(product) {
		return keyspace.ScoreOf(0)
	}
	return keyspace.ScoreOf(product)
}
