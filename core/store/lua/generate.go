package lua

import "slices"

// generator compiles one function. Registers are allocated like a stack, with local variables at
// the bottom and temporaries above them.
type generator struct {
	proto *proto
	draft
	free     int // the first unused register
	line     int
	loops    [][]int // the break jumps of each enclosing loop
	function *function
}

// draft holds the parts of a proto that grow while it is generated. A nested function uses the
// spare capacity of the enclosing one, and the finished proto gets copies of the exact size.
type draft struct {
	code      []instruction
	lines     []int32
	constants []Value
	names     []operandName
}

// newDraft returns an empty draft with room for most scripts.
func newDraft() draft {
	const instructions = 128
	return draft{
		make([]instruction, 0, instructions), make([]int32, 0, instructions),
		make([]Value, 0, instructions/2), make([]operandName, 0, instructions/2),
	}
}

// rest returns an empty draft in the spare capacity of d.
func (d *draft) rest() draft {
	return draft{d.code[len(d.code):], d.lines[len(d.lines):], d.constants[len(d.constants):], d.names[len(d.names):]}
}

// reset clears the spare capacity of an empty draft, so that it keeps no source alive. Unlinked code
// has no pointers.
func (d *draft) reset() {
	clear(d.constants[:cap(d.constants)])
	clear(d.names[:cap(d.names)])
}

// generate compiles a function. room is an empty draft whose capacity it may overwrite.
func generate(chunk string, f *function, room draft) *proto {
	g := &generator{proto: &proto{chunk: chunk, line: f.line, parameters: len(f.parameters), vararg: f.vararg}, draft: room, function: f}
	for _, c := range f.upvalues {
		g.proto.captures = append(g.proto.captures, capturePlan{fromRegister: c.variable != nil, index: c.index})
	}
	g.line = f.line
	for _, v := range f.parameters {
		v.register = g.allocate(1)
		g.open(v)
	}
	if f.arg != nil {
		f.arg.register = g.allocate(1)
		if f.usesVararg {
			g.emit(instruction{op: opNil, a: int32(f.arg.register), b: int32(f.arg.register)})
		} else {
			g.emit(instruction{op: opArg, a: int32(f.arg.register)})
		}
		g.open(f.arg)
	}
	g.block(f.body)
	g.line = f.end
	g.emit(instruction{op: opReturn})
	g.proto.code = slices.Clone(g.code)
	g.proto.lines = slices.Clone(g.lines)
	g.proto.constants = slices.Clone(g.constants)
	g.proto.names = slices.Clone(g.names)
	link(g.proto.code)
	return g.proto
}

// link sets the fields that refer to positions, once the code no longer moves.
func link(code []instruction) {
	for pc := range code {
		i := &code[pc]
		i.pc = int32(pc)
		if pc+1 < len(code) {
			i.following = &code[pc+1]
		}
		if i.op != opSetList { // whose d is no position
			i.target = &code[i.d]
		}
	}
}

// allocate reserves count registers and returns the first.
func (g *generator) allocate(count int) int {
	first := g.free
	g.free += count
	g.proto.registers = max(g.proto.registers, g.free)
	return first
}

// open moves a variable into a cell if a nested function captures it.
func (g *generator) open(v *variable) {
	if v.captured {
		g.emit(instruction{op: opNewCell, a: int32(v.register)})
	}
}

// emit appends an instruction and returns its index.
func (g *generator) emit(i instruction, names ...operandName) int {
	switch i.op {
	case opGetGlobal:
		i.name = shortNameOf(g.constants[i.b].ref.(*String).text)
	case opGetField, opMethod:
		i.name = shortNameOf(g.constants[i.c].ref.(*String).text)
	}
	at := len(g.code)
	g.code = append(g.code, i)
	g.lines = append(g.lines, int32(g.line))
	for operand, name := range names {
		if name.kind != unnamed {
			name.pc, name.operand = int32(at), int16(operand)
			g.names = append(g.names, name)
		}
	}
	return at
}

