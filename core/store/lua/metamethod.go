package lua

import (
	"math"
	"slices"
	"strings"
)

// maxChain limits the length of a chain of __index or __newindex tables.
const maxChain = 100

// metatable returns the metatable of a value, or nil.
func (m *Machine) metatable(v *Value) *Table {
	switch x := v.ref.(type) {
	case *Table:
		return x.meta
	case *String:
		return m.strings
	}
	return nil
}

// metamethod returns v's handler for an event, or nil.
func (m *Machine) metamethod(v *Value, event string) Value {
	if meta := m.metatable(v); meta != nil {
		return meta.Field(event)
	}
	return Nil
}

var indexEvent = shortNameOf("__index")

// index evaluates object[key]. It returns either the value, or an __index function that the caller
// must call with receiver and key.
func (m *Machine) index(object, key *Value, operand int) (value, handler, receiver Value, err error) {
	receiver = *object
	for range maxChain {
		if t, ok := receiver.ref.(*Table); ok {
			if found := t.find(key); found != nil && found.ref != nil {
				return *found, Nil, Nil, nil
			}
			if t.meta == nil {
				return Nil, Nil, Nil, nil
			}
		}
		handler := m.metamethod(&receiver, "__index")
		switch handler.ref.(type) {
		case nil:
			if receiver.AsTable() != nil {
				return Nil, Nil, Nil, nil
			}
			return Nil, Nil, Nil, m.typeError("index", &receiver, operand)
		case *Function:
			return Nil, handler, receiver, nil
		}
		receiver, operand = handler, -1
	}
	return Nil, Nil, Nil, m.failed("loop in gettable")
}

// get loads object[key] into a register, calling __index if necessary.
func (m *Machine) get(c *Coroutine, f *frame, object, key *Value, target int) error {
	value, handler, receiver, err := m.index(object, key, 0)
	if err != nil {
		return err
	}
	if handler.ref != nil {
		return m.callHandler(c, f, target, 1, handler, receiver, *key)
	}
	c.stack[f.base+target] = value
	return nil
}

// callHandler calls a metamethod for the top frame, and directs its results to the target register.
func (m *Machine) callHandler(c *Coroutine, f *frame, target, wanted int, handler Value, args ...Value) error {
	at := f.base + f.proto.registers
	results := f.base + target
	c.stack[at] = handler
	copy(c.stack[at+1:], args)
	return m.enter(c, at, len(args), results, wanted)
}

// set performs object[key] = value, calling __newindex if necessary.
func (m *Machine) set(c *Coroutine, f *frame, object, key, value *Value) error {
	receiver, operand := *object, 0
	for range maxChain {
		if t, ok := receiver.ref.(*Table); ok {
			found := t.find(key)
			if t.meta == nil || found != nil && found.ref != nil {
				return m.failIf(t.put(found, key, value))
			}
		}
		handler := m.metamethod(&receiver, "__newindex")
		switch handler.ref.(type) {
		case nil:
			if t := receiver.AsTable(); t != nil {
				return m.failIf(t.put(t.find(key), key, value))
			}
			return m.typeError("index", &receiver, operand)
		case *Function:
			return m.callHandler(c, f, 0, 0, handler, receiver, *key, *value)
		}
		receiver, operand = handler, -1
	}
	return m.failed("loop in settable")
}

// failIf returns an error with the given message, or nil if the message is empty.
func (m *Machine) failIf(text string) error {
	switch text {
	case "":
		return nil
	case notEnoughMemory: // it has no position, as in Lua
		return Plain(text)
	}
	return m.failed(text)
}

// put stores a value on behalf of Lua code. found is the key's slot, or nil if it has none. put
// returns an error message, or "" on success.
//
// float: Lua keys can be doubles
func (t *Table) put(found, key, value *Value) string {
	switch {
	case t.readOnly:
		return "Attempt to modify a readonly table"
	case found != nil:
		*found = *value
	case key.ref == nil:
		return "table index is nil"
	case math.IsNaN(key.num) && key.IsNumber():
		return "table index is NaN"
	case value.ref != nil:
		if !t.addNode(key, value) && !t.growAndSet(key, value) {
			return notEnoughMemory
		}
	}
	return ""
}

// arithmeticEvents maps operators to their metamethods.
var arithmeticEvents = map[opcode]string{
	opAdd: "__add", opSubtract: "__sub", opMultiply: "__mul", opDivide: "__div", opModulo: "__mod", opPower: "__pow", opNegate: "__unm",
}

// operateSlowly performs arithmetic on numeric strings and on values with metamethods.
//
// float: Lua numbers are doubles
func (m *Machine) operateSlowly(c *Coroutine, f *frame, i *instruction, x, y *Value) error {
	a, isNumber := m.toNumber(x)
	b, areNumbers := m.toNumber(y)
	if isNumber && areNumbers {
		c.stack[f.base+int(i.a)] = Number(calculate(i.op, a, b))
		return nil
	}
	event := arithmeticEvents[i.op]
	handler := m.metamethod(x, event)
	if handler.ref == nil {
		handler = m.metamethod(y, event)
	}
	if handler.ref != nil {
		return m.callHandler(c, f, int(i.a), 1, handler, *x, *y)
	}
	if !isNumber {
		return m.typeError("perform arithmetic on", x, 0)
	}
	return m.typeError("perform arithmetic on", y, 1)
}

