package lua

import (
	"math"
	"math/bits"
)

// sharedConstants is how many of the latest constants are searched for an equal one.
const sharedConstants = 16

// constant returns the RK operand for a constant.
//
// float: compared by bit pattern
func (g *generator) constant(v Value) int32 {
	if s, ok := v.ref.(*String); ok {
		s.hashed()
	}
	constants := g.constants
	for at := max(len(constants)-sharedConstants, 0); at < len(constants); at++ {
		if math.Float64bits(constants[at].num) == math.Float64bits(v.num) && equal(&constants[at], &v) {
			return ^int32(at)
		}
	}
	g.constants = append(constants, v)
	return ^int32(len(constants))
}

// text returns the index of a string constant.
func (g *generator) text(s *String) int32 { return ^g.constant(Value{ref: s}) }

// operand returns an RK operand for e. Locals and constants are used in place, and anything else is
// evaluated into a new register.
func (g *generator) operand(e expression) int32 {
	switch e := e.(type) {
	case *constantExpression:
		return g.constant(e.value)
	case localExpression:
		if !e.variable.captured {
			return int32(e.variable.register)
		}
	case *groupedExpression:
		return g.operand(e.inner)
	}
	return int32(g.next(e))
}

// next evaluates e into the next free register.
func (g *generator) next(e expression) int {
	if call, ok := e.(*callExpression); ok {
		first := g.free
		g.call(call, 1)
		return first
	}
	register := g.allocate(1)
	g.into(e, int32(register))
	return register
}

// writesLast reports whether into writes its target only after all reads, so that the target can be
// a variable that e uses.
func writesLast(e expression) bool {
	switch e := e.(type) {
	case *binaryExpression:
		return e.operator != "and" && e.operator != "or"
	case *tableExpression, *varargExpression:
		return false
	case *groupedExpression:
		return writesLast(e.inner)
	}
	return true
}

// into evaluates e into the target register.
func (g *generator) into(e expression, target int32) {
	free := g.free
	switch e := e.(type) {
	case *constantExpression, localExpression:
		if local, ok := e.(localExpression); ok && local.variable.captured {
			g.emit(instruction{op: opGetCell, a: target, b: int32(local.variable.register)})
			break
		}
		g.emit(instruction{op: opMove, a: target, b: g.operand(e)})
	case *upvalueExpression:
		g.emit(instruction{op: opGetUpvalue, a: target, b: int32(e.index)})
	case *globalExpression:
		g.line = e.line
		g.emit(instruction{op: opGetGlobal, a: target, b: g.text(e.name)})
	case *indexExpression:
		g.index(e, target)
	case *callExpression:
		first := g.free
		g.call(e, 1)
		g.emit(instruction{op: opMove, a: target, b: int32(first)})
	case functionExpression:
		g.closure(e.body, target)
	case *groupedExpression:
		g.into(e.inner, target)
	case *varargExpression:
		g.emit(instruction{op: opVararg, a: target, b: 1})
	case *tableExpression:
		g.table(e, target)
	case *unaryExpression:
		operand := g.operand(e.operand)
		g.line = e.line
		g.emit(instruction{op: unaryCodes[e.operator], a: target, b: operand}, describe(e.operand))
	case *binaryExpression:
		g.binary(e, target)
	}
	g.free = free
}

var unaryCodes = map[string]opcode{"-": opNegate, "not": opNot, "#": opLength}

func (g *generator) index(e *indexExpression, target int32) {
	object, key := g.operand(e.object), g.operand(e.key)
	op := opGetIndex
	if key < 0 && object >= 0 {
		if _, ok := g.constants[^key].ref.(*String); ok {
			op, key = opGetField, ^key
		}
	}
	g.line = e.line
	g.emit(instruction{op: op, a: target, b: object, c: key}, describe(e.object))
}

var binaryCodes = map[string]opcode{"+": opAdd, "-": opSubtract, "*": opMultiply, "/": opDivide, "%": opModulo, "^": opPower}

