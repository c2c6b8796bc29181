package script

import (
	"encoding/binary"
	"math"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/store/lua"
)

// structLibrary returns the struct library, which converts between Lua values and C structs.
func structLibrary(m *lua.Machine) lua.Value {
	t := m.NewTable(0, 4)
	m.Library(t, []lua.Entry{{Name: "pack", Run: packStruct}, {Name: "unpack", Run: unpackStruct}, {Name: "size", Run: sizeOfStruct}})
	return t.Value()
}

// layout parses a format string, one option at a time.
type layout struct {
	format string
	big    bool
	align  int
	option byte
	size   int // of the current option; 0 if it depends on the value
}

// Size limits, in bytes.
const (
	maxIntegerSize = 32
	maxAlignment   = 8
)

// next parses the next option, and reports false at the end. An option that only sets the byte
// order or alignment has size 0.
func (l *layout) next(c *lua.Call) (ok bool, err error) {
	if l.format == "" {
		return false, nil
	}
	l.option, l.format = l.format[0], l.format[1:]
	c.Machine.Charge(2)
	l.size = 0
	switch l.option {
	case 'b', 'B', 'x':
		l.size = 1
	case 'h', 'H':
		l.size = 2
	case 'f':
		l.size = 4
	case 'l', 'L', 'T', 'd':
		l.size = 8
	case 'c':
		l.size = l.number(1)
	case 'i', 'I':
		if l.size = l.number(4); l.size > maxIntegerSize {
			return false, c.Fail("integral size " + strconv.Itoa(l.size) + " is larger than limit of " + strconv.Itoa(maxIntegerSize))
		}
	case 's', ' ':
	case '>', '<':
		l.big = l.option == '>'
	case '!':
		if l.align = l.number(maxAlignment); l.align&(l.align-1) != 0 || l.align == 0 {
			return false, c.Fail("alignment " + strconv.Itoa(l.align) + " is not a power of 2")
		}
	default:
		return false, c.ArgumentError(1, "invalid format option '"+string(rune(l.option))+"'")
	}
	return true, nil
}

// number parses an optional decimal number.
func (l *layout) number(absent int) int {
	rest := strings.TrimLeft(l.format, "0123456789")
	if len(rest) == len(l.format) {
		return absent
	}
	n, err := strconv.Atoi(l.format[:len(l.format)-len(rest)])
	if err != nil {
		n = math.MaxInt32
	}
	l.format = rest
	return n
}

// padding returns the number of bytes needed to align the current option.
func (l *layout) padding(offset int) int {
	size := min(l.size, l.align)
	if size == 0 || l.option == 'c' {
		return 0
	}
	return (size - offset&(size-1)) & (size - 1)
}

// packStruct implements struct.pack.
//
// float: the format asks for the bytes of a double
func packStruct(c *lua.Call) error {
	l := layout{format: c.Text(1), align: 1}
	var out []byte
	argument := 2
	for !c.Bad() {
		ok, err := l.next(c)
		if !ok || err != nil {
			return finish(c, out, err)
		}
		out = append(out, make([]byte, l.padding(len(out)))...)
		switch l.option {
		case 'x':
			out = append(out, 0)
		case 'c', 's':
			text := c.Text(argument)
			argument++
			if l.size == 0 {
				l.size = len(text)
			}
			if len(text) < l.size {
				return c.ArgumentError(argument, "string too short")
			}
			if err := c.Machine.Reserve(len(out) + l.size); err != nil {
				return err
			}
			c.Machine.Charge(l.size / bytesPerWork)
			out = append(out, text[:l.size]...)
			if l.option == 's' {
				out = append(out, 0)
			}
		case 'f', 'd', 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I':
			n := c.Number(argument)
			argument++
			bits := lua.TruncateUnsigned(n)
			switch l.option {
			case 'f':
				bits = uint64(math.Float32bits(float32(n)))
			case 'd':
				bits = math.Float64bits(n)
			}
			out = l.appendInteger(out, bits)
		}
	}
	return nil
}

