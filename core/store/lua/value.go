package lua

import "math"

// Value is a Lua value. The zero Value is nil.
type Value struct {
	// ref determines the type: nil, numeric, truth, userdata, *String, *Table, *Function or
	// *Coroutine.
	ref any
	// num is the value of a number, or 1 for true.
	//
	//float: Lua numbers are doubles, and IEEE operations are deterministic
	num float64
}

type (
	numeric struct{}
	truth   struct{}
	// userdata is an opaque value. Lua code sees only its name.
	userdata string
)

// String is an immutable byte string.
type String struct {
	text string
	// hash is the cached hash of text, or 0 if it has not been computed.
	hash uint32
	// seen is the last memory count that visited the string.
	seen uint32
}

// Nil is the Lua value nil.
var Nil Value

// Null is a userdata that libraries use for null, because a table cannot hold nil.
var Null = Value{ref: userdata("(nil)")}

// True and False are the booleans.
var (
	True  = Value{ref: truth{}, num: 1} //float: a boolean is stored in num
	False = Value{ref: truth{}}
)

// Number returns a number.
//
// float: Lua numbers are doubles
func Number(n float64) Value { return Value{ref: numeric{}, num: n} }

// Int returns n as a number.
//
// float: Lua numbers are doubles
func Int(n int) Value { return Value{ref: numeric{}, num: float64(n)} }

// setNumber avoids the write barrier if v is a number already.
//
// float: Lua numbers are doubles
func (v *Value) setNumber(n float64) {
	if !v.IsNumber() {
		v.ref = numeric{}
	}
	v.num = n
}

// Boolean returns a boolean.
func Boolean(b bool) Value {
	if b {
		return True
	}
	return False
}

// Text returns a string without accounting for its memory: see Machine.NewString.
func Text(text string) Value { return Value{ref: &String{text: text}} }

// IsNil reports whether the value is nil.
func (v Value) IsNil() bool { return v.ref == nil }

// IsNumber reports whether the value is a number. A numeric string is not.
func (v *Value) IsNumber() bool {
	_, ok := v.ref.(numeric)
	return ok
}

// Truth reports whether the value is true in a condition.
//
// float: a boolean is stored in num
func (v *Value) Truth() bool {
	if v.ref == nil {
		return false
	}
	_, isBoolean := v.ref.(truth)
	return !isBoolean || v.num != 0
}

// AsBoolean returns the value as a boolean, and whether it is one.
func (v Value) AsBoolean() (value, ok bool) {
	_, ok = v.ref.(truth)
	return ok && v.Truth(), ok
}

// AsNumber returns the value as a number, and whether it is one.
//
// float: Lua numbers are doubles
func (v Value) AsNumber() (float64, bool) { return v.num, v.IsNumber() }

// AsText returns the value as a string, and whether it is one.
func (v Value) AsText() (string, bool) {
	if s, ok := v.ref.(*String); ok {
		return s.text, true
	}
	return "", false
}

// AsTable returns the value as a table, or nil if it is not one.
func (v Value) AsTable() *Table {
	t, _ := v.ref.(*Table)
	return t
}

// AsFunction returns the value as a function, or nil if it is not one.
func (v Value) AsFunction() *Function {
	f, _ := v.ref.(*Function)
	return f
}

// Type returns the name of the value's type.
func (v Value) Type() string {
	switch v.ref.(type) {
	case nil:
		return "nil"
	case numeric:
		return "number"
	case truth:
		return "boolean"
	case *String:
		return "string"
	case *Table:
		return "table"
	case *Function:
		return "function"
	case *Coroutine:
		return "thread"
	}
	return "userdata"
}

// equal compares without metamethods.
//
// float: Lua numbers are doubles
func equal(a, b *Value) bool {
	switch x := a.ref.(type) {
	case numeric:
		return b.IsNumber() && a.num == b.num
	case *String:
		y, ok := b.ref.(*String)
		return ok && (x == y || x.text == y.text)
	}
	return a.ref == b.ref && a.num == b.num
}

// hashed returns the hash of the string.
func (s *String) hashed() uint32 {
	if s.hash == 0 {
		s.hash = hashOf(s.text)
	}
	return s.hash
}

// hashOf samples at most 32 bytes, starting from the end.
func hashOf[Text string | []byte](text Text) uint32 {
	hash, stride := uint32(len(text)), len(text)>>5+1
	for at := len(text); at >= stride; at -= stride {
		hash ^= hash<<5 + hash>>2 + uint32(text[at-1])
	}
	return hash
}

// notANumber is the NaN that an invalid operation produces. Its sign is visible when it is printed.
//
// float: fixed here, because processors differ in the sign
var notANumber = math.Copysign(math.NaN(), -1)

// canonicalNaN returns the result of an operation on x and y, replacing a NaN with one that does
// not depend on the processor.
//
// float: Lua numbers are doubles
func canonicalNaN(result, x, y float64) float64 {
	switch {
	case !math.IsNaN(result):
		return result
	case math.IsNaN(x):
		return x
	case math.IsNaN(y):
		return y
	}
	return notANumber
}

// IsText reports whether the value is a string.
func (v Value) IsText() bool {
	_, ok := v.ref.(*String)
	return ok
}
