package lua

import "math"

func operand(registers, constants []Value, at int32) *Value {
	if at >= 0 {
		return &registers[at]
	}
	return &constants[^at]
}

// execute runs the top frame, and the Lua functions that it calls or returns to. It stops when the
// slice is used up, or a slow path may have changed the frames. It handles the frequent cases
// inline and leaves the rest to perform.
//
// float: Lua numbers are doubles, and IEEE operations are deterministic
func (m *Machine) execute(c *Coroutine, f *frame) error {
begin:
	end := f.base + f.proto.registers
	code, constants, registers := f.proto.code, f.proto.constants, c.stack[f.base:end:end]
	for pc := f.pc; ; {
		i := &code[pc]
		if m.work--; m.work < 0 {
			f.pc = pc
			return nil
		}
		pc++
		switch i.op {
		case opMove:
			registers[i.a] = *operand(registers, constants, i.b)
			continue
		case opBoolean:
			registers[i.a] = Value{ref: truth{}, num: float64(i.b)}
			if i.d != 0 {
				pc = int(i.d)
			}
			continue
		case opJump:
			pc = int(i.d)
			continue
		case opTest:
			pc = i.next(pc, operand(registers, constants, i.b).Truth())
			continue
		case opGetField:
			if t, ok := registers[i.b].ref.(*Table); ok {
				if v := t.named(i.name); v != nil && v.ref != nil {
					registers[i.a] = *v
					continue
				}
			}
		case opGetGlobal:
			if v := m.Globals.named(i.name); v != nil && v.ref != nil {
				registers[i.a] = *v
				continue
			}
		case opGetIndex:
			if t, ok := operand(registers, constants, i.b).ref.(*Table); ok {
				if v := t.listed(operand(registers, constants, i.c)); v != nil && v.ref != nil {
					registers[i.a] = *v
					continue
				}
			}
		case opSetIndex:
			if t, ok := operand(registers, constants, i.a).ref.(*Table); ok && t.meta == nil && !t.readOnly {
				if v := t.listed(operand(registers, constants, i.b)); v != nil {
					*v = *operand(registers, constants, i.c)
					continue
				}
			}
		case opMethod:
			if m.loadStringMethod(registers[i.a:], *operand(registers, constants, i.b), i.name) {
				continue
			}
		case opGetUpvalue:
			registers[i.a] = f.function.upvalues[i.b].value
			continue
		case opAdd, opSubtract, opMultiply, opDivide, opModulo, opPower:
			x, y := operand(registers, constants, i.b), operand(registers, constants, i.c)
			if x.IsNumber() && y.IsNumber() {
				if result := calculateQuickly(i.op, x.num, y.num); !math.IsNaN(result) {
					registers[i.a].setNumber(result)
					continue
				}
			}
		case opLess, opLessEqual:
			x, y := operand(registers, constants, i.b), operand(registers, constants, i.c)
			if x.IsNumber() && y.IsNumber() {
				pc = i.next(pc, x.num < y.num || i.op == opLessEqual && x.num == y.num)
				continue
			}
		case opCall:
			f.pc = pc
			first := f.base + int(i.a)
			callee, args := c.stack[first].AsFunction(), c.arguments(i, first)
			if callee != nil && c.isReadyFor(callee.proto, first, args) {
				f = c.push(callee, first, first+1, first, int(i.c))
				goto begin
			}
			if stays, err := m.callFrom(c, first, args, int(i.c)); !stays {
				return err
			}
			continue
		case opReturn:
			if i.b == 1 && f.wanted == 1 {
				c.stack[f.results] = registers[i.a]
				c.popLua()
				f = &c.frames[len(c.frames)-1]
				goto begin
			}
		case opForEach:
			if m.iterate(registers[i.a:], int(i.c)) {
				continue
			}
		case opForEachTest:
			if registers[i.a+3].ref != nil {
				registers[i.a+2] = registers[i.a+3]
				pc = int(i.d)
			}
			continue
		case opForLoop:
			step := registers[i.a+2].num
			next := registers[i.a].num + step
			if limit := registers[i.a+1].num; step > 0 && next <= limit || step <= 0 && next >= limit {
				registers[i.a].num = next
				registers[i.a+3].setNumber(next)
				pc = int(i.d)
			}
			continue
		}
		f.pc = pc
		if left, err := m.perform(c, f, i, registers, constants); left || err != nil {
			return err
		}
		pc = f.pc
	}
}

// next returns the instruction that follows a test or comparison with the given result. pc is the
// one after i.
func (i *instruction) next(pc int, result bool) int {
	if result == (i.a != 0) {
		return int(i.d)
	}
	return pc
}

// iterate performs opForEach without a call, if the iterator is that of pairs or ipairs and the
// loop has at most two variables. It reports whether it did. loop begins at the iterator.
//
// float: Lua numbers are doubles
func (m *Machine) iterate(loop []Value, variables int) bool {
	iterator, t := loop[0].AsFunction(), loop[1].AsTable()
	if t == nil || variables > 2 {
		return false
	}
	var key, value Value
	switch {
	case iterator == m.nextPair:
		var ok bool
		if key, value, ok = t.Next(loop[2]); !ok {
			return false
		}
	case iterator == m.nextElement && loop[2].IsNumber() && loop[2].num >= 0 && loop[2].num < float64(len(t.list)):
		index := int(loop[2].num)
		if value = t.list[index]; value.ref != nil {
			key = Int(index + 1)
		}
	default:
		return false
	}
	m.work -= builtinWork + 2
	loop[3] = key
	if variables == 2 {
		loop[4] = value
	}
	return true
}

// calculateQuickly is the part of calculate that can be inlined. It returns NaN for the rest.
//
// float: see calculate
func calculateQuickly(op opcode, x, y float64) float64 {
	switch op {
	case opAdd:
		return x + y
	case opSubtract:
		return x - y
	case opMultiply:
		return x * y
	case opDivide:
		return x / y
	case opModulo:
		return x - float64(math.Floor(x/y)*y)
	}
	return notANumber
}

// calculate performs an arithmetic operation. The explicit conversion prevents fused multiply-add,
// which would round differently on some processors.
//
// float: Lua numbers are doubles, and IEEE operations are deterministic
func calculate(op opcode, x, y float64) float64 {
	result := x
	switch op {
	case opAdd:
		result = x + y
	case opSubtract:
		result = x - y
	case opMultiply:
		result = x * y
	case opDivide:
		result = x / y
	case opModulo:
		quotient := canonicalNaN(x/y, x, y)
		product := float64(math.Floor(quotient) * y)
		result = canonicalNaN(x-canonicalNaN(product, quotient, y), x, product)
	case opPower:
		result = math.Pow(x, y)
	case opNegate:
		return -x
	}
	if math.IsNaN(result) {
		return canonicalNaN(result, x, y)
	}
	return result
}
