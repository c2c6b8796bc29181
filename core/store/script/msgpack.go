package script

import (
	"encoding/binary"
	"math"
	"strconv"

	"github.com/ember-cluster/ember/core/store/lua"
)

// messagePackLibrary returns the cmsgpack library. See
// https://github.com/msgpack/msgpack/blob/master/spec.md.
func messagePackLibrary(m *lua.Machine) lua.Value {
	t := m.NewTable(0, 8)
	m.Library(t, []lua.Entry{
		{Name: "pack", Run: packMessages},
		{Name: "unpack", Run: func(c *lua.Call) error { return unpackMessages(c, 0, 0) }},
		{Name: "unpack_one", Run: func(c *lua.Call) error { return unpackMessages(c, 1, c.IntOr(2, 0)) }},
		{Name: "unpack_limit", Run: func(c *lua.Call) error { return unpackMessages(c, c.Int(2), c.IntOr(3, 0)) }},
	})
	t.SetField("_NAME", m.NewString("cmsgpack"))
	t.SetField("_VERSION", m.NewString("lua-cmsgpack 0.4.0"))
	t.SetField("_DESCRIPTION", m.NewString("MessagePack C implementation for Lua"))
	return t.Value()
}

// maxMessageDepth limits table nesting. Deeper tables are packed as nil.
const maxMessageDepth = 16

func packMessages(c *lua.Call) error {
	if len(c.Args) == 0 {
		return c.ArgumentError(0, "MessagePack pack needs input.")
	}
	out := c.Machine.Buffer()
	w := messageWriter{memory: budget{machine: c.Machine}}
	for _, v := range c.Args {
		out = w.append(out, v, 0)
	}
	c.Machine.Charge(len(out) / 8)
	return finish(c, out, w.err)
}

// messageWriter encodes MessagePack. Once err is set, it appends nothing more.
type messageWriter struct {
	memory budget
	err    error
}

// append appends the shortest lossless encoding of v.
//
// float: Lua numbers are doubles
func (w *messageWriter) append(out []byte, v lua.Value, depth int) []byte {
	if w.err == nil {
		w.err = w.memory.reach(2 * len(out))
	}
	if w.err != nil {
		return out
	}
	if text, ok := v.AsText(); ok {
		return append(appendMessageString(out, len(text)), text...)
	}
	if n, ok := v.AsNumber(); ok {
		switch whole := lua.Truncate(n); {
		case float64(whole) == n && n < 1<<63:
			return appendMessageInteger(out, whole)
		case float64(float32(n)) == n:
			return binary.BigEndian.AppendUint32(append(out, 0xca), math.Float32bits(float32(n)))
		}
		return binary.BigEndian.AppendUint64(append(out, 0xcb), math.Float64bits(n))
	}
	if b, ok := v.AsBoolean(); ok {
		if b {
			return append(out, 0xc3)
		}
		return append(out, 0xc2)
	}
	if t := v.AsTable(); t != nil && depth < maxMessageDepth {
		return w.appendTable(out, t, depth+1)
	}
	return append(out, 0xc0)
}

