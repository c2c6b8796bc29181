package script

import "github.com/ember-cluster/ember/core/store/lua"

// openSandbox installs the libraries and makes them and the globals read-only, so that one script
// cannot affect the next.
func (e *Engine) openSandbox() {
	m := e.machine
	m.Globals.SetField("redis", e.redisLibrary())
	m.Globals.SetField("server", m.Globals.Field("redis")) // Valkey's name for it
	m.Globals.SetField("os", osLibrary(m))
	m.Globals.SetField("cjson", newJSON(m))
	m.Globals.SetField("cmsgpack", messagePackLibrary(m))
	m.Globals.SetField("struct", structLibrary(m))
	m.Globals.SetField("bit", bitLibrary(m))
	m.Globals.SetField("pcall", m.Builtin(protectedCall))
	for _, library := range []string{"string", "table", "math", "coroutine", "redis", "os", "cjson", "cmsgpack", "struct", "bit"} {
		m.Globals.Field(library).AsTable().Freeze()
	}
	m.StringMetatable().Freeze()
	guard := m.NewTable(0, 1)
	guard.SetField("__index", m.Builtin(func(c *lua.Call) error {
		return c.Fail("Script attempted to access nonexistent global variable '" + toString(c.Arg(2)) + "'")
	}))
	guard.Freeze()
	m.Globals.SetMetatable(guard)
	e.keys, e.args = m.NewTable(0, 0), m.NewTable(0, 0)
	m.Globals.SetField("KEYS", e.keys.Value())
	m.Globals.SetField("ARGV", e.args.Value())
	m.Globals.Freeze()
}

// workPerSecond is about how many units of work a processor does in a second.
const workPerSecond = 60_000_000

// osLibrary returns the os library, which has only os.clock. That clock advances with the work of
// scripts, because the engine has no other.
//
// float: Lua numbers are doubles
func osLibrary(m *lua.Machine) lua.Value {
	t := m.NewTable(0, 1)
	t.SetField("clock", m.Builtin(func(c *lua.Call) error {
		return c.Return(lua.Number(float64(m.Spent()) / workPerSecond))
	}))
	return t.Value()
}

// protectedCall implements Redis's pcall, which returns the message of an error from redis.call
// rather than its table. Without arguments it tries to call true, as Redis does.
func protectedCall(c *lua.Call) error {
	if len(c.Args) == 0 {
		c.Args = []lua.Value{lua.True}
	}
	return c.Try(func(c *lua.Call) error {
		c.Push(lua.True)
		return c.Return(c.Args...)
	}, func(c *lua.Call, f *lua.Failure) error {
		if t := f.Value.AsTable(); t != nil {
			if text := t.Field("err"); text.IsText() {
				return c.Return(lua.False, text)
			}
		}
		return c.Return(lua.False, f.Value)
	}, c.Args[0], c.Args[1:]...)
}
