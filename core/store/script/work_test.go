package script

import "testing"

// callsPerSlice returns how often a statement runs in one slice of 100,000 units, up to 1000.
func callsPerSlice(t *testing.T, statement string) int {
	t.Helper()
	const setup = `local s, other, digits = ('x'):rep(2^18), ('x'):rep(2^18), ('1'):rep(2^18)
local blanks, set = (' '):rep(2^18), '[' .. s .. ']'
local list, broken, emptied, keyed = {}, {}, {}, {[s] = 1}
for i = 1, 7000 do list[i], broken[i] = i, i end
broken[7001] = type
for i = 1, 2^16 do emptied[i] = i end
for i = 1, 2^16 do emptied[i] = nil end
local json, packed = cjson.encode(list), cmsgpack.pack(list)
redis.log(0, 'ready')
for i = 1, 1000 do redis.log(0, ''); `
	host := &logCounter{}
	e := New(host, "7.0.15", 0)
	s, err := e.Add(setup+statement+" end", false)
	if err == nil {
		err = e.Start(s, nil, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	for host.lines == 0 && !e.Run(1) {
	}
	if e.Run(100_000) {
		if _, failure := e.machine.Results(); failure != nil {
			t.Fatalf("%s: %v", statement, failure)
		}
	}
	return host.lines - 1
}

// logCounter is a host that counts the calls of redis.log.
type logCounter struct {
	echoHost
	lines int
}

func (h *logCounter) Log(int, string) { h.lines++ }

// TestLargeOperationsEndTheSlice repeats operations that take at least tens of microseconds each.
// They must use up a slice quickly, also when they fail.
func TestLargeOperationsEndTheSlice(t *testing.T) {
	for _, statement := range []string{
		"redis.sha1hex(s)", "redis.call('ping', s)", "redis.call('ping', unpack(list))", "redis.log(0, s)",
		"redis.acl_check_cmd('ping', s)", "redis.error_reply(s)",
		"cjson.encode(list)", "pcall(cjson.encode, broken)", "cjson.decode(json)", "cjson.encode(emptied)",
		"cmsgpack.pack(list)", "cmsgpack.unpack(packed)",
		"struct.pack('c0', s)", "struct.size(blanks)", "struct.unpack(blanks, '')", "pcall(struct.unpack, 's', s)",
		"local _ = s .. s", "local _ = s == other", "local _ = s < other", "rawequal(s, other)",
		"local _ = keyed[other]", "tonumber(digits)", "tonumber(digits, 2)", "local _ = digits + 1",
		"s:reverse()", "s:upper()", "s:rep(2)", "s:byte(1, 7000)", "('%s'):format(s)", "('%.1s'):format(s)",
		"pcall(string.format, '%q%d', s)", "s:find('y', 1, true)", "('y'):find(set)", "('y'):gsub('y', s)",
		"s:gsub('^y', '')", "unpack(list)", "next(emptied)", "table.maxn(list)", "table.sort(list)",
		"table.concat(list)", "pcall(table.concat, broken)",
	} {
		if calls := callsPerSlice(t, statement); calls > 100 {
			t.Errorf("%s runs %d times in one slice", statement, calls)
		}
	}
}

// TestSmallOperationsStayCheap checks that an operation is not charged for the size of a value that
// it does not traverse.
func TestSmallOperationsStayCheap(t *testing.T) {
	for _, statement := range []string{
		"s:len()", "s:byte(5)", "s:sub(5, 6)", "s:find('x', 1, true)", "local _ = s == 'x'", "next(list)",
		"struct.unpack('B', s, 5)",
	} {
		if calls := callsPerSlice(t, statement); calls < 500 {
			t.Errorf("%s runs only %d times in one slice", statement, calls)
		}
	}
}
