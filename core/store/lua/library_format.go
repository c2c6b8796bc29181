package lua

import (
	"bytes"
	"math"
	"strconv"
	"strings"
)

// directive holds the flags, width and precision of a string.format conversion.
type directive struct {
	left, plus, blank, alternative, zeros bool
	width, precision                      int // precision is -1 if there is none
}

const formatFlags = "-+ #0"

func stringFormat(c *Call) error {
	format := c.Text(1)
	out := c.Machine.Buffer()
	c.Machine.work -= len(format) / 16
	for argument := 2; ; argument++ {
		// Copy the text up to the next conversion. "%%" is a percent sign.
		for {
			at := strings.IndexByte(format, '%')
			if at < 0 || c.Bad() {
				out = append(out, format...)
				return c.Return(c.Machine.Built(out))
			}
			out = append(out, format[:at]...)
			format = format[at+1:]
			if !strings.HasPrefix(format, "%") {
				break
			}
			out, format = append(out, '%'), format[1:]
		}
		if argument > len(c.Args) {
			return c.ArgumentError(argument, "no value")
		}
		d, rest, problem := parseDirective(format)
		if problem != "" {
			return c.Fail(problem)
		}
		letter := byte(0)
		if rest != "" {
			letter, rest = rest[0], rest[1:]
		}
		var ok bool
		if out, ok = c.format(out, &d, letter, argument); !ok {
			return c.Fail("invalid option '%" + strings.TrimRight(string(letter), "\x00") + "' to 'format'")
		}
		if err := c.Machine.Reserve(len(out)); err != nil {
			return err
		}
		format = rest
	}
}

// parseDirective parses flags, width and precision. problem is an error message, or "".
func parseDirective(format string) (d directive, rest, problem string) {
	if format != "" && isLetter(format[0]) {
		return directive{precision: -1}, format, ""
	}
	rest = strings.TrimLeft(format, formatFlags)
	flags := format[:len(format)-len(rest)]
	if len(flags) > len(formatFlags) {
		return d, rest, "invalid format (repeated flags)"
	}
	d.left, d.plus, d.blank = strings.Contains(flags, "-"), strings.Contains(flags, "+"), strings.Contains(flags, " ")
	d.alternative, d.zeros = strings.Contains(flags, "#"), strings.Contains(flags, "0")
	d.width, rest = twoDigits(rest)
	d.precision = -1
	if strings.HasPrefix(rest, ".") {
		d.precision, rest = twoDigits(rest[1:])
	}
	if rest != "" && isDigit(rest[0]) {
		return d, rest, "invalid format (width or precision too long)"
	}
	return d, rest, ""
}

func twoDigits(text string) (number int, rest string) {
	for i := 0; i < 2 && text != "" && isDigit(text[0]); i++ {
		number, text = number*10+int(text[0]-'0'), text[1:]
	}
	return number, text
}

// format appends one argument. It reports false if letter is not a known conversion.
//
// float: formatting only
func (c *Call) format(out []byte, d *directive, letter byte, argument int) ([]byte, bool) {
	text, _ := c.Arg(argument).AsText()
	c.Machine.work -= numberWork + len(text)/16
	switch letter {
	case 'c':
		character := byte(c.Int(argument))
		padded := d.pad(out, "", string([]byte{character}))
		if character == 0 { // it ends the result of C's sprintf
			return padded[:len(out)+bytes.IndexByte(padded[len(out):], 0)], true
		}
		return padded, true
	case 'd', 'i':
		n := Truncate(c.Number(argument))
		if *d == (directive{precision: -1}) {
			return strconv.AppendInt(out, n, 10), true
		}
		magnitude := uint64(n)
		if n < 0 {
			magnitude = -magnitude
		}
		return d.integer(out, d.sign(n < 0), strconv.FormatUint(magnitude, 10)), true
	case 'u':
		return d.integer(out, "", strconv.FormatUint(TruncateUnsigned(c.Number(argument)), 10)), true
	case 'o':
		digits := strconv.FormatUint(TruncateUnsigned(c.Number(argument)), 8)
		if d.alternative && digits[0] != '0' {
			digits = "0" + digits
		}
		return d.integer(out, "", digits), true
	case 'x', 'X':
		n := TruncateUnsigned(c.Number(argument))
		prefix, digits := "", strconv.FormatUint(n, 16)
		if d.alternative && n != 0 {
			prefix = "0x"
		}
		if letter == 'X' {
			prefix, digits = strings.ToUpper(prefix), strings.ToUpper(digits)
		}
		return d.integer(out, prefix, digits), true
	case 'e', 'E', 'f', 'g', 'G':
		return d.float(out, c.Number(argument), letter), true
	case 'q':
		return appendQuoted(out, c.Text(argument)), true
	case 's':
		text := c.Text(argument)
		if d.precision < 0 && len(text) >= 100 {
			return append(out, text...), true
		}
		if end := strings.IndexByte(text, 0); end >= 0 {
			text = text[:end]
		}
		if d.precision >= 0 {
			text = text[:min(len(text), d.precision)]
		}
		return d.pad(out, "", text), true
	}
	return out, false
}

