package script

import (
	"math"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/store/lua"
)

// maxReplyDepth limits the nesting of a script's result to what Redis's Lua stack allows.
const maxReplyDepth = 2600

const (
	errStackLimit = "ERR reached lua stack limit"
	errMemory     = "ERR not enough memory"
	errLargeReply = errMemory + " for the reply of the script" + limitHint
	limitHint     = " (lua-memory-limit)"
)

// noMemory returns what the machine raises at its memory limit.
func noMemory() error { return lua.Plain("not enough memory") }

// toString returns what tostring gives for a value without a metatable.
func toString(v lua.Value) string {
	if text, ok := v.AsText(); ok {
		return text
	}
	if n, ok := v.AsNumber(); ok { //float: formatted for the client only
		return string(lua.AppendNumber(nil, n, 14))
	}
	if b, ok := v.AsBoolean(); ok {
		return strconv.FormatBool(b)
	}
	return v.Type()
}

// position formats the location of a failure for an error reply.
func position(digest string, failure *lua.Failure) string {
	if failure.Line == 0 {
		return ""
	}
	return " script: " + digest + ", on @" + failure.Chunk + ":" + strconv.Itoa(failure.Line) + "."
}

// write writes a Lua value as a reply. It reports false if the value is nested too deeply, or if
// the buffer has grown beyond e.replyEnd.
//
// float: formatted for the client only
func (e *Engine) write(w *resp.Writer, v lua.Value, depth int) bool {
	if depth > maxReplyDepth || w.Len() > e.replyEnd {
		return false
	}
	if text, ok := v.AsText(); ok {
		w.BulkString(text)
		return true
	}
	if n, ok := v.AsNumber(); ok {
		w.Int(lua.Truncate(n))
		return true
	}
	if b, ok := v.AsBoolean(); ok {
		switch {
		case e.protocol == 3:
			w.Bool(b)
		case b:
			w.Int(1)
		default:
			w.Null()
		}
		return true
	}
	if t := v.AsTable(); t != nil {
		return e.writeTable(w, t, depth)
	}
	w.Null()
	return true
}

// writeTable writes a table as the RESP type that its first special field selects (err, ok, double
// and so on), or else as an array that ends at the first nil.
//
// float: formatted for the client only
func (e *Engine) writeTable(w *resp.Writer, t *lua.Table, depth int) bool {
	if text, ok := t.Field("err").AsText(); ok {
		w.Error(strings.TrimPrefix(text, "-"))
		return true
	}
	if text, ok := t.Field("ok").AsText(); ok {
		w.Simple(text)
		return true
	}
	if n, ok := t.Field("double").AsNumber(); ok {
		w.Double(n)
		return true
	}
	if pairs := t.Field("map").AsTable(); pairs != nil {
		w.Map(pairs.Count())
		return e.writePairs(w, pairs, true, depth)
	}
	if members := t.Field("set").AsTable(); members != nil {
		w.Set(members.Count())
		return e.writePairs(w, members, false, depth)
	}
	if digits, ok := t.Field("big_number").AsText(); ok {
		w.BigNumber(strings.Map(oneLine, digits))
		return true
	}
	if verbatim := t.Field("verbatim_string").AsTable(); verbatim != nil {
		text, ok := verbatim.Field("string").AsText()
		format, hasFormat := verbatim.Field("format").AsText()
		if ok && hasFormat {
			w.Verbatim((format + "   ")[:3], text)
			return true
		}
	}
	length := 0
	for !t.Element(length + 1).IsNil() {
		length++
	}
	w.Array(length)
	for i := 1; i <= length; i++ {
		if !e.write(w, t.Element(i), depth+1) {
			return false
		}
	}
	return true
}

func oneLine(r rune) rune {
	if r == '\r' || r == '\n' {
		return ' '
	}
	return r
}

