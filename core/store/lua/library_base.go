package lua

import (
	"strconv"
	"strings"
)

// openBase defines the basic library, whose functions are globals.
func (m *Machine) openBase() {
	m.Globals.SetField("_G", Value{ref: m.Globals})
	m.Globals.SetField("_VERSION", m.NewString("Lua 5.1"))
	next := m.Builtin(baseNext)
	step := m.Builtin(stepList)
	m.nextPair, m.nextElement = next.AsFunction(), step.AsFunction()
	m.Library(m.Globals, []Entry{
		{"assert", baseAssert}, {"collectgarbage", collectGarbage}, {"error", baseError}, {"gcinfo", gcInfo}, {"getmetatable", getMetatable},
		{"load", load}, {"loadstring", loadString}, {"pcall", protectedCall}, {"rawequal", rawEqual}, {"rawget", rawGet}, {"rawset", rawSet},
		{"select", baseSelect}, {"setmetatable", setMetatable}, {"tonumber", baseToNumber}, {"tostring", baseToString}, {"type", baseType},
		{"unpack", unpack}, {"xpcall", protectedCallWith},
		{"pairs", func(c *Call) error { return c.Return(next, Value{ref: c.Table(1)}) }},
		{"ipairs", func(c *Call) error { return c.Return(step, Value{ref: c.Table(1)}, Int(0)) }},
	})
	m.Globals.SetField("next", next)
}

func baseAssert(c *Call) error {
	if v := c.Any(1); !v.Truth() && !c.Bad() {
		if len(c.Args) == 1 {
			return c.Fail("assertion failed!")
		}
		return c.Fail(c.Text(2))
	}
	return c.Return(c.Args...)
}

var collectOptions = []string{"collect", "stop", "restart", "count", "step", "setpause", "setstepmul"}

// collectGarbage only reports memory use, because Go's collector frees the memory.
func collectGarbage(c *Call) error {
	option := "collect"
	if c.Arg(1).ref != nil {
		option = c.Text(1)
	}
	for _, known := range collectOptions {
		if known == option {
			switch option {
			case "count":
				return gcInfo(c)
			case "step":
				return c.Return(False)
			}
			return c.Return(Int(0))
		}
	}
	if !c.Bad() {
		c.argumentFailed(1, "invalid option '"+option+"'")
	}
	return nil
}

func gcInfo(c *Call) error { return c.Return(Int(c.Machine.allocated >> 10)) }

func baseError(c *Call) error {
	level := c.IntOr(2, 1)
	if c.Bad() {
		return nil
	}
	v := c.Arg(1)
	if text, ok := toText(&v); ok && level > 0 {
		v = c.Machine.NewString(c.Machine.Where(level) + text)
	}
	return &Failure{Value: v}
}

func getMetatable(c *Call) error {
	v := c.Any(1)
	meta := c.Machine.metatable(&v)
	if meta == nil {
		return c.Return(Nil)
	}
	if protected := meta.Field("__metatable"); protected.ref != nil {
		return c.Return(protected)
	}
	return c.Return(Value{ref: meta})
}

func setMetatable(c *Call) error {
	t := c.Table(1)
	meta := c.Arg(2).AsTable()
	if meta == nil && (c.Arg(2).ref != nil || len(c.Args) < 2) {
		c.argumentFailed(2, "nil or table expected")
	}
	switch {
	case c.Bad():
		return nil
	case t.meta != nil && t.meta.Field("__metatable").ref != nil:
		return c.Fail("cannot change a protected metatable")
	case t.readOnly:
		return Plain("Attempt to modify a readonly table")
	}
	t.meta = meta
	return c.Return(c.Args[0])
}

func protectedCall(c *Call) error {
	function := c.Any(1)
	if c.Bad() {
		return nil
	}
	return c.Try(succeeded, func(c *Call, f *Failure) error { return c.Return(False, f.Value) }, function, c.Args[1:]...)
}

func succeeded(c *Call) error {
	c.results = append(c.results, True)
	return c.Return(c.Args...)
}

func protectedCallWith(c *Call) error {
	handler := c.Any(2)
	return c.Try(succeeded, func(c *Call, f *Failure) error {
		return c.Then(func(c *Call) error {
			c.results = append(c.results, False)
			return c.Return(c.Args...)
		}, handler, f.Value)
	}, c.Arg(1))
}

func rawEqual(c *Call) error {
	a, b := c.Any(1), c.Any(2)
	c.Machine.work -= comparisonWork(&a, &b)
	return c.Return(Boolean(equal(&a, &b)))
}

func rawGet(c *Call) error {
	t, key := c.Table(1), c.Any(2)
	if c.Bad() {
		return nil
	}
	return c.Return(t.Get(key))
}

func rawSet(c *Call) error {
	t, key, value := c.Table(1), c.Any(2), c.Any(3)
	if c.Bad() {
		return nil
	}
	if text := t.put(t.find(&key), &key, &value); text != "" {
		return Plain(text)
	}
	return c.Return(c.Args[0])
}

func baseSelect(c *Call) error {
	if text, ok := c.Arg(1).AsText(); ok && text == "#" {
		return c.Return(Int(len(c.Args) - 1))
	}
	number := c.Int(1)
	if number < 0 {
		number += len(c.Args)
	}
	if number < 1 {
		c.argumentFailed(1, "index out of range")
	}
	return c.Return(c.Args[min(max(number, 0), len(c.Args)):]...)
}

