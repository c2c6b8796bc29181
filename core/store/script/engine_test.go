package script

import (
	"bufio"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/resp"
)

// echoHost implements the few commands that the test scripts call.
type echoHost struct{ called int }

func (h *echoHost) Call(args [][]byte, reply *resp.Writer) {
	h.called++
	switch name := strings.ToLower(string(args[0])); {
	case name == "ping":
		reply.Simple("PONG")
	case name == "echo" && len(args) == 2:
		reply.Bulk(args[1])
	case name == "echo" || name == "get" || name == "incr":
		reply.Error("ERR Wrong number of args calling Redis command from script")
	default:
		reply.Error("ERR Unknown Redis command called from script")
	}
}

func (*echoHost) Log(int, string) {}

func (*echoHost) Allowed([][]byte) (allowed, known bool) { return true, true }

func newTestEngine() *Engine { return New(&echoHost{}, "7.0.15", 0) }

// evaluate runs a script to completion in slices of the given size, and returns its reply.
func evaluate(e *Engine, source string, slice int) string {
	w := resp.Writer{Protocol: 2}
	s, err := e.Add(source, false)
	if err == nil {
		err = e.Start(s, nil, nil)
	}
	if err != nil {
		w.Error(err.Error())
		return string(w.Buf)
	}
	for !e.Run(slice) {
	}
	e.Reply(&w)
	return string(w.Buf)
}

// wholeRun is more work than any test script needs.
const wholeRun = 1 << 30

// forEachAnswer calls check with each script in a file and Redis's recorded reply.
func forEachAnswer(t *testing.T, path string, check func(script, want string)) {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	count := 0
	for lines := bufio.NewScanner(file); lines.Scan(); {
		line := lines.Text()
		if line == "" || line[0] == '#' {
			continue
		}
		quoted, err := strconv.QuotedPrefix(line)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		source, _ := strconv.Unquote(quoted)
		want, err := strconv.Unquote(line[len(quoted)+1:])
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		check(source, want)
		count++
	}
	if count < 150 {
		t.Errorf("%s has %d scripts", path, count)
	}
}

// wrapped is the script that was used to evaluate each expression on Redis.
const wrapped = `local function go() return EXPRESSION end
local function list(...) local t = {} for i = 1, select('#', ...) do local v = select(i, ...) if type(v) == 'table' then v = 'table ' .. #v elseif type(v) == 'function' then v = 'function' else v = type(v) .. ' ' .. tostring(v) end t[i] = v end return t end
return list(pcall(go))`

// TestExpressionsMatchRedis evaluates each expression in one slice and in very short slices.
func TestExpressionsMatchRedis(t *testing.T) {
	for _, slice := range []int{wholeRun, 7} {
		e := newTestEngine()
		forEachAnswer(t, "testdata/expressions.txt", func(expression, want string) {
			got, _, _ := strings.Cut(evaluate(e, strings.Replace(wrapped, "EXPRESSION", expression, 1), slice), " script: ")
			if got != want {
				t.Errorf("%s in slices of %d\n got %.300q\nwant %.300q", expression, slice, got, want)
			}
		})
	}
}

func TestScriptsMatchRedis(t *testing.T) {
	for _, slice := range []int{wholeRun, 13} {
		e := newTestEngine()
		forEachAnswer(t, "testdata/scripts.txt", func(source, want string) {
			if got := evaluate(e, source, slice); got != want {
				t.Errorf("%s in slices of %d\n got %.300q\nwant %.300q", source, slice, got, want)
			}
		})
	}
}

// TestCacheKeepsLoadedScripts checks that only scripts from EVAL are evicted, in LRU order.
func TestCacheKeepsLoadedScripts(t *testing.T) {
	e := newTestEngine()
	loaded, err := e.Add("return 'loaded'", true)
	if err != nil {
		t.Fatal(err)
	}
	first, _ := e.Add("return 'first'", false)
	used, _ := e.Add("return 'used'", false)
	for i := range maxEvaluated - 1 {
		e.Find(used.Digest)
		if _, err := e.Add("return "+strconv.Itoa(i), false); err != nil {
			t.Fatal(err)
		}
	}
	if !e.Has(loaded.Digest) || e.Has(first.Digest) || !e.Has(strings.ToUpper(used.Digest)) {
		t.Errorf("loaded %t, first %t, used %t", e.Has(loaded.Digest), e.Has(first.Digest), e.Has(used.Digest))
	}
	if count, bytes := e.Scripts(); count != maxEvaluated+1 || bytes == 0 {
		t.Errorf("%d scripts in %d bytes", count, bytes)
	}
	e.Flush()
	if count, bytes := e.Scripts(); count != 0 || bytes != 0 || e.Find(loaded.Digest) != nil {
		t.Errorf("%d scripts in %d bytes after a flush", count, bytes)
	}
}

