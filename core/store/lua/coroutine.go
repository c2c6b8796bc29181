package lua

import "slices"

// Function is a Lua closure or a builtin.
type Function struct {
	id, seen uint32
	proto    *proto
	upvalues []*cell
	builtin  Builtin
}

// cell holds a variable that closures share.
type cell struct {
	value Value
	seen  uint32
}

// Coroutine is a stack of call frames and their values.
type Coroutine struct {
	id, seen uint32
	stack    []Value
	frames   []frame
	// top is the end of an open list of values.
	top    int
	status status
	// outer is the coroutine that resumed this one.
	outer *Coroutine
	// builtins is the number of builtin frames. depth is the number of enclosing coroutines.
	builtins, depth int
}

type status uint8

const (
	suspended status = iota
	running
	normal // it has resumed another one
	dead
)

// frame is an active call:
//
//	stack  … function, arguments │ registers of the callee …
//	         ▲ results go here     ▲ base
type frame struct {
	// proto is nil in the frame of a builtin, which waits for the function that it called.
	proto    *proto
	function *Function
	pc       int
	// start is the stack index of the function, and base that of its first register.
	start, base int
	// results is the stack index for the results, and wanted is how many the caller wants.
	results, wanted int
	// extra is the number of varargs. They are stored just below base.
	extra int
	// tails is the number of frames that this one replaced through tail calls.
	tails int
	// then continues a builtin with the results of its call. caught does if the call failed.
	then   Builtin
	caught func(*Call, *Failure) error
	// rest is the last register that an interrupted concatenation has yet to join.
	rest int32
	// buffered is the size of the buffer that a builtin keeps while it waits, in bufferUnit.
	buffered int32
}

// Special values of frame.wanted.
const (
	open        = -1 - iota // all results
	forBuiltin              // the caller is a builtin
	forTest                 // a comparison branches on the truth of the first result
	forOpposite             // like forTest, but negated
)

// The limits on call depth.
const (
	maxFrames   = 20000
	maxBuiltins = 200
)

// reserve grows the stack to at least size values.
func (c *Coroutine) reserve(m *Machine, size int) {
	if size > len(c.stack) {
		c.grow(m, size)
	}
}

func (c *Coroutine) grow(m *Machine, size int) {
	size = max(size, 2*len(c.stack), 64)
	stack := make([]Value, size)
	copy(stack, c.stack)
	c.stack = stack
	m.charge(size * valueBytes)
}

// enter calls the function at stack index at, whose arguments follow it. It stores wanted results
// at stack index results.
func (m *Machine) enter(c *Coroutine, at, args, results, wanted int) error {
	function, ok := c.stack[at].ref.(*Function)
	if !ok {
		handler := m.metamethod(&c.stack[at], "__call")
		if handler.ref == nil {
			return m.typeError("call", &c.stack[at], 0)
		}
		c.reserve(m, at+args+2)
		copy(c.stack[at+1:], c.stack[at:at+args+1])
		c.stack[at] = handler
		args++
		if function, ok = handler.ref.(*Function); !ok {
			return m.typeError("call", &handler, -1)
		}
	}
	if function.proto == nil {
		m.work -= builtinWork
		return m.run(c, function, function.builtin, c.stack[at+1:at+1+args:at+1+args], at+1+args, results, wanted)
	}
	if len(c.frames) >= maxFrames {
		return m.failed("stack overflow")
	}
	base, extra, parameters := at+1, 0, function.proto.parameters
	if function.proto.vararg {
		base, extra = at+1+args, max(0, args-parameters)
	}
	c.reserve(m, base+max(function.proto.registers, parameters)+spareRegisters)
	if function.proto.vararg {
		copy(c.stack[base:], c.stack[at+1:at+1+min(args, parameters)])
	}
	for i := args; i < parameters; i++ {
		c.stack[base+i] = Nil
	}
	c.frames = slices.Grow(c.frames, 1)
	c.push(function, at, base, results, wanted).extra = extra
	return nil
}

// isReadyFor reports whether a call of p at stack index at needs nothing but push. p is nil for a
// builtin.
func (c *Coroutine) isReadyFor(p *proto, at, args int) bool {
	return p != nil && !p.vararg && args >= p.parameters && at+p.registers+spareRegisters < len(c.stack) &&
		len(c.frames) < min(cap(c.frames), maxFrames)
}

// push adds the frame of a Lua function, for which c.frames must have room.
func (c *Coroutine) push(function *Function, start, base, results, wanted int) *frame {
	c.frames = c.frames[:len(c.frames)+1]
	f := &c.frames[len(c.frames)-1]
	f.proto, f.function, f.pc, f.start, f.base = function.proto, function, 0, start, base
	f.results, f.wanted, f.extra, f.tails, f.rest = results, wanted, 0, 0, 0
	return f
}

// popLua is pop for the frame of a Lua function, which has only two references to clear.
func (c *Coroutine) popLua() {
	f := &c.frames[len(c.frames)-1]
	f.proto, f.function = nil, nil
	c.frames = c.frames[:len(c.frames)-1]
}

// spareRegisters are reserved beyond a function's own registers, for calls of metamethods and
// iterators.
const spareRegisters = 4

// leave returns from the top frame.
func (m *Machine) leave(c *Coroutine, results []Value) error {
	f := &c.frames[len(c.frames)-1]
	at, wanted := f.results, f.wanted
	c.popLua()
	return m.deliver(c, at, wanted, results)
}

// deliver passes results to the caller.
func (m *Machine) deliver(c *Coroutine, at, wanted int, results []Value) error {
	if len(c.frames) == 0 {
		return m.endCoroutine(c, results)
	}
	switch wanted {
	case forBuiltin:
		return m.resume(c, results)
	case open:
		c.reserve(m, at+len(results))
		copy(c.stack[at:], results)
		c.top = at + len(results)
		return nil
	case forTest, forOpposite:
		f := &c.frames[len(c.frames)-1]
		f.branch(&f.proto.code[f.pc-1], (len(results) > 0 && results[0].Truth()) == (wanted == forTest))
		return nil
	}
	if wanted == 1 && len(results) > 0 {
		c.stack[at] = results[0]
		return nil
	}
	given := copy(c.stack[at:at+wanted], results)
	for i := given; i < wanted; i++ {
		c.stack[at+i] = Nil
	}
	return nil
}

// endCoroutine finishes the run, or passes the results to the resuming coroutine.
func (m *Machine) endCoroutine(c *Coroutine, results []Value) error {
	c.status = dead
	if c == m.main {
		m.results = append(m.results[:0], results...)
		m.finished = true
		return nil
	}
	return m.handOver(c.outer, results)
}

// handOver switches to a coroutine whose top frame waits for values.
func (m *Machine) handOver(to *Coroutine, values []Value) error {
	m.running, to.status = to, running
	return m.resume(to, values)
}

// switchTo starts a coroutine, or resumes it where it yielded.
func (m *Machine) switchTo(from, to *Coroutine, args []Value) error {
	from.status, to.status = normal, running
	to.outer, to.depth = from, from.depth+1
	m.running = to
	if len(to.frames) > 0 {
		return m.resume(to, args)
	}
	to.reserve(m, len(args)+1)
	copy(to.stack[1:], args)
	return m.enter(to, 0, len(args), 0, open)
}
