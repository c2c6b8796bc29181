package script

import (
	"math"
	"strconv"

	"github.com/ember-cluster/ember/core/store/lua"
)

// json is an instance of the cjson library. Scripts change its settings through its functions.
type json struct {
	machine                                 *lua.Machine
	sparseConvert                           bool
	sparseRatio, sparseSafe                 int
	encodeDepth, decodeDepth, digits        int
	keepBuffer                              bool
	encodeInvalidNumbers, encodeInvalidNull bool
	decodeInvalidNumbers                    bool
	// markArrays gives decoded arrays a metatable, so that empty ones are encoded as arrays again.
	markArrays bool
	// memory limits the call that is running.
	memory budget
}

// maxJSONDepth caps encode_max_depth and decode_max_depth, because each level takes Go stack. Redis
// runs out of Lua stack at about this depth.
const maxJSONDepth = 8000

// arrayMark is the field of a metatable that makes its table a JSON array.
const arrayMark = "__is_cjson_array"

// newJSON returns a cjson library with default settings.
func newJSON(m *lua.Machine) lua.Value {
	j := &json{
		machine: m, sparseRatio: 2, sparseSafe: 10, encodeDepth: 1000, decodeDepth: 1000, digits: 14, keepBuffer: true, decodeInvalidNumbers: true,
	}
	t := m.NewTable(0, 16)
	m.Library(t, []lua.Entry{
		{Name: "encode", Run: j.encode}, {Name: "decode", Run: j.decode},
		{Name: "encode_sparse_array", Run: j.setSparseArray},
		{Name: "encode_max_depth", Run: j.integer(&j.encodeDepth, 1, math.MaxInt32)},
		{Name: "decode_max_depth", Run: j.integer(&j.decodeDepth, 1, math.MaxInt32)},
		{Name: "encode_number_precision", Run: j.integer(&j.digits, 1, 14)},
		{Name: "encode_keep_buffer", Run: func(c *lua.Call) error { return boolean(c, 1, &j.keepBuffer) }},
		{Name: "encode_invalid_numbers", Run: j.setEncodeInvalid},
		{Name: "decode_invalid_numbers", Run: func(c *lua.Call) error { return boolean(c, 1, &j.decodeInvalidNumbers) }},
		{Name: "decode_array_with_array_mt", Run: func(c *lua.Call) error { return boolean(c, 1, &j.markArrays) }},
		{Name: "new", Run: func(c *lua.Call) error { return c.Return(newJSON(m)) }},
	})
	t.SetField("null", lua.Null)
	t.SetField("_NAME", m.NewString("cjson"))
	t.SetField("_VERSION", m.NewString("2.1.0"))
	return t.Value()
}

// integer returns a builtin that gets, and optionally sets, an integer setting.
func (j *json) integer(setting *int, least, most int) lua.Builtin {
	return func(c *lua.Call) error {
		if len(c.Args) > 1 {
			return c.ArgumentError(2, "found too many arguments")
		}
		if !c.Arg(1).IsNil() {
			value := c.Int(1)
			if (value < least || value > most) && !c.Bad() {
				return c.ArgumentError(1, "expected integer between "+strconv.Itoa(least)+" and "+strconv.Itoa(most))
			}
			if !c.Bad() {
				*setting = value
			}
		}
		return c.Return(lua.Int(*setting))
	}
}

// boolean gets, and optionally sets, a boolean setting.
func boolean(c *lua.Call, number int, setting *bool) error {
	if v := c.Arg(number); !v.IsNil() {
		value, ok := v.AsBoolean()
		if !ok {
			return c.ArgumentError(number, "invalid option '"+toString(v)+"'")
		}
		*setting = value
	}
	return c.Return(lua.Boolean(*setting))
}

func (j *json) setSparseArray(c *lua.Call) error {
	if err := boolean(c, 1, &j.sparseConvert); err != nil {
		return err
	}
	for i, setting := range []*int{&j.sparseRatio, &j.sparseSafe} {
		if !c.Arg(i + 2).IsNil() {
			*setting = max(0, c.Int(i+2))
		}
		c.Push(lua.Int(*setting))
	}
	return nil
}

func (j *json) setEncodeInvalid(c *lua.Call) error {
	if text, ok := c.Arg(1).AsText(); ok && text == "null" {
		j.encodeInvalidNumbers, j.encodeInvalidNull = false, true
	} else if !c.Arg(1).IsNil() {
		j.encodeInvalidNull = false
		return boolean(c, 1, &j.encodeInvalidNumbers)
	}
	if j.encodeInvalidNull {
		return c.Return(j.machine.NewString("null"))
	}
	return c.Return(lua.Boolean(j.encodeInvalidNumbers))
}

func (j *json) encode(c *lua.Call) error {
	if len(c.Args) != 1 {
		return c.ArgumentError(1, "expected 1 argument")
	}
	j.memory = budget{machine: j.machine}
	text, err := j.append(c.Machine.Buffer(), c.Args[0], 0)
	c.Machine.Charge(len(text) / 2)
	if err != nil {
		return c.Fail(err.Error())
	}
	return c.Return(c.Machine.Built(text))
}

