package lua

// perform executes one instruction of the top frame. It reports whether that frame is certain to
// be on top still, and not to have moved.
func (m *Machine) perform(c *Coroutine, f *frame, i *instruction, registers []Value) (stays bool, err error) {
	at := func(number int32) *Value { return f.proto.operand(registers, number) }
	switch i.op {
	case opNil:
		clear(registers[i.a : i.b+1])
	case opNewCell:
		registers[i.a] = Value{ref: &cell{value: registers[i.a]}}
	case opSetCell:
		registers[i.a].ref.(*cell).value = *at(i.b)
	case opSetUpvalue:
		f.function.upvalues[i.a].value = *at(i.b)
	case opGetField:
		if registers[i.b].AsTable().load(&f.proto.constants[i.c], &registers[i.a]) {
			return true, nil
		}
		return false, m.get(c, f, at(i.b), &f.proto.constants[i.c], int(i.a))
	case opGetGlobal:
		if m.Globals.load(&f.proto.constants[i.b], &registers[i.a]) {
			return true, nil
		}
		return false, m.get(c, f, &Value{ref: m.Globals}, &f.proto.constants[i.b], int(i.a))
	case opNot:
		registers[i.a] = Boolean(!at(i.b).Truth())
	case opLength:
		t := at(i.b).AsTable()
		if t == nil { // execute has handled a string
			return false, m.typeError("get length of", at(i.b), 0)
		}
		registers[i.a] = Int(t.Len())
	case opConcatenate:
		return m.concatenate(c, f, i)
	case opEqual:
		x, y := at(i.b), at(i.c)
		m.work -= comparisonWork(x, y)
		if same := equal(x, y); same || x.AsTable() == nil || y.AsTable() == nil {
			f.branch(i, same)
			return true, nil
		}
		return false, m.compare(c, f, i, x, y)
	case opClosure:
		registers[i.a] = m.closure(f, f.proto.functions[i.b], registers)
	case opNewTable:
		registers[i.a] = Value{ref: m.NewTable(int(i.b), int(i.c))}
	case opSetIndex:
		return m.setIndex(c, f, at(i.a), at(i.b), at(i.c))
	case opReturn:
		values := c.stack[f.base+int(i.a):]
		if i.b >= 0 {
			return false, m.leave(c, values[:i.b])
		}
		return false, m.leave(c, values[:c.top-f.base-int(i.a)])
	default:
		return false, m.performSlowly(c, f, i, registers)
	}
	return true, nil
}

// load copies the value of a string key to target, and reports whether there is one. t may be nil.
func (t *Table) load(key, target *Value) bool {
	if t == nil {
		return false
	}
	v := t.field(key.ref.(*String))
	if v == nil || v.ref == nil {
		return false
	}
	*target = *v
	return true
}

// performSlowly executes the instructions that may call a metamethod or grow the stack.
func (m *Machine) performSlowly(c *Coroutine, f *frame, i *instruction, registers []Value) error {
	at := func(number int32) *Value { return f.proto.operand(registers, number) }
	switch i.op {
	case opGetIndex:
		return m.get(c, f, at(i.b), at(i.c), int(i.a))
	case opSetGlobal:
		return m.set(c, f, &Value{ref: m.Globals}, &f.proto.constants[i.a], at(i.b))
	case opMethod:
		object := *at(i.b)
		registers[i.a+1] = object
		return m.get(c, f, &object, &f.proto.constants[i.c], int(i.a))
	case opAdd, opSubtract, opMultiply, opDivide, opModulo, opPower:
		return m.operateSlowly(c, f, i, at(i.b), at(i.c))
	case opNegate:
		return m.operateSlowly(c, f, i, at(i.b), at(i.b))
	case opLess, opLessEqual:
		return m.compare(c, f, i, at(i.b), at(i.c))
	case opTailCall:
		return m.tailCall(c, f, i)
	case opSetList:
		return m.setList(c, f, i)
	case opVararg:
		m.varargs(c, f, i)
	case opArg:
		extra := c.stack[f.base-f.extra : f.base]
		t := m.NewTable(len(extra), 1)
		copy(t.list, extra)
		t.SetField("n", Int(len(extra)))
		registers[i.a] = Value{ref: t}
	case opForPrepare:
		return m.prepareLoop(f, i, registers)
	}
	return nil
}