// baseToNumber implements tonumber. For bases other than 10 it behaves like C's strtoul, which
// wraps a negative number around to a large one.
//
// float: Lua numbers are doubles
func baseToNumber(c *Call) error {
	base := c.IntOr(2, 10)
	if base == 10 {
		v := c.Any(1)
		if n, ok := c.Machine.toNumber(&v); ok {
			return c.Return(Number(n))
		}
		return c.Return(Nil)
	}
	text := c.Text(1)
	c.Machine.work -= len(text) / 4
	text = strings.Trim(text, blanks)
	if base < 2 || base > 36 {
		c.argumentFailed(2, "base out of range")
		return nil
	}
	digits := strings.TrimPrefix(strings.TrimPrefix(text, "-"), "+")
	if base == 16 {
		digits = strings.TrimPrefix(strings.ToLower(digits), "0x")
	}
	number, err := strconv.ParseUint(digits, base, 64)
	if failure, ok := err.(*strconv.NumError); ok && failure.Err != strconv.ErrRange {
		return c.Return(Nil)
	}
	if strings.HasPrefix(text, "-") && err == nil {
		number = -number
	}
	return c.Return(Number(float64(number)))
}

func baseToString(c *Call) error {
	v := c.Any(1)
	if handler := c.Machine.metamethod(&v, "__tostring"); handler.ref != nil {
		return c.Then(func(c *Call) error { return c.Return(c.Arg(1)) }, handler, v)
	}
	return c.Return(c.Machine.Show(v))
}

// Show converts a value to a string without calling __tostring. For tables, functions and
// coroutines it prints a deterministic ID in place of an address.
func (m *Machine) Show(v Value) Value {
	id := uint32(0)
	switch x := v.ref.(type) {
	case nil:
		return m.NewString("nil")
	case truth:
		return m.NewString(strconv.FormatBool(v.Truth()))
	case *String:
		return v
	case numeric:
		return m.Built(appendText(m.Buffer(), &v))
	case userdata:
		return m.NewString("userdata: " + string(x))
	case *Table:
		id = x.id
	case *Function:
		id = x.id
	case *Coroutine:
		id = x.id
	}
	const width = 14 // the width of a printed address
	digits := strconv.FormatUint(uint64(id), 16)
	return m.NewString(v.Type() + ": 0x" + strings.Repeat("0", width-2-len(digits)) + digits)
}

func baseType(c *Call) error { return c.Return(c.Machine.NewSubstring(c.Any(1).Type())) }

// maxUnpacked is the number of values that a builtin may return in Lua 5.1.
const maxUnpacked = 8000

func unpack(c *Call) error {
	t, first := c.Table(1), c.IntOr(2, 1)
	if c.Bad() {
		return nil
	}
	last := c.IntOr(3, t.Len())
	if last < first {
		return nil
	}
	if count := last - first + 1; count <= 0 || count+len(c.Args) > maxUnpacked {
		return c.Fail("too many results to unpack")
	}
	for i := first; i <= last; i++ {
		c.results = append(c.results, t.Element(i))
	}
	return nil
}

func baseNext(c *Call) error {
	t := c.Table(1)
	if c.Bad() {
		return nil
	}
	key, value, ok := t.Next(c.Arg(2))
	switch {
	case !ok:
		return Plain("invalid key to 'next'")
	case key.ref == nil:
		return c.Return(Nil)
	}
	return c.Return(key, value)
}

func stepList(c *Call) error {
	t, index := c.Table(1), c.Int(2)+1
	if c.Bad() {
		return nil
	}
	if v := t.element(index); v != nil && v.ref != nil {
		return c.Return(Int(index), *v)
	}
	return nil
}

func loadString(c *Call) error {
	source := c.Text(1)
	name := source
	if c.Arg(2).ref != nil {
		name = c.Text(2)
	}
	if c.Bad() {
		return nil
	}
	return c.load(source, name)
}

// compiledPerByte is about the memory of compiled code for each byte of its source.
const compiledPerByte = 16

func (c *Call) load(source, name string) error {
	loaded := &loadedChunk{bytes: compiledPerByte*len(source) + len(name)}
	if err := c.Machine.Reserve(loaded.bytes); err != nil {
		return err
	}
	c.Machine.work -= len(source)
	chunk, err := c.Machine.Compile(ChunkName(name), source)
	if err != nil {
		return c.Return(Nil, c.Machine.NewString(err.Error()))
	}
	chunk.main.copyStrings()
	chunk.main.chargeTo(loaded)
	c.Machine.charge(loaded.bytes)
	return c.Return(c.Machine.Load(chunk))
}

// load calls a function for pieces of source until it returns no more.
func load(c *Call) error {
	function, name := c.Function(1), "=(load)"
	if c.Arg(2).ref != nil {
		name = c.Text(2)
	}
	if c.Bad() {
		return nil
	}
	var source strings.Builder
	var more Builtin
	more = func(c *Call) error {
		piece, ok := c.Arg(1).AsText()
		switch {
		case !ok && c.Arg(1).ref != nil:
			return c.Return(Nil, c.Machine.NewString("reader function must return a string"))
		case piece == "":
			return c.load(source.String(), name)
		}
		if err := c.Machine.Reserve(source.Len() + len(piece)); err != nil {
			return err
		}
		source.WriteString(piece)
		c.Machine.charge(len(piece))
		return c.thenKeeping(source.Len(), more, function)
	}
	return c.Then(more, function)
}

// longestName is the number of source bytes that a chunk's name shows.
const longestName = 43

// ChunkName returns a chunk's name for error messages: the text after a leading '=' or '@', or else
// the start of the source.
func ChunkName(name string) string {
	if name != "" && (name[0] == '=' || name[0] == '@') {
		return name[1:]
	}
	line := name
	if end := strings.IndexAny(name, "\r\n"); end >= 0 {
		line = name[:end]
	}
	line = line[:min(len(line), longestName)]
	if line != name {
		line += "..."
	}
	return `[string "` + line + `"]`
}