func cannotSerialise(what, why string) error { return Error("Cannot serialise " + what + ": " + why) }

// append appends the JSON for v. depth is the number of enclosing tables.
//
// float: formatting only
func (j *json) append(dst []byte, v lua.Value, depth int) ([]byte, error) {
	if err := j.memory.reach(2 * len(dst)); err != nil {
		return dst, err
	}
	if text, ok := v.AsText(); ok {
		return j.appendString(dst, text)
	}
	if n, ok := v.AsNumber(); ok {
		if (math.IsNaN(n) || math.IsInf(n, 0)) && !j.encodeInvalidNumbers {
			if j.encodeInvalidNull {
				return append(dst, "null"...), nil
			}
			return dst, cannotSerialise("number", "must not be NaN or Inf")
		}
		return lua.AppendNumber(dst, n, j.digits), nil
	}
	if b, ok := v.AsBoolean(); ok {
		return strconv.AppendBool(dst, b), nil
	}
	if t := v.AsTable(); t != nil {
		return j.appendTable(dst, t, depth+1)
	}
	if v.IsNil() || v == lua.Null {
		return append(dst, "null"...), nil
	}
	return dst, cannotSerialise(v.Type(), "type not supported")
}

func (j *json) appendTable(dst []byte, t *lua.Table, depth int) ([]byte, error) {
	if depth > min(j.encodeDepth, maxJSONDepth) {
		return dst, Error("Cannot serialise, excessive nesting (" + strconv.Itoa(depth) + ")")
	}
	var length int
	var err error
	if isMarkedArray(t) {
		length = t.Len()
	} else if length, err = j.arrayLength(t); err != nil {
		return dst, err
	} else if length == 0 {
		return j.appendObject(dst, t, depth)
	}
	dst = append(dst, '[')
	for i := 1; i <= length; i++ {
		if i > 1 {
			dst = append(dst, ',')
		}
		if dst, err = j.append(dst, t.Element(i), depth); err != nil {
			return dst, err
		}
	}
	return append(dst, ']'), nil
}

func isMarkedArray(t *lua.Table) bool {
	if t.Metatable() == nil {
		return false
	}
	mark := t.Metatable().Field(arrayMark)
	return mark.Truth()
}

// arrayLength returns the length of t as a JSON array, or 0 if t must be encoded as an object.
//
// float: Lua keys can be doubles
func (j *json) arrayLength(t *lua.Table) (int, error) {
	length, items := 0, 0
	for key := range t.All() {
		n, ok := key.AsNumber()
		if !ok || n < 1 || n != math.Floor(n) {
			return 0, nil
		}
		length = max(length, int(lua.Truncate(n)))
		items++
	}
	if j.sparseRatio > 0 && length > items*j.sparseRatio && length > j.sparseSafe {
		if !j.sparseConvert {
			return 0, cannotSerialise("table", "excessively sparse array")
		}
		return 0, nil
	}
	return length, nil
}

// float: Lua keys can be doubles
func (j *json) appendObject(dst []byte, t *lua.Table, depth int) ([]byte, error) {
	dst = append(dst, '{')
	first := true
	for key, value := range t.All() {
		if !first {
			dst = append(dst, ',')
		}
		first = false
		var err error
		if name, ok := key.AsText(); ok {
			if dst, err = j.appendString(dst, name); err != nil {
				return dst, err
			}
		} else if n, ok := key.AsNumber(); ok {
			dst = append(lua.AppendNumber(append(dst, '"'), n, j.digits), '"')
		} else {
			return dst, cannotSerialise(key.Type(), "table key must be a number or string")
		}
		dst = append(dst, ':')
		if dst, err = j.append(dst, value, depth); err != nil {
			return dst, err
		}
	}
	return append(dst, '}'), nil
}

const hexDigits = "0123456789abcdef"

// jsonEscapes maps characters to their short escapes.
var jsonEscapes = [256]byte{'"': '"', '\\': '\\', '/': '/', '\b': 'b', '\t': 't', '\n': 'n', '\f': 'f', '\r': 'r'}

func (j *json) appendString(dst []byte, text string) ([]byte, error) {
	dst = append(dst, '"')
	for start := 0; ; {
		if err := j.memory.reach(2 * len(dst)); err != nil { // an escape takes up to six bytes
			return dst, err
		}
		at := 0
		for rest := text[start:]; at < len(rest) && rest[at] >= ' ' && rest[at] != 0x7f && jsonEscapes[rest[at]] == 0; {
			at++
		}
		if start+at == len(text) {
			return append(append(dst, text[start:]...), '"'), nil
		}
		dst = append(dst, text[start:start+at]...)
		c := text[start+at]
		if short := jsonEscapes[c]; short != 0 {
			dst = append(dst, '\\', short)
		} else {
			dst = append(dst, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&15])
		}
		start += at + 1
	}
}