// patch points jumps at the next instruction to be emitted.
func (g *generator) patch(jumps ...int) {
	for _, jump := range jumps {
		g.code[jump].d = int32(len(g.code))
	}
}

func (g *generator) block(body []statement) {
	free := g.free
	for _, s := range body {
		g.statement(s)
	}
	g.free = free
}

func (g *generator) statement(s statement) {
	free := g.free
	switch s := s.(type) {
	case *localStatement:
		g.line = s.line
		first := g.adjust(s.values, len(s.variables))
		for i, v := range s.variables {
			v.register = first + i
			g.open(v)
		}
		return // the registers stay in use
	case *localFunctionStatement:
		g.localFunction(s)
		return
	case *assignStatement:
		g.assign(s)
	case callStatement:
		g.call(s.call, 0)
	case *blockStatement:
		g.block(s.body)
	case *whileStatement:
		g.whileLoop(s)
	case *repeatStatement:
		g.repeatLoop(s)
	case *ifStatement:
		g.branches(s)
	case *numericForStatement:
		g.numericFor(s)
	case *genericForStatement:
		g.genericFor(s)
	case *returnStatement:
		g.returns(s)
	case *breakStatement:
		g.line = s.line
		loop := &g.loops[len(g.loops)-1]
		*loop = append(*loop, g.emit(instruction{op: opJump}))
	}
	g.free = free
}

func (g *generator) localFunction(s *localFunctionStatement) {
	g.line = s.line
	s.variable.register = g.allocate(1)
	register := int32(s.variable.register)
	if !s.variable.captured {
		g.closure(s.body, register)
		return
	}
	g.emit(instruction{op: opNil, a: register, b: register})
	g.open(s.variable)
	made := int32(g.allocate(1))
	g.closure(s.body, made)
	g.emit(instruction{op: opSetCell, a: register, b: made})
	g.free = int(made)
}

// closure compiles a nested function. Its captures can be resolved now, because the enclosing
// variables have their registers.
func (g *generator) closure(f *function, target int32) {
	line := g.line
	made := generate(g.proto.chunk, f, g.rest())
	for i, c := range f.upvalues {
		if c.variable != nil {
			made.captures[i].index = c.variable.register
		}
	}
	g.proto.functions = append(g.proto.functions, made)
	g.line = line
	g.emit(instruction{op: opClosure, a: target, b: int32(len(g.proto.functions) - 1)})
}

func (g *generator) whileLoop(s *whileStatement) {
	start := len(g.code)
	g.line = s.line
	exits := g.condition(s.condition, false)
	g.loop(s.body)
	g.emit(instruction{op: opJump, d: int32(start)})
	g.patch(exits...)
	g.endLoop()
}

func (g *generator) loop(body []statement) {
	g.loops = append(g.loops, nil)
	g.block(body)
}

// endLoop points the breaks of the innermost loop at the next instruction.
func (g *generator) endLoop() {
	last := len(g.loops) - 1
	g.patch(g.loops[last]...)
	g.loops = g.loops[:last]
}

func (g *generator) repeatLoop(s *repeatStatement) {
	start := len(g.code)
	free := g.free
	g.loops = append(g.loops, nil)
	for _, inner := range s.body {
		g.statement(inner)
	}
	for _, jump := range g.condition(s.condition, false) {
		g.code[jump].d = int32(start)
	}
	g.free = free
	g.endLoop()
}

func (g *generator) branches(s *ifStatement) {
	var ends []int
	for i, condition := range s.conditions {
		g.line = s.line
		next := g.condition(condition, false)
		g.block(s.bodies[i])
		if i+1 < len(s.bodies) {
			ends = append(ends, g.emit(instruction{op: opJump}))
		}
		g.patch(next...)
	}
	if len(s.bodies) > len(s.conditions) {
		g.block(s.bodies[len(s.conditions)])
	}
	g.patch(ends...)
}