func (d *directive) sign(negative bool) string {
	switch {
	case negative:
		return "-"
	case d.plus:
		return "+"
	case d.blank:
		return " "
	}
	return ""
}

// integer appends a sign or prefix, then digits. The precision is the minimum number of digits.
func (d *directive) integer(out []byte, prefix, digits string) []byte {
	switch {
	case d.precision == 0 && digits == "0":
		digits = ""
	case d.precision > len(digits):
		digits = strings.Repeat("0", d.precision-len(digits)) + digits
	case d.precision < 0 && d.zeros && !d.left:
		digits = d.fill(len(prefix)+len(digits)) + digits
	}
	return d.pad(out, prefix, digits)
}

// fill returns the zeros that pad length to the width.
func (d *directive) fill(length int) string { return strings.Repeat("0", max(0, d.width-length)) }

// pad appends text, padded with spaces to the width.
func (d *directive) pad(out []byte, prefix, text string) []byte {
	if d.width == 0 {
		return append(append(out, prefix...), text...)
	}
	blanks := strings.Repeat(" ", max(0, d.width-len(prefix)-len(text)))
	if d.left {
		return append(append(append(out, prefix...), text...), blanks...)
	}
	return append(append(append(out, blanks...), prefix...), text...)
}

// float appends a number as C's printf does.
//
// float: formatting only
func (d *directive) float(out []byte, n float64, letter byte) []byte {
	sign := d.sign(math.Signbit(n))
	n = math.Abs(n)
	precision := d.precision
	if precision < 0 {
		precision = 6
	}
	var text string
	switch {
	case math.IsNaN(n) || math.IsInf(n, 0):
		text = "inf"
		if math.IsNaN(n) {
			text = "nan"
		}
		if letter < 'a' {
			text = strings.ToUpper(text)
		}
		return d.pad(out, sign, text)
	case letter|0x20 == 'g':
		precision = max(precision, 1)
		text = strconv.FormatFloat(n, letter, precision, 64)
		if d.alternative {
			text = keepZeros(text, precision)
		}
	default:
		text = strconv.FormatFloat(n, letter, precision, 64)
		if d.alternative && precision == 0 {
			mantissa, exponent, _ := strings.Cut(text, string(letter))
			text = mantissa + "." + strings.Repeat(string(letter), min(len(exponent), 1)) + exponent
		}
	}
	if d.zeros && !d.left {
		text = d.fill(len(sign)+len(text)) + text
	}
	return d.pad(out, sign, text)
}

// keepZeros restores the trailing zeros that %g drops and %#g keeps.
func keepZeros(text string, precision int) string {
	end := strings.IndexAny(text, "eE")
	if end < 0 {
		end = len(text)
	}
	mantissa, exponent := text[:end], text[end:]
	digits := len(strings.TrimLeft(strings.Replace(mantissa, ".", "", 1), "0"))
	if strings.Trim(mantissa, "0.") == "" {
		digits = 1
	}
	if !strings.Contains(mantissa, ".") {
		mantissa += "."
	}
	return mantissa + strings.Repeat("0", max(0, precision-digits)) + exponent
}

// appendQuoted appends text as a Lua string literal.
func appendQuoted(out []byte, text string) []byte {
	out = append(out, '"')
	for i := range len(text) {
		switch c := text[i]; c {
		case '"', '\\', '\n':
			out = append(out, '\\', c)
		case '\r':
			out = append(out, `\r`...)
		case 0:
			out = append(out, `\000`...)
		default:
			out = append(out, c)
		}
	}
	return append(out, '"')
}