func (g *generator) binary(e *binaryExpression, target int32) {
	switch e.operator {
	case "and", "or":
		g.into(e.left, target)
		wanted := int32(0)
		if e.operator == "or" {
			wanted = 1
		}
		end := g.emit(instruction{op: opTest, a: wanted, b: target})
		g.into(e.right, target)
		g.patch(end)
	case "==", "~=", "<", ">", "<=", ">=":
		holds := g.condition(e, true)
		over := g.emit(instruction{op: opBoolean, a: target})
		g.patch(holds...)
		g.emit(instruction{op: opBoolean, a: target, b: 1})
		g.patch(over)
	case "..":
		g.concatenate(e, target)
	default:
		left, right := g.operand(e.left), g.operand(e.right)
		g.line = e.line
		g.emit(instruction{op: binaryCodes[e.operator], a: target, b: left, c: right}, describe(e.left), describe(e.right))
	}
}

// concatenate compiles a chain of ".." into one instruction.
func (g *generator) concatenate(e *binaryExpression, target int32) {
	first := g.next(e.left)
	names := []operandName{describe(e.left)}
	for {
		right, ok := e.right.(*binaryExpression)
		if !ok || right.operator != ".." {
			break
		}
		g.next(right.left)
		names = append(names, describe(right.left))
		e = right
	}
	last := g.next(e.right)
	names = append(names, describe(e.right))
	g.line = e.line
	g.emit(instruction{op: opConcatenate, a: target, b: int32(first), c: int32(last)}, names...)
}

// condition emits jumps that are taken if the truth value of e equals wanted. The caller patches
// them.
func (g *generator) condition(e expression, wanted bool) []int {
	free := g.free
	defer func() { g.free = free }()
	truth := int32(0)
	if wanted {
		truth = 1
	}
	switch e := e.(type) {
	case *groupedExpression:
		return g.condition(e.inner, wanted)
	case *constantExpression:
		if e.value.Truth() == wanted {
			return []int{g.emit(instruction{op: opJump})}
		}
		return nil
	case *unaryExpression:
		if e.operator == "not" {
			return g.condition(e.operand, !wanted)
		}
	case *binaryExpression:
		switch e.operator {
		case "and", "or":
			if decisive := e.operator == "or"; decisive == wanted {
				return append(g.condition(e.left, wanted), g.condition(e.right, wanted)...)
			}
			over := g.condition(e.left, !wanted)
			jumps := g.condition(e.right, wanted)
			g.patch(over...)
			return jumps
		case "==", "~=", "<", ">", "<=", ">=":
			return []int{g.comparison(e, truth)}
		}
	}
	return []int{g.emit(instruction{op: opTest, a: truth, b: g.operand(e)})}
}

func (g *generator) comparison(e *binaryExpression, truth int32) int {
	left, right := g.operand(e.left), g.operand(e.right)
	i := instruction{op: opLess, a: truth, b: left, c: right}
	switch e.operator {
	case "==":
		i.op = opEqual
	case "~=":
		i.op, i.a = opEqual, 1-truth
	case "<=":
		i.op = opLessEqual
	case ">":
		i.b, i.c = right, left
	case ">=":
		i.op, i.b, i.c = opLessEqual, right, left
	}
	g.line = e.line
	return g.emit(i)
}

// call emits a call. The results start in the register that held the function.
func (g *generator) call(e *callExpression, results int) {
	first, args := g.prepareCall(e)
	g.line = e.line
	g.emit(instruction{op: opCall, a: first, b: args, c: int32(results)}, describeCallee(e))
	g.free = int(first)
	if results > 0 {
		g.allocate(results)
	}
}

// prepareCall evaluates a function and its arguments. The argument count is -1 if it is open.
func (g *generator) prepareCall(e *callExpression) (first, args int32) {
	own := int32(0)
	if e.method != nil {
		free := g.free
		object := g.operand(e.function)
		g.free = free // the function may reuse the object's register
		first = int32(g.allocate(2))
		g.line = e.line
		g.emit(instruction{op: opMethod, a: first, b: object, c: g.text(e.method)}, describe(e.function))
		own = 1
	} else {
		first = int32(g.next(e.function))
	}
	if args = g.list(e.args); args >= 0 {
		args += own
	}
	return first, args
}

