package lua

func (m *Machine) openCoroutines() {
	library := m.NewTable(0, 8)
	m.Library(library, []Entry{
		{"create", func(c *Call) error { return c.Return(c.newCoroutine()) }},
		{"resume", coroutineResume}, {"running", coroutineRunning}, {"status", coroutineStatus}, {"wrap", coroutineWrap}, {"yield", coroutineYield},
	})
	m.Globals.SetField("coroutine", Value{ref: library})
}

func (c *Call) newCoroutine() Value {
	function := c.Function(1)
	if !c.Bad() && function.AsFunction().proto == nil {
		c.argumentFailed(1, "Lua function expected")
	}
	created := &Coroutine{id: c.Machine.nextID()}
	created.reserve(c.Machine, 1)
	created.stack[0] = function
	return Value{ref: created}
}

func (c *Call) coroutine(number int) *Coroutine {
	found, ok := c.Arg(number).ref.(*Coroutine)
	if !ok {
		c.argumentFailed(number, "coroutine expected")
	}
	return found
}

// switchTo asks the machine to start or resume a coroutine. It returns an error message, or "" on
// success.
func (c *Call) switchTo(to *Coroutine, args []Value, then Builtin, caught func(*Call, *Failure) error) string {
	if to.status != suspended {
		return "cannot resume " + to.status.String() + " coroutine"
	}
	if c.Machine.running.depth >= maxBuiltins {
		return "C stack overflow"
	}
	c.next = next{kind: nextResume, coroutine: to, args: args, then: then, caught: caught}
	return ""
}

func coroutineResume(c *Call) error {
	to := c.coroutine(1)
	if c.Bad() {
		return nil
	}
	message := c.switchTo(to, c.Args[1:], succeeded, func(c *Call, f *Failure) error { return c.Return(False, f.Value) })
	if message != "" {
		return c.Return(False, c.Machine.NewString(message))
	}
	return nil
}

func coroutineWrap(c *Call) error {
	created := c.newCoroutine()
	to := created.ref.(*Coroutine)
	return c.Return(c.Machine.capturing(new(capturingFunction), func(c *Call) error {
		message := c.switchTo(to, c.Args, func(c *Call) error { return c.Return(c.Args...) }, func(c *Call, f *Failure) error {
			if text, ok := toText(&f.Value); ok {
				return c.Fail(text)
			}
			return f
		})
		if message != "" {
			return c.Fail(message)
		}
		return nil
	}, created))
}

func coroutineYield(c *Call) error {
	from := c.Machine.running
	if from == c.Machine.main || from.builtins > 0 {
		return Plain("attempt to yield across metamethod/C-call boundary")
	}
	c.next = next{kind: nextYield, args: append([]Value(nil), c.Args...), then: func(c *Call) error { return c.Return(c.Args...) }}
	return nil
}

func coroutineRunning(c *Call) error {
	if c.Machine.running == c.Machine.main {
		return c.Return(Nil)
	}
	return c.Return(Value{ref: c.Machine.running})
}

func coroutineStatus(c *Call) error {
	if of := c.coroutine(1); !c.Bad() {
		return c.ReturnText(of.status.String())
	}
	return nil
}

func (s status) String() string { return [...]string{"suspended", "running", "normal", "dead"}[s] }
