package script

import "github.com/ember-cluster/ember/core/lua"

// openSandbox installs the libraries and makes them and the globals read-only, so that one script
// cannot affect the next.
func (e *Engine) openSandbox() {
	m := e.machine
	m.Globals.SetField("redis", e.redisLibrary())
	m.Globals.SetField("cjson", newJSON(m))
	m.Globals.SetField("cmsgpack", messagePackLibrary(m))
	m.Globals.SetField("struct", structLibrary(m))
	m.Globals.SetField("bit", bitLibrary(m))
	m.Globals.SetField("pcall", m.Builtin(protectedCall))
	for _, library := range []string{"string", "table", "math", "coroutine", "redis", "cjson", "cmsgpack", "struct", "bit"} {
		m.Globals.Field(library).AsTable().Freeze()
	}
	m.StringMetatable().Freeze()
	guard := m.NewTable(0, 1)
	guard.SetField("__index", m.Builtin(func(c *lua.Call) error {
		return c.Fail("Script attempted to access nonexistent global variable '" + toString(c.Arg(2)) + "'")
	}))
	guard.Freeze()
	m.Globals.SetMetatable(guard)
	m.Globals.SetField("KEYS", m.NewTable(0, 0).Value())
	m.Globals.SetField("ARGV", m.NewTable(0, 0).Value())
	m.Globals.Freeze()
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