func (g *generator) numericFor(s *numericForStatement) {
	g.line = s.line
	first := int32(g.next(s.start))
	g.next(s.stop)
	if s.step == nil {
		s.step = &constantExpression{Int(1)}
	}
	g.next(s.step)
	s.variable.register = g.allocate(1)
	prepare := g.emit(instruction{op: opForPrepare, a: first})
	body := len(g.code)
	g.open(s.variable)
	g.loop(s.body)
	g.patch(prepare)
	g.line = s.line
	g.emit(instruction{op: opForLoop, a: first, d: int32(body)})
	g.endLoop()
}

func (g *generator) genericFor(s *genericForStatement) {
	g.line = s.line
	first := int32(g.adjust(s.values, 3))
	room := g.allocate(max(3, len(s.variables))) // the iterator call needs three registers
	enter := g.emit(instruction{op: opJump})
	body := len(g.code)
	g.free = room + len(s.variables)
	for i, v := range s.variables {
		v.register = room + i
		g.open(v)
	}
	g.loop(s.body)
	g.patch(enter)
	g.line = s.line
	g.emit(instruction{op: opForEach, a: first, c: int32(len(s.variables))})
	g.emit(instruction{op: opForEachTest, a: first, d: int32(body)})
	g.endLoop()
}

func (g *generator) returns(s *returnStatement) {
	g.line = s.line
	if len(s.values) == 1 {
		switch value := s.values[0].(type) {
		case *callExpression:
			first, args := g.prepareCall(value)
			g.line = value.line
			g.emit(instruction{op: opTailCall, a: first, b: args}, describeCallee(value))
			g.emit(instruction{op: opReturn, a: first, b: -1}) // reached if the callee is a builtin
			return
		case localExpression:
			if !value.variable.captured {
				g.emit(instruction{op: opReturn, a: int32(value.variable.register), b: 1})
				return
			}
		}
	}
	first := g.free
	g.emit(instruction{op: opReturn, a: int32(first), b: g.list(s.values)})
}

// assign evaluates all values before it stores any.
func (g *generator) assign(s *assignStatement) {
	g.line = s.line
	if len(s.targets) == 1 && len(s.values) == 1 {
		if local, ok := s.targets[0].(localExpression); ok && !local.variable.captured && writesLast(s.values[0]) {
			g.into(s.values[0], int32(local.variable.register))
			return
		}
		target := g.lvalue(s.targets[0], nil)
		value := g.operand(s.values[0])
		g.line = s.line
		g.store(&target, value)
		return
	}
	lvalues := make([]lvalue, len(s.targets))
	for i, target := range s.targets {
		lvalues[i] = g.lvalue(target, s.targets)
	}
	first := g.adjust(s.values, len(s.targets))
	for i := len(lvalues) - 1; i >= 0; i-- {
		g.store(&lvalues[i], int32(first+i))
	}
}

// lvalue is the target of an assignment: a variable or a table field.
type lvalue struct {
	target      expression
	object, key int32
}

// lvalue evaluates the object and key of a target. It copies local variables that the same
// statement assigns to, so that their old values are used.
func (g *generator) lvalue(target expression, all []expression) lvalue {
	p := lvalue{target: target}
	if index, ok := target.(*indexExpression); ok {
		p.object, p.key = g.early(index.object, all), g.early(index.key, all)
	}
	return p
}

func (g *generator) early(e expression, changed []expression) int32 {
	if local, ok := e.(localExpression); ok {
		for _, target := range changed {
			if other, ok := target.(localExpression); ok && other.variable == local.variable {
				return int32(g.next(e))
			}
		}
	}
	return g.operand(e)
}

func (g *generator) store(p *lvalue, value int32) {
	switch target := p.target.(type) {
	case localExpression:
		if target.variable.captured {
			g.emit(instruction{op: opSetCell, a: int32(target.variable.register), b: value})
		} else {
			g.emit(instruction{op: opMove, a: int32(target.variable.register), b: value})
		}
	case *upvalueExpression:
		g.emit(instruction{op: opSetUpvalue, a: int32(target.index), b: value})
	case *globalExpression:
		g.emit(instruction{op: opSetGlobal, a: g.text(target.name), b: value})
	case *indexExpression:
		g.emit(instruction{op: opSetIndex, a: p.object, b: p.key, c: value}, describe(target.object))
	}
}
