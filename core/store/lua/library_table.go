package lua

import (
	"cmp"
	_ "embed"
	"math"
	"slices"
	"strconv"
	"strings"
)

//go:embed sort.lua
var sortSource string

func (m *Machine) openTables() {
	library := m.NewTable(0, 16)
	m.Library(library, []Entry{
		{"concat", tableConcat}, {"foreach", tableForeach}, {"foreachi", tableForeachi}, {"getn", tableGetn}, {"insert", tableInsert}, {"maxn", tableMaxn},
		{"remove", tableRemove},
		{"setn", func(c *Call) error { return c.Fail("'setn' is obsolete") }},
	})
	quicksort := &Function{id: m.nextID()} // compiled on first use, because few scripts need it
	invalid := m.Builtin(func(c *Call) error { return Plain(errOrder) })
	library.SetField("sort", m.Builtin(func(c *Call) error { return tableSort(c, quicksort, invalid) }))
	m.Globals.SetField("table", Value{ref: library})
}

func tableGetn(c *Call) error {
	if t := c.Table(1); t != nil {
		return c.Return(Int(t.Len()))
	}
	return nil
}

func tableConcat(c *Call) error {
	t, separator := c.Table(1), ""
	if c.Arg(2).ref != nil {
		separator = c.Text(2)
	}
	first := c.IntOr(3, 1)
	if c.Bad() {
		return nil
	}
	last := c.IntOr(4, t.Len())
	text := c.Machine.Buffer()
	for i := first; i <= last; i++ {
		v := t.Element(i)
		length, ok := textLength(&v)
		if !ok {
			return c.Fail("invalid value (" + v.Type() + ") at index " + strconv.Itoa(i) + " in table for 'concat'")
		}
		if size := len(text) + length + len(separator); size > cap(text) {
			if err := c.Machine.Reserve(2 * size); err != nil {
				return err
			}
		}
		c.Machine.work -= 1 + (length+len(separator))/bytesPerWork
		text = appendText(text, &v)
		if i < last {
			text = append(text, separator...)
		}
	}
	return c.Return(c.Machine.Built(text))
}

func tableForeach(c *Call) error {
	t, function := c.Table(1), c.Function(2)
	key := Nil
	var next Builtin
	next = func(c *Call) error {
		if answer := c.Arg(1); answer.ref != nil {
			return c.Return(answer)
		}
		var value Value
		if key, value, _ = t.Next(key); key.ref == nil {
			return nil
		}
		return c.Then(next, function, key, value)
	}
	if c.Bad() {
		return nil
	}
	c.Args = nil
	return next(c)
}

func tableForeachi(c *Call) error {
	t, function := c.Table(1), c.Function(2)
	if c.Bad() {
		return nil
	}
	index, length := 0, t.Len()
	var next Builtin
	next = func(c *Call) error {
		if answer := c.Arg(1); answer.ref != nil {
			return c.Return(answer)
		}
		if index++; index > length {
			return nil
		}
		return c.Then(next, function, Int(index), t.Element(index))
	}
	c.Args = nil
	return next(c)
}

// store sets an element on behalf of Lua code, so it respects readOnly.
func (t *Table) store(index int, value Value) error {
	key := Int(index)
	if text := t.put(t.element(index), &key, &value); text != "" {
		return Plain(text)
	}
	return nil
}

func tableInsert(c *Call) error {
	t := c.Table(1)
	if c.Bad() {
		return nil
	}
	end := t.Len() + 1
	switch len(c.Args) {
	case 2:
		return t.store(end, c.Args[1])
	case 3:
	default:
		return c.Fail("wrong number of arguments to 'insert'")
	}
	at := c.Int(2)
	if c.Bad() {
		return nil
	}
	end = max(end, at)
	for i := end; i > at; i-- {
		if err := t.store(i, t.Element(i-1)); err != nil {
			return err
		}
	}
	c.Machine.work -= max(0, end-at)
	return t.store(at, c.Args[2])
}

func tableRemove(c *Call) error {
	t := c.Table(1)
	if c.Bad() {
		return nil
	}
	length := t.Len()
	at := c.IntOr(2, length)
	if at < 1 || at > length || c.Bad() {
		return nil
	}
	removed := t.Element(at)
	for i := at; i < length; i++ {
		if err := t.store(i, t.Element(i+1)); err != nil {
			return err
		}
	}
	c.Machine.work -= length - at
	if err := t.store(length, Nil); err != nil {
		return err
	}
	return c.Return(removed)
}

// tableMaxn returns the largest numeric key.
//
// float: Lua keys can be doubles
func tableMaxn(c *Call) error {
	t, most := c.Table(1), 0.0
	if c.Bad() {
		return nil
	}
	for key := range t.All() {
		if key.IsNumber() {
			most = math.Max(most, key.num)
		}
	}
	return c.Return(Number(most))
}

const errOrder = "invalid order function for sorting"

// tableSort sorts all-number and all-string tables in Go. It sorts anything else with quicksort, a
// Lua function, which can be suspended and can call a comparator.
func tableSort(c *Call, quicksort *Function, invalid Value) error {
	t := c.Table(1)
	order := c.Arg(2)
	if order.ref != nil {
		order = c.Function(2)
	}
	if c.Bad() {
		return nil
	}
	length := t.Len()
	c.Machine.work -= length
	if order.ref == nil && !t.readOnly && length <= len(t.list) && uniform(t.list[:length]) {
		c.Machine.sortUniform(t.list[:length])
		return nil
	}
	if quicksort.proto == nil {
		chunk, err := c.Machine.Compile("", sortSource)
		if err != nil {
			panic("lua: " + err.Error())
		}
		quicksort.proto = chunk.main
	}
	done := func(*Call) error { return nil }
	return c.Try(done, func(c *Call, f *Failure) error {
		if text, _ := f.Value.AsText(); text == errOrder {
			return c.Fail(text)
		}
		return f
	}, Value{ref: quicksort}, c.Args[0], Int(length), order, invalid)
}

// sortUniform sorts values for which uniform is true.
//
// float: Lua numbers are doubles
func (m *Machine) sortUniform(values []Value) {
	if len(values) > 0 && values[0].IsText() {
		slices.SortFunc(values, func(a, b Value) int {
			x, y := a.ref.(*String).text, b.ref.(*String).text
			m.work -= 2 + min(len(x), len(y))/bytesPerWork
			return strings.Compare(x, y)
		})
		return
	}
	slices.SortFunc(values, func(a, b Value) int {
		m.work -= 2
		return cmp.Compare(a.num, b.num)
	})
}

// uniform reports whether the values are all numbers (but not NaN) or all strings, and so are
// totally ordered.
//
// float: Lua numbers are doubles
func uniform(values []Value) bool {
	for i := range values {
		if _, ok := before(&values[0], &values[i], false); !ok || math.IsNaN(values[i].num) {
			return false
		}
	}
	return true
}
