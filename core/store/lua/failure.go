package lua

import (
	"cmp"
	"slices"
	"strconv"
)

// Failure is a Lua error. Its value can be of any type, but is usually a string.
type Failure struct {
	Value Value
	// Chunk and Line locate the error. Line is 0 if it did not occur in a chunk.
	Chunk string
	Line  int
	// located is set once Chunk and Line have been determined.
	located bool
}

func (f *Failure) Error() string {
	if text, ok := toText(&f.Value); ok {
		return text
	}
	return "(error object is a " + f.Value.Type() + " value)"
}

// failed returns an error whose message starts with the current source position.
func (m *Machine) failed(text string) error { return &Failure{Value: Text(m.Where(1) + text)} }

// Plain returns an error whose message has no source position.
func Plain(text string) error { return &Failure{Value: Text(text)} }

// Fail returns an error whose message starts with the position of the builtin's caller.
func (c *Call) Fail(text string) error { return c.Machine.failed(text) }

// Where returns the position of a caller as a prefix for error messages, or "" if the caller is not
// in a chunk. Level 1 is the builtin's caller, level 2 is its caller, and so on.
func (m *Machine) Where(level int) string {
	frames := m.running.frames
	for i := len(frames) - 1; i >= 0 && level > 0; i-- {
		f := &frames[i]
		if level--; level == 0 {
			if f.proto == nil || f.proto.hidden() {
				return ""
			}
			return f.proto.chunk + ":" + strconv.Itoa(f.currentLine()) + ": "
		}
		level -= f.tails // frames replaced by tail calls count as levels
	}
	return ""
}

func (f *frame) currentLine() int { return int(f.proto.lines[max(0, f.pc-1)]) }

// hidden reports whether the function is library code written in Lua, which errors do not mention.
func (p *proto) hidden() bool { return p.chunk == "" }

// raise unwinds the stack to the nearest frame that catches errors. If there is none, the run
// fails.
func (m *Machine) raise(err error) {
	failure := m.locate(err)
	for {
		c := m.running
		for len(c.frames) > 0 {
			f := c.pop()
			if f.caught == nil {
				continue
			}
			caught := failure
			err := m.run(c, f.function, func(call *Call) error { return f.caught(call, caught) }, nil, f.base, f.results, f.wanted)
			if err == nil {
				return
			}
			failure, c = m.locate(err), m.running
		}
		c.status = dead
		if c == m.main {
			m.failure, m.finished = failure, true
			return
		}
		m.running = c.outer // the resuming frame catches every error
		m.running.status = running
	}
}

// locate converts err to a Failure and records the current source position in it.
func (m *Machine) locate(err error) *Failure {
	failure, ok := err.(*Failure)
	if !ok {
		failure = &Failure{Value: Text(err.Error())}
	}
	for i := len(m.running.frames) - 1; i >= 0 && !failure.located; i-- {
		if f := &m.running.frames[i]; f.proto != nil && !f.proto.hidden() {
			failure.Chunk, failure.Line, failure.located = f.proto.chunk, f.currentLine(), true
		}
	}
	return failure
}

// typeError returns the error for an operation that v does not support. If operand is not negative,
// the message names that operand of the current instruction.
func (m *Machine) typeError(operation string, v *Value, operand int) error {
	what := "a " + v.Type() + " value"
	if named := m.operandName(operand); named.kind != unnamed {
		what = nameKinds[named.kind] + " '" + named.name + "' (" + what + ")"
	}
	return m.failed("attempt to " + operation + " " + what)
}

// operandName describes an operand of the current instruction.
func (m *Machine) operandName(operand int) operandName {
	frames := m.running.frames
	if len(frames) == 0 || operand < 0 {
		return operandName{}
	}
	f := &frames[len(frames)-1]
	if f.proto == nil {
		return operandName{}
	}
	at, found := slices.BinarySearchFunc(f.proto.names, f.pc-1, func(name operandName, pc int) int {
		return cmp.Or(cmp.Compare(int(name.pc), pc), cmp.Compare(int(name.operand), operand))
	})
	if !found {
		return operandName{}
	}
	return f.proto.names[at]
}

// ArgumentError returns the error for an invalid argument. Arguments are numbered from 1.
func (c *Call) ArgumentError(number int, text string) error {
	callee := c.Machine.calleeName()
	name := callee.name
	if callee.kind == methodName {
		number--
		if number == 0 {
			return c.Fail("calling '" + name + "' on bad self (" + text + ")")
		}
	}
	if name == "" {
		name = "?"
	}
	return c.Fail("bad argument #" + strconv.Itoa(number) + " to '" + name + "' (" + text + ")")
}

// calleeName describes the expression through which the current builtin was called.
func (m *Machine) calleeName() operandName {
	frames := m.running.frames
	if len(frames) == 0 || frames[len(frames)-1].proto == nil {
		return operandName{}
	}
	f := &frames[len(frames)-1]
	if f.proto.hidden() {
		return operandName{}
	}
	switch f.proto.code[max(0, f.pc-1)].op {
	case opCall, opTailCall:
		return m.operandName(0)
	case opForEach:
		return operandName{kind: localName, name: "(for generator)"}
	}
	return operandName{}
}

// Position returns the chunk and line being executed. The line is 0 if there is none.
func (m *Machine) Position() (chunk string, line int) {
	f := m.locate(&Failure{})
	return f.Chunk, f.Line
}
