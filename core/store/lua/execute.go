package lua

import "math"

// operand returns an RK operand.
func (p *proto) operand(registers []Value, at int32) *Value {
	if register := int(at); uint(register) < uint(len(registers)) {
		return &registers[register]
	}
	return &p.constants[^at]
}

// execute runs the top frame, and the Lua functions that it calls or returns to. It stops when the
// slice is used up, or a slow path may have changed the frames. It handles the frequent cases
// inline and leaves the rest to perform.
//
// The cases of the first switch call only functions that are inlined, and the loop begins again
// after any other call. Go keeps no variable in a processor register across a call, so it would
// otherwise save and reload its state for every instruction.
//
// float: Lua numbers are doubles, and IEEE operations are deterministic
func (m *Machine) execute(c *Coroutine, f *frame) error {
	work := m.work
begin:
	p, registers := f.proto, c.stack[f.base:]
	for following := &p.code[f.pc]; ; {
		i := following
		if work--; work < 0 {
			f.pc, m.work = int(i.pc), work
			return nil
		}
		following = i.following
		switch i.op {
		case opMove:
			registers[i.a] = *p.operand(registers, i.b)
			continue
		case opBoolean:
			registers[i.a] = Value{ref: truth{}, num: float64(i.b)}
			if i.d != 0 {
				following = i.target
			}
			continue
		case opJump:
			following = i.target
			continue
		case opTest:
			following = i.next(p.operand(registers, i.b).Truth())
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
			if t, ok := p.operand(registers, i.b).ref.(*Table); ok {
				if v := t.listed(p.operand(registers, i.c)); v != nil && v.ref != nil {
					registers[i.a] = *v
					continue
				}
			}
		case opSetIndex:
			if t, ok := p.operand(registers, i.a).ref.(*Table); ok && t.meta == nil && !t.readOnly {
				if v := t.listed(p.operand(registers, i.b)); v != nil {
					*v = *p.operand(registers, i.c)
					continue
				}
			}
		case opMethod:
			object := p.operand(registers, i.b)
			if index := m.strings.named(indexEvent); index != nil && object.IsText() {
				if library, ok := index.ref.(*Table); ok {
					if method := library.named(i.name); method != nil && method.ref != nil {
						registers[i.a+1] = *object
						registers[i.a] = *method
						continue
					}
				}
			}
		case opGetUpvalue:
			registers[i.a] = f.function.upvalues[i.b].value
			continue
		case opGetCell:
			registers[i.a] = registers[i.b].ref.(*cell).value
			continue
		case opAdd:
			x, y := p.operands(registers, i)
			if result := x.num + y.num; x.IsNumber() && y.IsNumber() && !math.IsNaN(result) {
				registers[i.a].setNumber(result)
				continue
			}
		case opSubtract:
			x, y := p.operands(registers, i)
			if result := x.num - y.num; x.IsNumber() && y.IsNumber() && !math.IsNaN(result) {
				registers[i.a].setNumber(result)
				continue
			}
		case opMultiply:
			x, y := p.operands(registers, i)
			if result := x.num * y.num; x.IsNumber() && y.IsNumber() && !math.IsNaN(result) {
				registers[i.a].setNumber(result)
				continue
			}
		case opDivide:
			x, y := p.operands(registers, i)
			if result := x.num / y.num; x.IsNumber() && y.IsNumber() && !math.IsNaN(result) {
				registers[i.a].setNumber(result)
				continue
			}
		case opModulo:
			x, y := p.operands(registers, i)
			if result := modulo(x.num, y.num); x.IsNumber() && y.IsNumber() && !math.IsNaN(result) {
				registers[i.a].setNumber(result)
				continue
			}
		case opLength:
			if s, ok := p.operand(registers, i.b).ref.(*String); ok {
				registers[i.a] = Int(len(s.text))
				continue
			}
		case opEqual:
			if x, y := p.operands(registers, i); x.IsNumber() && y.IsNumber() {
				following = i.next(x.num == y.num)
				continue
			}
		case opLess:
			if x, y := p.operands(registers, i); x.IsNumber() && y.IsNumber() {
				following = i.next(x.num < y.num)
				continue
			}
		case opLessEqual:
			if x, y := p.operands(registers, i); x.IsNumber() && y.IsNumber() {
				following = i.next(x.num <= y.num)
				continue
			}
		case opCall:
			first := f.base + int(i.a)
			if callee, ok := registers[i.a].ref.(*Function); ok && c.isReadyFor(callee.proto, first, c.arguments(i, first)) {
				f.pc = int(i.pc) + 1
				f = c.push(callee, first, first+1, first, int(i.c))
				goto begin
			}
		case opReturn:
			if i.b == 1 && f.wanted == 1 {
				c.stack[f.results] = registers[i.a]
				c.popLua()
				f = &c.frames[len(c.frames)-1]
				goto begin
			}
		case opForEachTest:
			if registers[i.a+3].ref != nil {
				registers[i.a+2] = registers[i.a+3]
				following = i.target
			}
			continue
		case opForLoop:
			loop := (*[4]Value)(registers[i.a:])
			next, limit, step := loop[0].num+loop[2].num, loop[1].num, loop[2].num
			if step > 0 && next <= limit || step <= 0 && next >= limit {
				loop[0].num = next
				loop[3].setNumber(next)
				following = i.target
			}
			continue
		}
		f.pc, m.work = int(i.pc)+1, work
		var stays bool
		var err error
		switch i.op {
		case opCall:
			first := f.base + int(i.a)
			stays, err = m.callFrom(c, first, c.arguments(i, first), int(i.c))
		case opForEach:
			stays, err = m.forEach(c, f.base+int(i.a), int(i.c))
		default:
			stays, err = m.perform(c, f, i, registers)
		}
		if !stays || err != nil {
			return err
		}
		work = m.work
		goto begin
	}
}

// operands returns the RK operands b and c of an instruction.
func (p *proto) operands(registers []Value, i *instruction) (x, y *Value) {
	return p.operand(registers, i.b), p.operand(registers, i.c)
}

// modulo is calculate for opModulo, unless the result is NaN.
//
// float: see calculate
func modulo(x, y float64) float64 { return x - float64(math.Floor(x/y)*y) }

// next returns the instruction to run after a test or comparison with the given result.
func (i *instruction) next(result bool) *instruction {
	if result == (i.a != 0) {
		return i.target
	}
	return i.following
}

// forEach performs opForEach. first is the stack index of the iterator.
func (m *Machine) forEach(c *Coroutine, first, variables int) (stays bool, err error) {
	loop := (*[6]Value)(c.stack[first:])
	if m.iterate(loop, variables) {
		return true, nil
	}
	loop[3], loop[4], loop[5] = loop[0], loop[1], loop[2]
	return m.callFrom(c, first+3, 2, variables)
}

// iterate performs opForEach without a call, if the iterator is that of pairs or ipairs and the
// loop has at most two variables. It reports whether it did. loop begins at the iterator.
//
// float: Lua numbers are doubles
func (m *Machine) iterate(loop *[6]Value, variables int) bool {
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
		result = power(x, y)
	case opNegate:
		return -x
	}
	if math.IsNaN(result) {
		return canonicalNaN(result, x, y)
	}
	return result
}
