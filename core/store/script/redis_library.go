package script

import (
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/store/lua"
)

// redisLibrary returns the redis table.
func (e *Engine) redisLibrary() lua.Value {
	m := e.machine
	t := m.NewTable(0, 32)
	m.Library(t, []lua.Entry{
		{Name: "call", Run: func(c *lua.Call) error { return e.call(c, true) }},
		{Name: "pcall", Run: func(c *lua.Call) error { return e.call(c, false) }},
		{Name: "error_reply", Run: e.errorReply}, {Name: "status_reply", Run: e.statusReply},
		{Name: "sha1hex", Run: e.sha1Hex}, {Name: "log", Run: e.log}, {Name: "setresp", Run: e.setProtocol}, {Name: "set_repl", Run: e.setReplication},
		{Name: "acl_check_cmd", Run: e.checkCommand},
		// Scripts are always replicated by their effects.
		{Name: "replicate_commands", Run: func(c *lua.Call) error { return c.Return(lua.True) }},
		// There is no debugger.
		{Name: "breakpoint", Run: func(c *lua.Call) error { return c.Return(lua.False) }},
		{Name: "debug", Run: func(*lua.Call) error { return nil }},
	})
	e.setConstants(t)
	return t.Value()
}

// setConstants defines the log levels, the replication flags and the version.
func (e *Engine) setConstants(t *lua.Table) {
	m := e.machine
	for _, constant := range []struct {
		name  string
		value int
	}{
		{"LOG_DEBUG", 0}, {"LOG_VERBOSE", 1}, {"LOG_NOTICE", 2}, {"LOG_WARNING", 3},
		{"REPL_NONE", 0}, {"REPL_AOF", 1}, {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2}, {"REPL_ALL", 3},
	} {
		t.SetField(constant.name, lua.Int(constant.value))
	}
	t.SetField("SERVER_NAME", m.NewString("redis"))
	t.SetField("REDIS_VERSION", m.NewString(e.version))
	number := 0
	for part := range strings.SplitSeq(e.version, ".") {
		digits, _ := strconv.Atoi(part)
		number = number<<8 | digits
	}
	t.SetField("REDIS_VERSION_NUM", lua.Int(number))
}

// raised returns an error that scripts catch as a table with an err field.
func (e *Engine) raised(text string) error { return &lua.Failure{Value: e.errorTable(text)} }

// call implements redis.call, which raises errors, and redis.pcall, which returns them as tables.
func (e *Engine) call(c *lua.Call, raise bool) error {
	refuse := func(text string) error {
		if raise {
			return e.raised(text)
		}
		return c.Return(e.errorTable(text))
	}
	if len(c.Args) == 0 {
		return refuse("ERR Please specify at least one argument for this redis lib call")
	}
	size, err := e.chargeArguments(c)
	if err != nil {
		return err
	}
	args, ok := e.arguments.convert(c.Args, size)
	if !ok {
		return refuse("ERR Lua redis lib command arguments must be strings or integers")
	}
	e.reply.Reset()
	e.reply.Protocol = e.protocol
	e.host.Call(args, &e.reply)
	if cap(e.reply.Buf) > maxKeptReply {
		defer func() { e.reply.Buf = nil }()
	}
	e.machine.Charge(len(e.reply.Buf) / bytesPerWork)
	if e.reply.Overflowed || len(e.reply.Buf) > e.limit { // fail before the values take several times as much
		return noMemory()
	}
	if raise && e.reply.Buf[0] == '-' {
		return e.raised(strings.TrimSuffix(string(e.reply.Buf[1:]), "\r\n"))
	}
	if c.Discarded() {
		return nil
	}
	v, _ := e.value(e.reply.Buf)
	return c.Return(v)
}

// maxKeptReply is the largest reply buffer that is kept for the next call.
const maxKeptReply = 64 << 10

// The costs of library functions, in units of one instruction.
const (
	// callWork is the fixed cost of a call into the host.
	callWork = 50
	// argumentWork is the cost of each argument: a command typically looks up or stores each one.
	argumentWork = 16
	// bytesPerWork is the number of argument or reply bytes that cost one unit.
	bytesPerWork = 16
	// hashedBytesPerWork is the number of bytes that SHA-1 processes for one unit.
	hashedBytesPerWork = 8
)