// concatenate joins registers from right to left. If a pair needs __concat, the instruction runs
// again afterwards with the result in place of the pair.
func (m *Machine) concatenate(c *Coroutine, f *frame, i *instruction) (stays bool, err error) {
	r := c.stack[f.base:]
	first, last := int(i.b), int(i.c)
	if f.rest > 0 {
		last, f.rest = int(f.rest), 0
	}
	for last > first {
		texts, size := 0, 0
		for at := last; at >= first; at-- {
			length, ok := textLength(&r[at])
			if !ok {
				break
			}
			texts++
			size += length
		}
		if texts < 2 {
			x, y := &r[last-1], &r[last]
			handler := m.metamethod(x, "__concat")
			if handler.ref == nil {
				handler = m.metamethod(y, "__concat")
			}
			if handler.ref == nil {
				if _, ok := textLength(x); ok {
					return false, m.typeError("concatenate", y, last-first)
				}
				return false, m.typeError("concatenate", x, last-1-first)
			}
			f.rest = int32(last - 1) // repeat the instruction from the handler's result
			f.pc--
			return false, m.callHandler(c, f, last-1, 1, handler, *x, *y)
		}
		if err := m.Reserve(size); err != nil {
			return false, err
		}
		last -= texts - 1
		parts := r[last : last+texts]
		if size > maxKeptBuffer {
			r[last] = m.NewString(joinLong(parts, size))
			continue
		}
		text := slices.Grow(m.Buffer(), size)
		for at := range parts {
			text = appendText(text, &parts[at])
		}
		r[last] = m.Built(text)
	}
	r[i.a] = r[first]
	return m.work > 0, nil
}

// joinLong concatenates strings and numbers. Copying the result out of a buffer would take twice the
// memory that has been reserved.
func joinLong(parts []Value, size int) string {
	var joined strings.Builder
	joined.Grow(size)
	for at := range parts {
		text, _ := toText(&parts[at])
		joined.WriteString(text)
	}
	return joined.String()
}

// textLength returns an upper bound on the length of a string or of a formatted number.
func textLength(v *Value) (int, bool) {
	switch x := v.ref.(type) {
	case *String:
		return len(x.text), true
	case numeric:
		return 24, true
	}
	return 0, false
}

func appendText(dst []byte, v *Value) []byte {
	if s, ok := v.ref.(*String); ok {
		return append(dst, s.text...)
	}
	return AppendNumber(dst, v.num, shownDigits) //float: formatting only
}

// compare is the slow path of the comparison instructions, for strings and metamethods. It jumps if
// the result is the one that the instruction tests for.
func (m *Machine) compare(c *Coroutine, f *frame, i *instruction, x, y *Value) error {
	event, wanted := "__eq", forTest
	if i.op != opEqual {
		m.work -= comparisonWork(x, y)
		less, ok := before(x, y, i.op == opLessEqual)
		if ok {
			f.branch(i, less)
			return nil
		}
		event = "__lt"
		if i.op == opLessEqual {
			event = "__le"
		}
	}
	handler := m.shared(x, y, event)
	if handler.ref == nil && event == "__le" {
		if handler = m.shared(x, y, "__lt"); handler.ref != nil { // a <= b is not (b < a)
			x, y, wanted = y, x, forOpposite
		}
	}
	switch {
	case handler.ref != nil:
	case event == "__eq":
		f.branch(i, false)
		return nil
	default:
		return m.failed(incomparable(x, y))
	}
	return m.callHandler(c, f, 0, wanted, handler, *x, *y)
}

// shared returns the comparison metamethod of x and y, or nil if they do not have the same one.
func (m *Machine) shared(x, y *Value, event string) Value {
	handler := m.metamethod(x, event)
	if other := m.metamethod(y, event); handler.ref == nil || !equal(&handler, &other) {
		return Nil
	}
	return handler
}

// branch takes the jump of a comparison if truth is the result that it tests for.
func (f *frame) branch(i *instruction, truth bool) { f.pc = int(i.next(truth).pc) }

// before reports whether x < y, or x <= y if orEqual is set. ok is false unless both are numbers or
// both are strings.
//
// float: Lua numbers are doubles
func before(x, y *Value, orEqual bool) (result, ok bool) {
	if x.IsNumber() && y.IsNumber() {
		return x.num < y.num || orEqual && x.num == y.num, true
	}
	a, isText := x.ref.(*String)
	b, areTexts := y.ref.(*String)
	if !isText || !areTexts {
		return false, false
	}
	return a.text < b.text || orEqual && a.text == b.text, true
}

// comparisonWork returns the cost of comparing two values, beyond that of the instruction.
func comparisonWork(x, y *Value) int {
	a, _ := x.AsText()
	b, _ := y.AsText()
	return min(len(a), len(b)) / bytesPerWork
}

func incomparable(x, y *Value) string {
	if x.Type() == y.Type() {
		return "attempt to compare two " + x.Type() + " values"
	}
	return "attempt to compare " + x.Type() + " with " + y.Type()
}
