package lua

// Builtin is a function that is written in Go. It answers by Return, or has the machine do something first and goes on in another Builtin: see Call.Then.
type Builtin func(*Call) error

// Call is what a builtin is given. It is valid until the builtin returns.
type Call struct {
	Machine *Machine
	// Args are the arguments, or what the function has returned that the builtin has called for. They may be changed.
	Args    []Value
	results []Value
	// spare takes the next results, while the last ones are arguments.
	spare []Value
	next  next
	// err is the first thing that is wrong with the arguments.
	err error
}

// next is what a builtin wants to be done.
type next struct {
	kind      nextKind
	function  Value
	args      []Value
	coroutine *Coroutine
	then      Builtin
	caught    func(*Call, *Failure) error
}

type nextKind uint8

const (
	nextReturn nextKind = iota
	nextCall
	nextPause
	nextResume
	nextYield
)

// Push adds results.
func (c *Call) Push(values ...Value) { c.results = append(c.results, values...) }

// Return is Push for the end of a builtin.
func (c *Call) Return(values ...Value) error {
	c.Push(values...)
	return nil
}

// ReturnText adds a string to the results.
func (c *Call) ReturnText(text string) error { return c.Return(c.Machine.NewString(text)) }

// Then has a function called. The builtin goes on in then, with what it returns as arguments.
func (c *Call) Then(then Builtin, function Value, args ...Value) error {
	c.next = next{kind: nextCall, function: function, args: args, then: then}
	return nil
}

// Try is Then for a function that may fail. Then the builtin goes on in caught.
func (c *Call) Try(then Builtin, caught func(*Call, *Failure) error, function Value, args ...Value) error {
	c.next = next{kind: nextCall, function: function, args: args, then: then, caught: caught}
	return nil
}

// Pause lets the builtin go on in then when there is work left for it.
func (c *Call) Pause(then Builtin) error {
	c.next = next{kind: nextPause, then: then}
	return nil
}

// run lets a builtin do its part, or the next part of it. What it has the machine do is in a frame that waits for that.
func (m *Machine) run(c *Coroutine, function *Function, builtin Builtin, args []Value, f frame) error {
	call := &m.call
	call.Args, call.results, call.spare, call.next, call.err = args, call.spare[:0], call.results, next{}, nil
	err := builtin(call)
	m.work -= (len(args) + len(call.results)) / 2
	if err != nil {
		return err
	} else if call.err != nil {
		return call.err
	}
	then := &call.next
	if then.kind == nextReturn {
		return m.deliver(c, f.results, f.wanted, call.results)
	}
	if c.builtins >= maxBuiltins {
		return m.failed("C stack overflow")
	}
	f.function, f.then, f.caught = function, then.then, then.caught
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
		c.builtins-- // it is the only one, and does not hinder others
		c.status = suspended
		return m.handOver(c.outer, then.args)
	}
	return nil // it goes on when the run does
}

// builtinWork is what the call of a builtin counts.
const builtinWork = 4

// resume goes on with the builtin whose frame is on top.
func (m *Machine) resume(c *Coroutine, values []Value) error {
	f := c.pop()
	return m.run(c, f.function, f.then, values, frame{base: f.base, results: f.results, wanted: f.wanted})
}

// pop takes the frame of a builtin off the stack.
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

// Builtin returns a function of Lua that a builtin is behind.
func (m *Machine) Builtin(run Builtin) Value {
	return Value{ref: &Function{id: m.nextID(), builtin: run}}
}

// Library sets fields of a table to builtins.
func (m *Machine) Library(t *Table, functions []Entry) {
	for _, f := range functions {
		t.SetField(f.Name, m.Builtin(f.Run))
	}
}

// Entry is a function of a library.
type Entry struct {
	Name string
	Run  Builtin
}