func finish(c *lua.Call, out []byte, err error) error {
	if err != nil {
		return err
	}
	return c.Return(c.Machine.Built(out))
}

func (l *layout) appendInteger(out []byte, value uint64) []byte {
	var bytes [maxIntegerSize]byte
	binary.LittleEndian.PutUint64(bytes[:], value)
	for i := range l.size {
		if l.big {
			out = append(out, bytes[l.size-1-i])
		} else {
			out = append(out, bytes[i])
		}
	}
	return out
}

// unpackStruct implements struct.unpack. It returns the values, followed by the next position.
func unpackStruct(c *lua.Call) error {
	l, data, at := layout{format: c.Text(1), align: 1}, c.Text(2), c.IntOr(3, 1)-1
	if at < 0 && !c.Bad() {
		return c.ArgumentError(3, "offset must be 1 or greater")
	}
	var values []lua.Value
	memory := budget{machine: c.Machine}
	for !c.Bad() {
		ok, err := l.next(c)
		if err != nil {
			return err
		}
		if !ok {
			c.Push(values...)
			return c.Return(lua.Int(at + 1))
		}
		at += l.padding(at)
		if l.option == 'c' && l.size == 0 {
			size, isNumber := last(values).AsNumber() //float: a size that was read before
			if !isNumber {
				return c.Fail("format 'c0' needs a previous size")
			}
			l.size, values = int(lua.Truncate(size)), values[:len(values)-1] //float: a size that was read before
		}
		if l.size < 0 || l.size > len(data) || at > len(data)-l.size {
			return c.ArgumentError(2, "data string too short")
		}
		if l.option == 's' {
			if l.size = strings.IndexByte(data[at:], 0) + 1; l.size == 0 {
				c.Machine.Charge((len(data) - at) / bytesPerWork)
				return c.Fail("unfinished string in data")
			}
		}
		if err := memory.add(stringBytes + l.size); err != nil {
			return err
		}
		if v := l.value(c, data[at:at+l.size]); !v.IsNil() {
			values = append(values, v)
		}
		at += l.size
	}
	return nil
}

func last(values []lua.Value) lua.Value {
	if len(values) == 0 {
		return lua.Nil
	}
	return values[len(values)-1]
}

// value decodes the bytes of the current option. It returns nil for an option without a value.
//
// float: the format asks for the bytes of a double
func (l *layout) value(c *lua.Call, data string) lua.Value {
	switch l.option {
	case 'c':
		return c.Machine.NewSubstring(data)
	case 's':
		return c.Machine.NewSubstring(data[:len(data)-1])
	case 'f':
		return lua.Number(float64(math.Float32frombits(uint32(l.integer(data)))))
	case 'd':
		return lua.Number(math.Float64frombits(l.integer(data)))
	case 'B', 'H', 'L', 'T', 'I':
		return lua.Number(float64(l.integer(data)))
	case 'b', 'h', 'l', 'i':
		unused := max(0, 64-8*l.size)
		return lua.Number(float64(int64(l.integer(data)<<unused) >> unused))
	}
	return lua.Nil
}

func (l *layout) integer(data string) (value uint64) {
	for i := range len(data) {
		if l.big {
			value = value<<8 | uint64(data[i])
		} else {
			value = value<<8 | uint64(data[len(data)-1-i])
		}
	}
	return value
}

func sizeOfStruct(c *lua.Call) error {
	l, size := layout{format: c.Text(1), align: 1}, 0
	for !c.Bad() {
		ok, err := l.next(c)
		if err != nil {
			return err
		}
		if !ok {
			return c.Return(lua.Int(size))
		}
		switch {
		case l.option == 's':
			return c.ArgumentError(1, "option 's' has no fixed size")
		case l.option == 'c' && l.size == 0:
			return c.ArgumentError(1, "option 'c0' has no fixed size")
		}
		size += l.padding(size) + l.size
	}
	return nil
}