// arguments returns the number of arguments of a call instruction.
func (c *Coroutine) arguments(i *instruction, first int) int {
	if i.b >= 0 {
		return int(i.b)
	}
	return c.top - first - 1
}

func (m *Machine) setIndex(c *Coroutine, f *frame, object, key, value *Value) (stays bool, err error) {
	t, ok := object.ref.(*Table)
	if ok && t.meta == nil {
		return true, m.failIf(t.put(t.find(key), key, value))
	}
	return false, m.set(c, f, object, key, value)
}

// closure creates a function that shares its upvalues with the enclosing functions.
func (m *Machine) closure(f *frame, p *proto, registers []Value) Value {
	function := &Function{id: m.nextID(), proto: p}
	if len(p.captures) > 0 {
		function.upvalues = make([]*cell, len(p.captures))
		for i, c := range p.captures {
			if c.fromRegister {
				function.upvalues[i] = registers[c.index].ref.(*cell)
			} else {
				function.upvalues[i] = f.function.upvalues[c.index]
			}
		}
	}
	m.charge(functionBytes)
	return Value{ref: function}
}

// tailCall replaces the current frame if the callee is a Lua function. Anything else is called
// normally, and the opReturn that follows returns its results.
func (m *Machine) tailCall(c *Coroutine, f *frame, i *instruction) error {
	first := f.base + int(i.a)
	args := c.arguments(i, first)
	callee, ok := c.stack[first].ref.(*Function)
	if !ok || callee.proto == nil {
		return m.enter(c, first, args, first, open)
	}
	at := f.start
	copy(c.stack[at:], c.stack[first:first+args+1])
	results, wanted, tails := f.results, f.wanted, f.tails+1
	*f = frame{}
	c.frames = c.frames[:len(c.frames)-1]
	if err := m.enter(c, at, args, results, wanted); err != nil {
		return err
	}
	c.frames[len(c.frames)-1].tails = tails
	return nil
}

func (m *Machine) setList(c *Coroutine, f *frame, i *instruction) error {
	t := c.stack[f.base+int(i.a)].AsTable()
	values := c.stack[f.base+int(i.a)+1:]
	if i.b >= 0 {
		values = values[:i.b]
	} else {
		values = values[:c.top-f.base-int(i.a)-1]
	}
	if last := int(i.d) + len(values); last > len(t.list) {
		t.resize(last, len(t.nodes))
	}
	copy(t.list[i.d:], values)
	return nil
}

// varargs copies the variable arguments to registers.
func (m *Machine) varargs(c *Coroutine, f *frame, i *instruction) {
	first, wanted := f.base+int(i.a), int(i.b)
	if wanted < 0 {
		c.reserve(m, first+f.extra)
		wanted = f.extra
		c.top = first + wanted
	}
	m.work -= wanted / 4
	given := copy(c.stack[first:first+wanted], c.stack[f.base-f.extra:f.base])
	clear(c.stack[first+given : first+wanted])
}

// prepareLoop converts the start, limit and step of a for loop to numbers.
//
// float: Lua numbers are doubles
func (m *Machine) prepareLoop(f *frame, i *instruction, registers []Value) error {
	for at, name := range [...]string{"initial value", "limit", "step"} {
		v := &registers[int(i.a)+at]
		number, ok := m.toNumber(v)
		if !ok {
			return m.failed("'for' " + name + " must be a number")
		}
		*v = Number(number)
	}
	registers[i.a].num -= registers[i.a+2].num
	f.pc = int(i.d)
	return nil
}
