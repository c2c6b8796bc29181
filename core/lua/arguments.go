package lua

import "math"

// The methods of this file read arguments, by their number from 1 on. What is wrong with the first bad one ends the call when the builtin returns; Bad tells
// a builtin that it need not go on.

// Bad reports whether an argument was not what was asked for.
func (c *Call) Bad() bool { return c.err != nil }

func (c *Call) refuse(number int, text string) {
	if c.err == nil {
		c.err = c.ArgumentError(number, text)
	}
}

func (c *Call) refuseType(number int, wanted string) {
	c.refuse(number, wanted+" expected, got "+c.typeOf(number))
}

func (c *Call) typeOf(number int) string {
	if number > len(c.Args) {
		return "no value"
	}
	return c.Args[number-1].Type()
}

// Arg returns an argument, nil if it is not there.
func (c *Call) Arg(number int) Value {
	if number > len(c.Args) {
		return Nil
	}
	return c.Args[number-1]
}

// Any returns an argument that has to be there.
func (c *Call) Any(number int) Value {
	if number > len(c.Args) {
		c.refuse(number, "value expected")
	}
	return c.Arg(number)
}

// Text returns a string, or the text of a number.
func (c *Call) Text(number int) string {
	v := c.Arg(number)
	text, ok := toText(&v)
	if !ok {
		c.refuseType(number, "string")
	}
	return text
}

// Number returns a number, or that which a string spells.
//
// float: numbers of Lua are doubles
func (c *Call) Number(number int) float64 {
	v := c.Arg(number)
	n, ok := c.Machine.toNumber(&v)
	if !ok {
		c.refuseType(number, "number")
	}
	return n
}

// Int returns the integer part of a number, or the integer next to it that there is.
//
// float: indices of Lua are doubles
func (c *Call) Int(number int) int {
	return int(min(max(Truncate(c.Number(number)), math.MinInt), math.MaxInt))
}

// IntOr is Int of an argument that may be absent or nil.
func (c *Call) IntOr(number, absent int) int {
	if v := c.Arg(number); v.ref == nil {
		return absent
	}
	return c.Int(number)
}

// Table returns a table.
func (c *Call) Table(number int) *Table {
	t := c.Arg(number).AsTable()
	if t == nil {
		c.refuseType(number, "table")
	}
	return t
}

// Function returns a function.
func (c *Call) Function(number int) Value {
	v := c.Arg(number)
	if v.AsFunction() == nil {
		c.refuseType(number, "function")
	}
	return v
}