func appendMessageInteger(out []byte, n int64) []byte {
	switch {
	case n >= -32 && n <= math.MaxInt8:
		return append(out, byte(n))
	case n >= 0 && n <= math.MaxUint8:
		return append(out, 0xcc, byte(n))
	case n >= 0 && n <= math.MaxUint16:
		return binary.BigEndian.AppendUint16(append(out, 0xcd), uint16(n))
	case n >= 0 && n <= math.MaxUint32:
		return binary.BigEndian.AppendUint32(append(out, 0xce), uint32(n))
	case n >= 0:
		return binary.BigEndian.AppendUint64(append(out, 0xcf), uint64(n))
	case n >= math.MinInt8:
		return append(out, 0xd0, byte(n))
	case n >= math.MinInt16:
		return binary.BigEndian.AppendUint16(append(out, 0xd1), uint16(n))
	case n >= math.MinInt32:
		return binary.BigEndian.AppendUint32(append(out, 0xd2), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(out, 0xd3), uint64(n))
}

func appendMessageString(out []byte, size int) []byte {
	switch {
	case size < 32:
		return append(out, 0xa0|byte(size))
	case size <= math.MaxUint8:
		return append(out, 0xd9, byte(size))
	}
	return appendMessageSize(out, size, 0xda)
}

// appendMessageSize appends code and a 16-bit size, or code+1 and a 32-bit size.
func appendMessageSize(out []byte, size int, code byte) []byte {
	if size <= math.MaxUint16 {
		return binary.BigEndian.AppendUint16(append(out, code), uint16(size))
	}
	return binary.BigEndian.AppendUint32(append(out, code+1), uint32(size))
}

// appendTable packs a table as an array if its keys are 1 to n, and otherwise as a map.
//
// float: Lua keys can be doubles
func (w *messageWriter) appendTable(out []byte, t *lua.Table, depth int) []byte {
	count, array, most := 0, true, 0.0
	for key := range t.All() {
		n, ok := key.AsNumber()
		array = array && ok && n > 0 && n == math.Floor(n)
		most = max(most, n)
		count++
	}
	if array && most == float64(count) {
		if count < 16 {
			out = append(out, 0x90|byte(count))
		} else {
			out = appendMessageSize(out, count, 0xdc)
		}
		for i := 1; i <= count; i++ {
			out = w.append(out, t.Element(i), depth)
		}
		return out
	}
	if count < 16 {
		out = append(out, 0x80|byte(count))
	} else {
		out = appendMessageSize(out, count, 0xde)
	}
	for key, value := range t.All() {
		out = w.append(w.append(out, key, depth), value, depth)
	}
	return out
}

// messageReader decodes MessagePack.
type messageReader struct {
	machine *lua.Machine
	data    string
	memory  budget
	err     string
}

// unpackMessages decodes values starting at offset. If limit and offset are 0, it returns all
// values. Otherwise it returns the next offset (-1 at the end), followed by up to limit values.
func unpackMessages(c *lua.Call, limit, offset int) error {
	data := c.Text(1)
	all := limit == 0 && offset == 0
	switch {
	case c.Bad():
		return nil
	case offset < 0 || limit < 0:
		return c.Fail("Invalid request to unpack with offset of " + strconv.Itoa(offset) + " and limit of " + strconv.Itoa(limit) + ".")
	case offset > len(data):
		return c.Fail("Start offset " + strconv.Itoa(offset) + " greater than input length " + strconv.Itoa(len(data)) + ".")
	}
	r := &messageReader{machine: c.Machine, data: data[offset:], memory: budget{machine: c.Machine}}
	var values []lua.Value
	for len(r.data) > 0 && (all || len(values) < limit) {
		if values = append(values, r.value(0)); r.err != "" {
			return c.Fail(r.err)
		}
	}
	if !all {
		end := len(data) - len(r.data)
		if len(r.data) == 0 {
			end = -1
		}
		c.Push(lua.Int(end))
	}
	return c.Return(values...)
}

const (
	errMessageShort  = "Missing bytes in input."
	errMessageFormat = "Bad data format in input."
)

// take consumes size bytes. If there are too few, it sets r.err.
func (r *messageReader) take(size int) string {
	if size < 0 || size > len(r.data) {
		r.err = errMessageShort
		r.data = ""
		return "\x00"
	}
	taken := r.data[:size]
	r.data = r.data[size:]
	return taken
}

// size reads a size of 1, 2 or 4 bytes.
func (r *messageReader) size(bytes int) int { return int(r.unsigned(bytes)) }

func (r *messageReader) unsigned(bytes int) (n uint64) {
	for _, b := range []byte(r.take(bytes)) {
		n = n<<8 | uint64(b)
	}
	return n
}

func (r *messageReader) text(size int) lua.Value {
	text := r.take(size)
	r.memory.used += stringBytes + len(text)
	return r.machine.NewSubstring(text)
}

// value reads a value.
//
// float: Lua numbers are doubles
func (r *messageReader) value(depth int) lua.Value {
	r.machine.Charge(2)
	if err := r.memory.add(valueBytes); err != nil {
		r.err = err.Error()
	}
	code := r.take(1)[0]
	switch {
	case r.err != "":
		return lua.Nil
	case code <= 0x7f || code >= 0xe0:
		return lua.Int(int(int8(code)))
	case code <= 0x8f:
		return r.pairs(int(code&15), depth)
	case code <= 0x9f:
		return r.array(int(code&15), depth)
	case code <= 0xbf:
		return r.text(int(code & 31))
	}
	switch code {
	case 0xc0:
		return lua.Nil
	case 0xc2, 0xc3:
		return lua.Boolean(code == 0xc3)
	case 0xca:
		return lua.Number(float64(math.Float32frombits(uint32(r.unsigned(4)))))
	case 0xcb:
		return lua.Number(math.Float64frombits(r.unsigned(8)))
	case 0xcc, 0xcd, 0xce, 0xcf:
		return lua.Number(float64(r.unsigned(1 << (code - 0xcc))))
	case 0xd0, 0xd1, 0xd2, 0xd3:
		bytes := 1 << (code - 0xd0)
		unused := 64 - 8*bytes
		return lua.Number(float64(int64(r.unsigned(bytes)<<unused) >> unused))
	case 0xd9, 0xda, 0xdb:
		return r.text(r.size(1 << (code - 0xd9)))
	case 0xdc, 0xdd:
		return r.array(r.size(2<<(code-0xdc)), depth)
	case 0xde, 0xdf:
		return r.pairs(r.size(2<<(code-0xde)), depth)
	}
	r.err = errMessageFormat
	return lua.Nil
}

// maxReadDepth limits the nesting of decoded values.
const maxReadDepth = 5000

func (r *messageReader) array(count, depth int) lua.Value {
	r.memory.used += tableBytes
	t := r.machine.NewTable(0, 0)
	for i := 1; i <= count && r.err == "" && r.descend(depth); i++ {
		t.SetElement(i, r.value(depth+1))
	}
	return t.Value()
}

// float: a key can be NaN
func (r *messageReader) pairs(count, depth int) lua.Value {
	r.memory.used += tableBytes
	t := r.machine.NewTable(0, 0)
	for i := 0; i < count && r.err == "" && r.descend(depth); i++ {
		key := r.value(depth + 1)
		value := r.value(depth + 1)
		if key.IsNil() && r.err == "" {
			r.err = "table index is nil"
		}
		if n, ok := key.AsNumber(); ok && math.IsNaN(n) && r.err == "" {
			r.err = "table index is NaN"
		}
		if r.err == "" {
			t.Set(key, value)
		}
	}
	return t.Value()
}

func (r *messageReader) descend(depth int) bool {
	if depth > maxReadDepth {
		r.err = errMessageFormat
		return false
	}
	return true
}
