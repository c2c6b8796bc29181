package script

import (
	"runtime"
	"strings"
	"testing"
)

// testLimit is a memory limit that scripts reach quickly.
const testLimit = 1 << 20

// TestLibrariesObeyTheMemoryLimit runs scripts that would each take hundreds of times the limit.
func TestLibrariesObeyTheMemoryLimit(t *testing.T) {
	const setup = `local s, many, shared, cycle = ('x'):rep(1e5), {}, {}, {}
for i = 1, 5000 do many[i] = s end
for i = 1, 15 do shared = {shared, shared, shared, shared} end
for i = 1, 8 do cycle[i] = cycle end
`
	for _, source := range []string{
		"cjson.encode(many)", "cjson.encode(shared)", "cjson.encode({(('\\1'):rep(5e5))})",
		"cjson.encode_sparse_array(false, 0) cjson.encode({[1e8] = 1})",
		"cjson.decode('[' .. ('{},'):rep(1e5) .. '1]')",
		"cmsgpack.pack(many)", "cmsgpack.pack(shared)", "cmsgpack.pack(cycle)", "cmsgpack.unpack(('\\144'):rep(5e5))",
		"struct.pack(('s'):rep(5000), unpack(many))", "struct.unpack(('b'):rep(3e5), ('x'):rep(3e5))",
		"string.format(('%s'):rep(5000), unpack(many))",
		"redis.call('ping', unpack(many))", "redis.log(0, unpack(many))",
		"return many", "return shared",
		"for i = 1, 1000 do many[i] = (s .. i):gmatch('x') end",
		"for i = 1, 1000 do many[i] = loadstring('return [[' .. s:sub(1e5 - 1e4) .. ']]') end",
		"for i = 1, 1000 do many[i] = coroutine.wrap(function(own) coroutine.yield() end) many[i](s .. i) end",
		"local function f(x) if x == 'a' then return s end return (('ab'):gsub('.', f)) end f()",
	} {
		e := newTestEngine()
		e.SetMemoryLimit(testLimit)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		reply := evaluate(e, setup+source, wholeRun)
		runtime.ReadMemStats(&after)
		if taken := (after.TotalAlloc - before.TotalAlloc) / testLimit; !strings.Contains(reply, "not enough memory") || taken > 8 {
			t.Errorf("%s: allocated %d times the limit, and replied %.80q", source, taken, reply)
		}
	}
}

func TestConcatenationAllocatesItsResultOnce(t *testing.T) {
	e := newTestEngine()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	reply := evaluate(e, "local s = ('x'):rep(1e6) return (s .. s .. 1.5 .. 'y'):sub(2e6)", wholeRun)
	runtime.ReadMemStats(&after)
	if taken := after.TotalAlloc - before.TotalAlloc; reply != "$5\r\nx1.5y\r\n" || taken > 4e6 {
		t.Errorf("allocated %d bytes for strings of 3 MB, and replied %.80q", taken, reply)
	}
}

func TestSubstringsDoNotKeepTheirStrings(t *testing.T) {
	for _, part := range []string{"s:sub(1, 2)", "s:match('..')", "s:match('(.).')", "struct.unpack('c2', s)", "cmsgpack.unpack_one('\\161' .. s)"} {
		e := newTestEngine()
		script, err := e.Add("local t = {} for i = 1, 100 do local s = ('x'):rep(1e5) t[i] = {"+part+"} end return t", false)
		if err != nil || e.Start(script, nil, nil) != nil {
			t.Fatal(part, err)
		}
		before := liveHeap()
		e.Run(wholeRun)
		if kept := liveHeap() - before; kept > 2<<20 {
			t.Errorf("%s: 100 short strings keep %d bytes", part, kept)
		}
		runtime.KeepAlive(e)
	}
}

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestJSONDepthIsCapped(t *testing.T) {
	for source, want := range map[string]string{
		"cjson.encode_max_depth(1e8) local t = {} t[1] = t return cjson.encode(t)": "excessive nesting (8001)",
		"cjson.decode_max_depth(1e8) return cjson.decode(('['):rep(1e5))":          "too many nested data structures (8001)",
	} {
		if reply := evaluate(newTestEngine(), source, wholeRun); !strings.Contains(reply, want) {
			t.Errorf("%s: %.80q", source, reply)
		}
	}
}

// The replies are those of Redis 8.8 and Valkey 9.1.
func TestNewerLibraries(t *testing.T) {
	for source, want := range map[string]string{
		"return server.call('ping')": "+PONG\r\n",
		"local start = os.clock() while os.clock() - start < 0.001 do end return 1":      ":1\r\n",
		"cjson.decode_array_with_array_mt(true) return cjson.encode(cjson.decode('[]'))": "$2\r\n[]\r\n",
		"return cjson.encode(setmetatable({a = 1, 5}, {__is_cjson_array = true}))":       "$3\r\n[5]\r\n",
	} {
		if reply := evaluate(newTestEngine(), source, wholeRun); reply != want {
			t.Errorf("%s: %q", source, reply)
		}
	}
}