// list evaluates values into consecutive registers. It returns their count, or -1 if the last one
// can produce any number of values.
func (g *generator) list(values []expression) int32 {
	for i, value := range values {
		if i == len(values)-1 && g.spread(value) {
			return -1
		}
		g.next(value)
	}
	return int32(len(values))
}

// spread evaluates all values of a call or of "...". It reports false for other expressions.
func (g *generator) spread(e expression) bool {
	switch e := e.(type) {
	case *callExpression:
		g.call(e, -1)
		return true
	case *varargExpression:
		g.emit(instruction{op: opVararg, a: int32(g.free), b: -1})
		return true
	}
	return false
}

// adjust evaluates values into exactly wanted registers, and returns the first.
func (g *generator) adjust(values []expression, wanted int) int {
	first := g.free
	for i, value := range values {
		missing := wanted - i
		if i == len(values)-1 && missing != 1 {
			switch value := value.(type) {
			case *callExpression:
				g.call(value, max(missing, 0))
				g.free = first + wanted
				return first
			case *varargExpression:
				if missing > 0 {
					g.emit(instruction{op: opVararg, a: int32(g.allocate(missing)), b: int32(missing)})
				}
				return first
			}
		}
		g.next(value)
		if missing <= 0 {
			g.free = first + wanted
		}
	}
	if missing := wanted - len(values); missing > 0 {
		at := int32(g.allocate(missing))
		g.emit(instruction{op: opNil, a: at, b: at + int32(missing) - 1})
	}
	return first
}

// listPage is the number of constructor elements that one opSetList stores.
const listPage = 50

func (g *generator) table(e *tableExpression, target int32) {
	g.line = e.line
	known := len(e.elements)
	if known > 0 && (len(e.fields) == 0 || e.fields[len(e.fields)-1].after < known) {
		switch e.elements[known-1].(type) {
		case *callExpression, *varargExpression:
			known--
		}
	}
	made := target // the elements must follow it directly
	if int(target) != g.free-1 {
		made = int32(g.allocate(1))
	}
	g.emit(instruction{op: opNewTable, a: made, b: int32(roundSize(known)), c: int32(roundSize(len(e.fields)))})
	fields, stored := e.fields, 0
	for i := 0; i <= len(e.elements); i++ {
		for len(fields) > 0 && fields[0].after == i {
			free := g.free
			key := g.operand(fields[0].key)
			g.emit(instruction{op: opSetIndex, a: made, b: key, c: g.operand(fields[0].value)})
			g.free, fields = free, fields[1:]
		}
		if i == len(e.elements) {
			break
		}
		count := int32(i + 1 - stored)
		if i == len(e.elements)-1 && len(fields) == 0 && g.spread(e.elements[i]) {
			count = -1
		} else {
			g.next(e.elements[i])
		}
		if count == listPage || count < 0 || i == len(e.elements)-1 {
			g.emit(instruction{op: opSetList, a: made, b: count, d: int32(stored)})
			stored, g.free = i+1, int(made)+1
		}
	}
	if made != target {
		g.emit(instruction{op: opMove, a: target, b: made})
	}
}

// roundSize rounds up to four significant bits, as Lua 5.1 does when a constructor sizes a table.
func roundSize(size int) int {
	if spare := bits.Len(uint(size)) - 4; spare > 0 {
		step := 1 << spare
		return (size + step - 1) / step * step
	}
	return size
}

// describe returns how error messages refer to e.
func describe(e expression) operandName {
	switch e := e.(type) {
	case localExpression:
		return operandName{kind: localName, name: e.variable.name}
	case *upvalueExpression:
		return operandName{kind: upvalueName, name: e.name}
	case *globalExpression:
		return operandName{kind: globalName, name: e.name.text}
	case *indexExpression:
		if key, ok := e.key.(*constantExpression); ok {
			if name, ok := key.value.AsText(); ok {
				return operandName{kind: fieldName, name: name}
			}
		}
		return operandName{kind: fieldName, name: "?"}
	case *groupedExpression:
		return describe(e.inner)
	}
	return operandName{}
}

func describeCallee(e *callExpression) operandName {
	if e.method != nil {
		return operandName{kind: methodName, name: e.method.text}
	}
	return describe(e.function)
}
