package lua

// Builtin is a Lua function implemented in Go. It either returns results with Call.Return, or asks
// the machine to call something and continues in another Builtin: see Call.Then.
type Builtin func(*Call) error

// Call is the context of a builtin. It is valid until the builtin returns.
type Call struct {
	Machine *Machine
	// Args are the arguments. In a continuation they are the results of the function that was
	// called. The builtin may modify them.
	Args    []Value
	results []Value
	// spare replaces results when the previous results may still be in use as arguments.
	spare []Value
	next  next
	// discarded is set if the caller ignores the results.
	discarded bool
	// err is the error for the first invalid argument.
	err error
}

// next is the action that a builtin asks the machine to take when it returns.
type next struct {
	kind      nextKind
	function  Value
	args      []Value
	coroutine *Coroutine
	then      Builtin
	caught    func(*Call, *Failure) error
	// buffered is the number of bytes that the builtin keeps in a buffer of its own meanwhile.
	buffered int
}

type nextKind uint8

const (
	nextReturn nextKind = iota
	nextCall
	nextPause
	nextResume
	nextYield
)

// Push appends values to the results.
func (c *Call) Push(values ...Value) {
	for i := range values { //nolint:staticcheck // faster than a bulk copy for the usual one or two
		c.results = append(c.results, values[i])
	}
}

// Discarded reports whether the caller ignores the results, so that they need not be built.
func (c *Call) Discarded() bool { return c.discarded }

// Return is Push for use in a return statement. It always returns nil.
func (c *Call) Return(values ...Value) error {
	c.Push(values...)
	return nil
}

// ReturnText appends a string to the results.
func (c *Call) ReturnText(text string) error { return c.Return(c.Machine.NewString(text)) }

// Then asks the machine to call function. The builtin continues in then, which receives the results
// as its arguments.
func (c *Call) Then(then Builtin, function Value, args ...Value) error {
	c.next = next{kind: nextCall, function: function, args: args, then: then}
	return nil
}

// thenKeeping is Then for a builtin that keeps a buffer, which counts towards the memory limit.
func (c *Call) thenKeeping(buffered int, then Builtin, function Value, args ...Value) error {
	c.next = next{kind: nextCall, function: function, args: args, then: then, buffered: buffered}
	return nil
}

// Try is like Then, but if the function fails, the builtin continues in caught.
func (c *Call) Try(then Builtin, caught func(*Call, *Failure) error, function Value, args ...Value) error {
	c.next = next{kind: nextCall, function: function, args: args, then: then, caught: caught}
	return nil
}

// Pause suspends the builtin. It continues in then as soon as the run has work left.
func (c *Call) Pause(then Builtin) error {
	c.next = next{kind: nextPause, then: then}
	return nil
}

// run calls a builtin or one of its continuations. base, results and wanted are as in a frame.
func (m *Machine) run(c *Coroutine, function *Function, builtin Builtin, args []Value, base, results, wanted int) error {
	m.call.results, m.call.spare = m.call.spare, m.call.results
	m.call.begin(args, wanted)
	err := builtin(&m.call)
	m.work -= (len(args) + len(m.call.results)) / 2
	if err != nil {
		return err
	}
	return m.conclude(c, function, base, results, wanted)
}

// callFrom is enter for an instruction. It reports whether the caller can continue at once, because
// a builtin has returned without touching the frames or moving the stack.
func (m *Machine) callFrom(c *Coroutine, at, args, wanted int) (stays bool, err error) {
	function, ok := c.stack[at].ref.(*Function)
	if !ok || function.proto != nil {
		return false, m.enter(c, at, args, at, wanted)
	}
	call, end := &m.call, at+1+args
	m.work -= builtinWork
	call.begin(c.stack[at+1:end:end], wanted)
	err = function.builtin(call)
	m.work -= (args + len(call.results)) / 2
	if err != nil {
		return false, err
	}
	returned := call.err == nil && call.next.kind == nextReturn
	if returned && wanted == open && len(call.results) == 1 {
		c.top = at + 1
		wanted = 1
	}
	if !returned || wanted == open || wanted > len(call.results) {
		return false, m.conclude(c, function, end, at, wanted)
	}
	for i := range wanted {
		c.stack[at+i] = call.results[i]
	}
	return m.work > 0, nil
}

// begin prepares the context for a builtin.
func (c *Call) begin(args []Value, wanted int) {
	c.Args, c.discarded = args, wanted == 0
	c.results = c.results[:0]
	if c.next.kind != nextReturn || c.err != nil {
		c.next, c.err = next{}, nil
	}
}

// conclude acts on what a builtin has left in its context.
func (m *Machine) conclude(c *Coroutine, function *Function, base, results, wanted int) error {
	switch call := &m.call; {
	case call.err != nil:
		return call.err
	case call.next.kind == nextReturn:
		return m.deliver(c, results, wanted, call.results)
	}
	return m.await(c, function, frame{base: base, results: results, wanted: wanted})
}

// await takes the action that a builtin has asked for, and pushes a frame that waits for the
// outcome.
func (m *Machine) await(c *Coroutine, function *Function, f frame) error {
	then := &m.call.next
	if c.builtins >= maxBuiltins {
		return m.failed("C stack overflow")
	}
	f.function, f.then, f.caught, f.buffered = function, then.then, then.caught, int32(then.buffered/bufferUnit)
	c.frames = append(c.frames, f)
	c.builtins++
	switch then.kind {
	case nextCall:
		c.reserve(m, f.base+len(then.args)+1)
		copy(c.stack[f.base+1:], then.args)
		c.stack[f.base] = then.function
		return m.enter(c, f.base, len(then.args), f.base, forBuiltin)
	case nextResume:
		return m.switchTo(c, then.coroutine, then.args)
	case nextYield:
		c.builtins-- // the yielding frame does not count as a call boundary
		c.status = suspended
		return m.handOver(c.outer, then.args)
	}
	return nil // nextPause: Run resumes the frame
}

// builtinWork is the fixed cost of calling a builtin.
const builtinWork = 4

// resume continues the builtin whose frame is on top.
func (m *Machine) resume(c *Coroutine, values []Value) error {
	f := c.pop()
	return m.run(c, f.function, f.then, values, f.base, f.results, f.wanted)
}

// pop removes the top frame and returns it.
func (c *Coroutine) pop() frame {
	last := len(c.frames) - 1
	f := c.frames[last]
	c.frames[last] = frame{}
	c.frames = c.frames[:last]
	if f.proto == nil && c.builtins > 0 {
		c.builtins--
	}
	return f
}

// Builtin wraps a Go function as a Lua function.
func (m *Machine) Builtin(run Builtin) Value {
	return Value{ref: &Function{id: m.nextID(), builtin: run}}
}

// Library stores builtins as fields of t.
func (m *Machine) Library(t *Table, functions []Entry) {
	for _, f := range functions {
		t.SetField(f.Name, m.Builtin(f.Run))
	}
}

// Entry is a named function of a library.
type Entry struct {
	Name string
	Run  Builtin
}