// TestScriptCanBeStoppedAnywhere stops endless scripts in different parts of the engine.
func TestScriptCanBeStoppedAnywhere(t *testing.T) {
	for _, source := range []string{
		"while true do end",
		"while true do pcall(function() while true do end end) end",
		"while true do pcall(error) end",
		"return string.find(('a'):rep(50), ('a?'):rep(50) .. ('a'):rep(50))",
		"return string.gsub(('a'):rep(50), ('a-'):rep(50) .. 'b', function() end)",
		"table.sort({3, 1, 2}, function() while true do end end)",
		"local t = setmetatable({}, {__index = function(t, k) return t[k + 1] end}) return pcall(function() return t[1] end)",
		"local f f = coroutine.wrap(function() while true do coroutine.yield() end end) while true do f() end",
		"while true do redis.call('ping') end",
	} {
		e := newTestEngine()
		s, err := e.Add(source, false)
		if err != nil {
			t.Fatal(err)
		}
		if err := e.Start(s, nil, nil); err != nil {
			t.Fatal(err)
		}
		for range 50 {
			if e.Run(10000) {
				if strings.Contains(source, "t[k + 1]") {
					break // it overflows the stack
				}
				t.Fatalf("%s has finished", source)
			}
		}
		e.Stop()
		if got := evaluate(e, "return 5", wholeRun); got != ":5\r\n" {
			t.Errorf("after %s: %q", source, got)
		}
	}
}

// TestMemoryIsBounded runs scripts that exceed the memory limit, at once or gradually, and one that
// only makes garbage.
func TestMemoryIsBounded(t *testing.T) {
	for source, want := range map[string]string{
		"return #string.rep('x', 2^40)":                                                                           "not enough memory",
		"local s = 'x' while true do s = s .. s end":                                                              "not enough memory",
		"local t = {} while true do t[#t + 1] = {} end":                                                           "not enough memory",
		"local t = {} while true do t[#t + 1] = 'x' .. #t end":                                                    "not enough memory",
		"local s = ('x'):rep(1000) while true do s = s:gsub('x', 'xx') end":                                       "not enough memory",
		"local t = {} for i = 1, 100000 do t[i] = 'xxxxxxxxxxxxxxx' end while true do t[1] = table.concat(t) end": "not enough memory",
		"local n = 0 for i = 1, 3000 do n = n + #(('x'):rep(10000) .. i) end return n":                            ":30",
		"local ok, e = pcall(function() local t = {} while true do t[#t + 1] = {} end end) return e":              "not enough memory",
	} {
		e := newTestEngine()
		e.machine.SetMemoryLimit(8 << 20)
		if got := evaluate(e, source, 1<<20); !strings.Contains(got, want) {
			t.Errorf("%s: %q", source, got)
		}
		if got := evaluate(e, "return 5", wholeRun); got != ":5\r\n" {
			t.Errorf("after %s: %q", source, got)
		}
	}
}

func BenchmarkRateLimiter(b *testing.B) {
	e := newTestEngine()
	s, err := e.Add(`local key, limit = KEYS[1], tonumber(ARGV[1])
local current = tonumber(redis.call('ECHO', '5'))
if current >= limit then return {0, current} end
redis.call('PING')
return {1, limit - current}`, true)
	if err != nil {
		b.Fatal(err)
	}
	var w resp.Writer
	keys, args := [][]byte{[]byte("key")}, [][]byte{[]byte("10")}
	for b.Loop() {
		w.Buf = w.Buf[:0]
		if err := e.Start(s, keys, args); err != nil {
			b.Fatal(err)
		}
		e.Run(wholeRun)
		e.Reply(&w)
	}
}

// The replies are those of Redis 8.8.
func TestScriptHeaders(t *testing.T) {
	for header, want := range map[string]string{
		`"lua" flags='no-writes'`: ":1",
		"lua\tflags=\r":           ":1",
		`lua flags="`:             "-ERR Invalid engine in script shebang",
		"lua\x00":                 "-ERR Invalid script shebang",
	} {
		if got := evaluate(newTestEngine(), "#!"+header+"\nreturn 1", wholeRun); got != want+"\r\n" {
			t.Errorf("%q: got %q, want %q", header, got, want)
		}
	}
}

// Earlier releases accepted these headers, although Redis refuses all but the last.
func TestLenientScriptHeaders(t *testing.T) {
	for _, header := range []string{
		"lua flags=no-writes,", "lua flags=,no-writes", "lua\vflags=no-writes", "lua\u00a0flags=no-writes",
		"lua" + strings.Repeat(" ", 70_000) + "flags=no-writes",
	} {
		source := "#!" + header + "\nreturn 1"
		if flags, err := parseShebang(source); err != nil || flags != Declared|NoWrites {
			t.Errorf("%.30q: got flags %v and error %v", header, flags, err)
		}
	}
}