// chargeArguments charges for a call into the host, and returns an upper bound on the total length
// of the arguments. It fails if their copies would exceed the memory limit by themselves, which
// takes a string that is passed many times.
func (e *Engine) chargeArguments(c *lua.Call) (size int, err error) {
	work, numbers := callWork, 0
	for i := range c.Args {
		text, isText := c.Args[i].AsText()
		if !isText {
			numbers++
		}
		work += argumentWork + len(text)/bytesPerWork
		if size += len(text); size > e.limit {
			return size, noMemory()
		}
	}
	e.machine.Charge(work)
	return size + numbers*numberBytes, nil
}

func (e *Engine) errorReply(c *lua.Call) error {
	text, ok := c.Arg(1).AsText()
	if !ok || len(c.Args) != 1 {
		return c.Return(e.errorTable("ERR wrong number or type of arguments"))
	}
	text = strings.TrimPrefix(text, "-")
	if !strings.Contains(text, " ") {
		text = "ERR " + text
	}
	return c.Return(e.errorTable(text))
}

func (e *Engine) statusReply(c *lua.Call) error {
	if len(c.Args) != 1 || !c.Args[0].IsText() {
		return c.Return(e.errorTable("ERR wrong number or type of arguments"))
	}
	return c.Return(e.tagged("ok", c.Args[0]))
}

func (e *Engine) sha1Hex(c *lua.Call) error {
	if len(c.Args) != 1 {
		return e.raised("ERR wrong number of arguments")
	}
	text := ""
	if v := c.Args[0]; v.IsText() || v.Type() == "number" {
		text = toString(v)
	}
	e.machine.Charge(argumentWork + len(text)/hashedBytesPerWork)
	return c.ReturnText(Digest(text))
}

func (e *Engine) log(c *lua.Call) error {
	if len(c.Args) < 2 {
		return e.raised("ERR redis.log() requires two arguments or more.")
	}
	if c.Args[0].Type() != "number" {
		return e.raised("ERR First argument must be a number (log level).")
	}
	level := c.Int(1)
	if level < 0 || level > 3 {
		return e.raised("ERR Invalid debug level.")
	}
	var words []string
	for _, arg := range c.Args[1:] {
		if arg.IsText() || arg.Type() == "number" {
			words = append(words, toString(arg))
		}
	}
	if _, err := e.chargeArguments(c); err != nil {
		return err
	}
	e.host.Log(level, strings.Join(words, " "))
	return nil
}

func (e *Engine) setProtocol(c *lua.Call) error {
	if len(c.Args) != 1 {
		return e.raised("ERR redis.setresp() requires one argument.")
	}
	n, _ := c.Args[0].AsNumber() //float: it has to be one of two integers
	if n != 2 && n != 3 {
		return e.raised("ERR RESP version must be 2 or 3.")
	}
	e.protocol = int(n) //float: an integer
	return nil
}

// setReplication implements redis.set_repl. It validates its argument like Redis and ignores it: a
// script's writes are always logged and replicated.
func (e *Engine) setReplication(c *lua.Call) error {
	if len(c.Args) != 1 {
		return e.raised("ERR redis.set_repl() requires one argument.")
	}
	if to := c.Int(1); !c.Bad() && to&^3 != 0 {
		return e.raised("ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	}
	return nil
}

func (e *Engine) checkCommand(c *lua.Call) error {
	if len(c.Args) == 0 {
		return e.raised("ERR Please specify at least one argument for this redis.acl_check_cmd() call")
	}
	if _, err := e.chargeArguments(c); err != nil {
		return err
	}
	args := make([][]byte, len(c.Args))
	for i := range args {
		args[i] = []byte(c.Text(i + 1))
	}
	if c.Bad() {
		return e.raised("ERR redis.acl_check_cmd() arguments must be strings or integers")
	}
	allowed, known := e.host.Allowed(args)
	if !known {
		return e.raised("ERR Invalid command passed to redis.acl_check_cmd()")
	}
	return c.Return(lua.Boolean(allowed))
}
