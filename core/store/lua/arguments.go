package lua

import "math"

// The methods in this file read a builtin's arguments, which are numbered from 1. The first invalid
// argument is recorded, and its error is raised when the builtin returns. A builtin calls Bad to
// stop early.

// Bad reports whether an invalid argument has been read.
func (c *Call) Bad() bool { return c.err != nil }

func (c *Call) argumentFailed(number int, text string) {
	if c.err == nil {
		c.err = c.ArgumentError(number, text)
	}
}

func (c *Call) argumentTypeFailed(number int, wanted string) {
	c.argumentFailed(number, wanted+" expected, got "+c.typeOf(number))
}

func (c *Call) typeOf(number int) string {
	if number > len(c.Args) {
		return "no value"
	}
	return c.Args[number-1].Type()
}

// Arg returns an argument, or nil if it was not passed.
func (c *Call) Arg(number int) Value {
	if number > len(c.Args) {
		return Nil
	}
	return c.Args[number-1]
}

// Any returns a required argument of any type.
func (c *Call) Any(number int) Value {
	if number > len(c.Args) {
		c.argumentFailed(number, "value expected")
	}
	return c.Arg(number)
}

// Text returns a string argument. A number is converted to a string.
func (c *Call) Text(number int) string {
	if number <= len(c.Args) {
		if s, ok := c.Args[number-1].ref.(*String); ok {
			return s.text
		}
	}
	v := c.Arg(number)
	text, ok := toText(&v)
	if !ok {
		c.argumentTypeFailed(number, "string")
	}
	return text
}

// Number returns a numeric argument. A string is converted to a number.
//
// float: Lua numbers are doubles
func (c *Call) Number(number int) float64 {
	if number <= len(c.Args) && c.Args[number-1].IsNumber() {
		return c.Args[number-1].num
	}
	v := c.Arg(number)
	n, ok := c.Machine.toNumber(&v)
	if !ok {
		c.argumentTypeFailed(number, "number")
	}
	return n
}

// Int returns a numeric argument truncated to an integer and clamped to the range of int.
//
// float: Lua indexes are doubles
func (c *Call) Int(number int) int {
	return int(min(max(Truncate(c.Number(number)), math.MinInt), math.MaxInt))
}

// IntOr is like Int, but returns absent if the argument is missing or nil.
func (c *Call) IntOr(number, absent int) int {
	if v := c.Arg(number); v.ref == nil {
		return absent
	}
	return c.Int(number)
}

// Table returns a table argument.
func (c *Call) Table(number int) *Table {
	t := c.Arg(number).AsTable()
	if t == nil {
		c.argumentTypeFailed(number, "table")
	}
	return t
}

// Function returns a function argument.
func (c *Call) Function(number int) Value {
	v := c.Arg(number)
	if v.AsFunction() == nil {
		c.argumentTypeFailed(number, "function")
	}
	return v
}