func (e *Engine) writePairs(w *resp.Writer, t *lua.Table, values bool, depth int) bool {
	for key, value := range t.All() {
		if !e.write(w, key, depth+1) || values && !e.write(w, value, depth+1) {
			return false
		}
	}
	return true
}

// value converts the reply at the start of data to a Lua value, and returns the remaining bytes.
//
// float: Lua numbers are doubles
func (e *Engine) value(data []byte) (v lua.Value, rest []byte) {
	end := 1
	for data[end] != '\r' || data[end+1] != '\n' { // most lines are too short for a faster search
		end++
	}
	line, rest := data[1:end], data[end+2:]
	switch kind := data[0]; kind {
	case '+':
		return e.tagged("ok", e.machine.NewBytes(line)), rest
	case '-':
		return e.errorTable(string(line)), rest
	case ':':
		return lua.Number(float64(integerOf(line))), rest
	case '$':
		text, rest := bulk(line, rest)
		if text == nil {
			return lua.False, rest
		}
		return e.machine.NewBytes(text), rest
	case '=':
		text, rest := bulk(line, rest)
		inner := e.machine.NewTable(0, 2)
		inner.SetField("format", e.machine.NewString(string(text[:3])))
		inner.SetField("string", e.machine.NewString(string(text[4:])))
		return e.tagged("verbatim_string", inner.Value()), rest
	case '*', '>':
		return e.array(line, rest)
	case '%', '~':
		return e.pairs(kind, line, rest)
	case '|': // attributes are skipped
		_, rest = e.pairs('%', line, rest)
		return e.value(rest)
	case '_':
		return lua.Nil, rest
	case '#':
		return lua.Boolean(line[0] == 't'), rest
	case ',':
		n, err := strconv.ParseFloat(string(line), 64)
		if err != nil {
			n = math.NaN()
		}
		return e.tagged("double", lua.Number(n)), rest
	case '(':
		return e.tagged("big_number", e.machine.NewBytes(line)), rest
	}
	panic("script: invalid reply from a command: " + strconv.Quote(string(data[:min(len(data), 64)])))
}

// integerOf parses an integer that the server has formatted.
func integerOf(line []byte) (n int64) {
	if line[0] == '-' {
		return -integerOf(line[1:])
	}
	for _, digit := range line {
		n = 10*n + int64(digit-'0')
	}
	return n
}

// bulk returns the payload of a bulk string whose length is in line, or nil for a null.
func bulk(line, data []byte) (text, rest []byte) {
	size := int(integerOf(line))
	if size < 0 {
		return nil, data
	}
	return data[:size:size], data[size+2:]
}

func (e *Engine) array(line, data []byte) (v lua.Value, rest []byte) {
	count := int(integerOf(line))
	if count < 0 {
		return lua.False, data
	}
	t := e.machine.NewTable(count, 0)
	for i := 1; i <= count; i++ {
		v, data = e.value(data)
		t.SetElement(i, v)
	}
	return t.Value(), data
}

// pairs reads a map, or a set whose members become the keys of a table.
func (e *Engine) pairs(kind byte, line, data []byte) (v lua.Value, rest []byte) {
	count := int(integerOf(line))
	t := e.machine.NewTable(0, count)
	for range count {
		var key lua.Value
		value := lua.True
		key, data = e.value(data)
		if kind == '%' {
			value, data = e.value(data)
		}
		if !key.IsNil() {
			t.Set(key, value)
		}
	}
	if kind == '%' {
		return e.tagged("map", t.Value()), data
	}
	return e.tagged("set", t.Value()), data
}

// tagged returns a table with a single field, whose name is a RESP type.
func (e *Engine) tagged(name string, v lua.Value) lua.Value {
	t := e.machine.NewTable(0, 1)
	t.Set(e.machine.NewSubstring(name), v)
	return t.Value()
}

// errorTable returns the table for an error. text starts with the error code.
func (e *Engine) errorTable(text string) lua.Value { return e.tagged("err", e.machine.NewString(text)) }
