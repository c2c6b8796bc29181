package lua

import (
	"encoding/binary"
	"math"
	"strings"
)

func (m *Machine) openStrings() {
	library := m.NewTable(0, 32)
	gmatch := m.Builtin(stringGmatch)
	m.Library(library, []Entry{
		{"byte", stringByte}, {"char", stringChar}, {"dump", stringDump}, {"find", stringFind}, {"format", stringFormat}, {"gsub", stringGsub},
		{"len", func(c *Call) error { return c.Return(Int(len(c.Text(1)))) }},
		{"lower", func(c *Call) error { return c.flipCase(c.Text(1), 'A', 'Z') }},
		{"upper", func(c *Call) error { return c.flipCase(c.Text(1), 'a', 'z') }},
		{"match", stringMatch}, {"rep", stringRep}, {"reverse", stringReverse}, {"sub", stringSub},
	})
	library.SetField("gmatch", gmatch)
	library.SetField("gfind", gmatch)
	m.Globals.SetField("string", Value{ref: library})
	m.strings = m.NewTable(0, 1)
	m.strings.SetField("__index", Value{ref: library})
}

// StringMetatable returns the metatable shared by all strings.
func (m *Machine) StringMetatable() *Table { return m.strings }

// flipCase returns text with the case of the letters from first to last flipped.
func (c *Call) flipCase(text string, first, last byte) error {
	c.Machine.work -= len(text) / 16
	changed := append(c.Machine.Buffer(), text...)
	for i, letter := range changed {
		if letter >= first && letter <= last {
			changed[i] ^= 0x20
		}
	}
	return c.Return(c.Machine.Built(changed))
}

func stringByte(c *Call) error {
	text, first := c.Text(1), c.IntOr(2, 1)
	first = fromEnd(first, len(text))
	last := fromEnd(c.IntOr(3, first), len(text))
	if c.Bad() {
		return nil
	}
	first, last = max(first, 1), min(last, len(text))
	if last-first+1 >= maxUnpacked {
		return c.Fail("string slice too long")
	}
	for i := first; i <= last; i++ {
		c.results = append(c.results, Int(int(text[i-1])))
	}
	return nil
}

func stringChar(c *Call) error {
	text := make([]byte, len(c.Args))
	for i := range text {
		code := c.Int(i + 1)
		if code != int(byte(code)) {
			c.argumentFailed(i+1, "invalid value")
		}
		text[i] = byte(code)
	}
	return c.ReturnText(string(text))
}

// dumpHeader begins the bytecode of Lua 5.1 on a 64-bit machine.
const dumpHeader = "\x1bLuaQ\x00\x01\x04\x08\x04\x08\x00"

// stringDump returns Lua's header and this interpreter's code. As in Redis, no script can load the
// result, so it serves only to tell functions apart.
func stringDump(c *Call) error {
	function := c.Function(1)
	if c.Bad() {
		return nil
	}
	p := function.AsFunction().proto
	if p == nil {
		return c.Fail("unable to dump given function")
	}
	return c.Return(c.Machine.Built(p.appendDump(append(c.Machine.Buffer(), dumpHeader...))))
}

// appendDump appends the code and the constants of a function and of those nested in it.
func (p *proto) appendDump(dst []byte) []byte {
	for _, count := range [...]int{p.parameters, len(p.code), len(p.constants), len(p.functions)} {
		dst = binary.AppendUvarint(dst, uint64(count))
	}
	for i := range p.code {
		code := &p.code[i]
		for _, field := range [...]int32{int32(code.op), code.a, code.b, code.c, code.d} {
			dst = binary.AppendVarint(dst, int64(field))
		}
	}
	for _, constant := range p.constants {
		var text string
		if s, isString := constant.ref.(*String); isString {
			text = s.text
		}
		dst = binary.AppendUvarint(dst, math.Float64bits(constant.num)) //float: only its bits
		dst = append(binary.AppendUvarint(dst, uint64(len(text))), text...)
	}
	for _, nested := range p.functions {
		dst = nested.appendDump(dst)
	}
	return dst
}

func stringRep(c *Call) error {
	text, count := c.Text(1), max(c.Int(2), 0)
	if c.Bad() {
		return nil
	}
	if len(text) > 0 && count > math.MaxInt/4/len(text) { // the size would overflow
		return Plain(notEnoughMemory)
	}
	if err := c.Machine.Reserve(len(text) * count); err != nil {
		return err
	}
	return c.ReturnText(strings.Repeat(text, count))
}

func stringReverse(c *Call) error {
	text := c.Text(1)
	c.Machine.work -= len(text) / 16
	reversed := make([]byte, len(text))
	for i := range len(text) {
		reversed[len(text)-1-i] = text[i]
	}
	return c.ReturnText(string(reversed))
}

func stringSub(c *Call) error {
	text, first, last := c.Text(1), c.Int(2), c.IntOr(3, -1)
	if c.Bad() {
		return nil
	}
	first, last = max(fromEnd(first, len(text)), 1), min(fromEnd(last, len(text)), len(text))
	if first > last {
		return c.ReturnText("")
	}
	return c.Return(c.Machine.NewSubstring(text[first-1 : last]))
}
