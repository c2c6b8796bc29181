package lua

import (
	"strings"
	"testing"
)

// run runs a chunk to completion in slices of the given size, and returns its first result as a
// string.
func run(t *testing.T, m *Machine, source string, slice int) string {
	t.Helper()
	chunk, err := m.Compile("test", source)
	if err != nil {
		t.Fatal(err)
	}
	m.Start(m.Load(chunk))
	for !m.Run(slice) {
	}
	results, failure := m.Results()
	if failure != nil {
		return failure.Error()
	}
	if len(results) == 0 {
		return "nothing"
	}
	text, _ := m.Show(results[0]).AsText()
	return text
}

// TestBuiltinsCanCallLua makes builtins call Lua functions that are suspended at every instruction.
func TestBuiltinsCanCallLua(t *testing.T) {
	for source, want := range map[string]string{
		"return (('abc'):gsub('.', function(c) local s = '' for i = 1, 3 do s = s .. c end return s end))":                 "aaabbbccc",
		"local n = 0 table.foreach({1, 2, 3}, function(k, v) n = n + v end) return n":                                      "6",
		"local t = {3, 1, 2} table.sort(t, function(a, b) return a > b end) return t[1] .. t[2] .. t[3]":                   "321",
		"return select(2, pcall(function() return 'inner' end))":                                                           "inner",
		"return select(2, xpcall(function() error('x', 0) end, function(e) return e .. '!' end))":                          "x!",
		"return tostring(setmetatable({}, {__tostring = function() return 'shown' end}))":                                  "shown",
		"local f = coroutine.wrap(function(a) while true do a = coroutine.yield(a * 2) end end) return f(1) + f(2) + f(3)": "12",
		"local m = {__concat = function(a, b) return 'c' end} local t = setmetatable({}, m) return 'a' .. t .. 'b' .. 1":   "ac",
		"local m = {__lt = function() return true end} local t = setmetatable({}, m) return t < setmetatable({}, m)":       "true",
	} {
		for _, slice := range []int{1, 1 << 20} {
			if got := run(t, New(), source, slice); got != want {
				t.Errorf("%s in slices of %d: %q", source, slice, got)
			}
		}
	}
}

func TestDepthIsBounded(t *testing.T) {
	for source, want := range map[string]string{
		"local function f() return 1 + f() end return f()":                                              "stack overflow",
		"local function f() return pcall(f) end return (select(-1, f()))":                               "C stack overflow",
		"local t = {} setmetatable(t, {__index = t}) return t.x":                                        "loop in gettable",
		"local t = {} setmetatable(t, {__newindex = t}) t.x = 1":                                        "loop in settable",
		"local function f() return coroutine.wrap(f)() end return f()":                                  "C stack overflow",
		"return loadstring(('('):rep(300) .. '1' .. (')'):rep(300)) == nil":                             "true",
		"return select(2, loadstring('return ' .. ('{'):rep(300)))":                                     "too many syntax levels",
		"local s = 'local a' for i = 1, 250 do s = s .. ', a' .. i end return select(2, loadstring(s))": "more than 200 local variables",
	} {
		if got := run(t, New(), source, 1000); !strings.Contains(got, want) {
			t.Errorf("%s: %q", source, got)
		}
	}
}

// TestRunsAreDeterministic checks what Lua leaves unspecified: addresses, and the order of keys
// that are hashed by address.
func TestRunsAreDeterministic(t *testing.T) {
	const source = `local t, s = {}, '' for i = 1, 20 do t[{}] = i t[function() end] = -i end
for k, v in pairs(t) do s = s .. v .. tostring(k) end return s .. math.random() .. collectgarbage('count')`
	if a, b := run(t, New(), source, 10), run(t, New(), source, 1000); a != b {
		t.Errorf("%s\n%s", a, b)
	}
}

// The names are those of Lua 5.1, whose sort is written in C and so has no names to show.
func TestArgumentErrorsNameTheCallee(t *testing.T) {
	for _, test := range []struct{ source, want string }{
		{"for _ in next, 5 do end", "bad argument #1 to '(for generator)'"},
		{"table.sort({{}, {}}, math.max)", "bad argument #1 to '?'"},
	} {
		if got := run(t, New(), test.source, 1<<20); !strings.Contains(got, test.want) {
			t.Errorf("%s gives %q, want %q", test.source, got, test.want)
		}
	}
}

func TestTableDoesNotDoubleBeyondTheLimit(t *testing.T) {
	const limit = 2 << 20
	for _, add := range []string{"t[i] = i", "t[-i] = i", "table.insert(t, i)", "rawset(t, i, i)"} {
		m := New()
		m.SetMemoryLimit(limit)
		got := run(t, m, "t = {} return select(2, pcall(function() for i = 1, 1e6 do "+add+" end end))", 1<<20)
		if got != notEnoughMemory || m.Memory() > limit {
			t.Errorf("%s: got %q with %d bytes", add, got, m.Memory())
		}
	}
}
