package script

import (
	"math"
	"math/bits"
	"strings"

	"github.com/ember-cluster/ember/core/store/lua"
)

// bitLibrary returns the bit library, which operates on signed 32-bit integers.
func bitLibrary(m *lua.Machine) lua.Value {
	t := m.NewTable(0, 16)
	for _, f := range []struct {
		name string
		run  func(a, b uint32) uint32
	}{
		{"band", func(a, b uint32) uint32 { return a & b }}, {"bor", func(a, b uint32) uint32 { return a | b }},
		{"bxor", func(a, b uint32) uint32 { return a ^ b }},
	} {
		t.SetField(f.name, m.Builtin(func(c *lua.Call) error {
			result := bitsOf(c, 1)
			for i := 2; i <= len(c.Args); i++ {
				result = f.run(result, bitsOf(c, i))
			}
			return signed(c, result)
		}))
	}
	for _, f := range []struct {
		name string
		run  func(a uint32, by int) uint32
	}{
		{"lshift", func(a uint32, by int) uint32 { return a << by }}, {"rshift", func(a uint32, by int) uint32 { return a >> by }},
		{"arshift", func(a uint32, by int) uint32 { return uint32(int32(a) >> by) }},
		{"rol", bits.RotateLeft32}, {"ror", func(a uint32, by int) uint32 { return bits.RotateLeft32(a, -by) }},
	} {
		t.SetField(f.name, m.Builtin(func(c *lua.Call) error { return signed(c, f.run(bitsOf(c, 1), int(bitsOf(c, 2)&31))) }))
	}
	m.Library(t, []lua.Entry{
		{Name: "tobit", Run: func(c *lua.Call) error { return signed(c, bitsOf(c, 1)) }},
		{Name: "bnot", Run: func(c *lua.Call) error { return signed(c, ^bitsOf(c, 1)) }},
		{Name: "bswap", Run: func(c *lua.Call) error { return signed(c, bits.ReverseBytes32(bitsOf(c, 1))) }},
		{Name: "tohex", Run: toHex},
	})
	return t.Value()
}

// bitsOf rounds an argument to an integer and returns its low 32 bits. Adding 2^52+2^51 moves them
// to the bottom of the mantissa.
//
// float: one IEEE addition, which is the same on every machine
func bitsOf(c *lua.Call, number int) uint32 {
	return uint32(math.Float64bits(c.Number(number) + (1<<52 + 1<<51)))
}

func signed(c *lua.Call, result uint32) error { return c.Return(lua.Int(int(int32(result)))) }

// toHex returns the last hexadecimal digits of a number, in upper case if the count is negative.
func toHex(c *lua.Call) error {
	value, count := bitsOf(c, 1), 8
	if len(c.Args) > 1 {
		count = int(int32(bitsOf(c, 2)))
	}
	digits := make([]byte, min(max(count, -count), 8))
	for i := len(digits) - 1; i >= 0; i-- {
		digits[i] = hexDigits[value&15]
		value >>= 4
	}
	if count < 0 {
		return c.ReturnText(strings.ToUpper(string(digits)))
	}
	return c.ReturnText(string(digits))
}
