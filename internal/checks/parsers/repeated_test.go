package parsers

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/core/store/script"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server/bootstrap"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/simfile"
)

const (
	repetitions = 1_000_000
	// maxStack is a sixteenth of Go's default. Exceeding it ends the test binary.
	maxStack = 64 << 20
	// A parser may allocate allocatedPerByte for each byte of its input, and allocatedAnyway.
	allocatedPerByte = 1024
	allocatedAnyway  = 64 << 20
	// maxPiece limits the repeated bytes of a fuzzed input, because the fuzzer gives up on one after 10 s.
	maxPiece = 8
)

// shape describes the input prefix + opening × repetitions + middle + closing × repetitions.
type shape struct{ prefix, opening, middle, closing string }

func (s shape) expand() string {
	return s.prefix + strings.Repeat(s.opening, repetitions) + s.middle + strings.Repeat(s.closing, repetitions)
}

// parsers has a function for each parser, and the shapes that could make it recurse or take quadratic
// time. The functions ignore errors, because a parser may refuse such an input.
var parsers = []struct {
	name   string
	parse  func(t *testing.T, input string)
	shapes []shape
}{
	{"Lua", func(_ *testing.T, source string) { _, _ = newEngine().Add(source, false) }, []shape{
		{"local a=1 return ", "a+", "1", ""}, {"local a return ", "a and ", "1", ""}, {"local a if ", "a or ", "a then end", ""},
		{"return a", ".a", "", ""}, {"a", "()", "", ""}, {"a", ":a''", "", ""}, {"function a", ".a", "() end", ""},
		{"return ", "1<", "1", ""}, {"return ", "a..", "a", ""}, {"return ", "not ", "a", ""}, {"return ", "(", "1", ")"},
		{"return ", "{", "", "}"}, {"", "do ", "", "end "}, {"local a ", "a.b,", "a=1", ""}, {"return {", "1,", "}", ""},
	}},
	{"cjson", runWith("return cjson.decode(ARGV[1])"), []shape{{"", "[", "", "]"}, {"", `{"a":`, "1", "}"}}},
	{"cmsgpack", runWith("return cmsgpack.unpack(ARGV[1])"), []shape{{"", "\x91", "\x01", ""}, {"", "\x81\x01", "\x01", ""}}},
	{"struct", runWith("return struct.size(ARGV[1])"), []shape{{"", "b", "", ""}}},
	{"Lua pattern", runWith("return string.find(string.rep('a', 1e6), ARGV[1])"), []shape{
		{"", "a?", "", ""}, {"", "(", "a", ")"}, {"", "a-", "", ""},
	}},
	{"glob", func(_ *testing.T, pattern string) { command.MatchesPattern(pattern, []byte("aaaaaaaa")) }, []shape{
		{"", "*", "b", ""}, {"", "*a", "b", ""}, {"", "[", "", "]"},
	}},
	{"request", func(_ *testing.T, input string) { _, _, _ = new(resp.Parser).Next([]byte(input)) }, []shape{
		{"", "*1\r\n", "", ""}, {"*1000000\r\n", "$0\r\n\r\n", "", ""}, {"", "\r\n", "", ""},
	}},
	{"reply", func(_ *testing.T, input string) { _, _, _ = resp.ReadValue([]byte(input), resp.ReplyLimits{}) }, []shape{
		{"", "*1\r\n", ":1\r\n", ""}, {"", "|0\r\n", ":1\r\n", ""}, {"", "%1\r\n_\r\n", "_\r\n", ""},
	}},
	{"redirect", func(_ *testing.T, line string) { redirect.Parse([]byte(line)) }, []shape{{"MOVED 1 ", "[", ":1", ""}}},
	{"slots", func(_ *testing.T, text string) { _, _ = slots.ParseSet(text) }, []shape{{"", "1,", "1", ""}}},
	{"ACL file", loadUsers, []shape{{"user a ", "(", "", ")"}, {"user a", " ~a", "", ""}, {"user a", " (~a)", "", ""}}},
	{"configuration file", readConfiguration, []shape{{"", "\n", "", ""}, {"save", " 1 1", "", ""}, {"dir ", `"`, "", ""}}},
	{"nodes.conf", func(_ *testing.T, text string) { _, _ = bootstrap.ParseLayout(text, "") }, []shape{{"", "a ", "", ""}}},
	{"RDB file", readDump, []shape{{"REDIS0010", "\xfe\x00", "\xff", ""}, {"REDIS0010", "\xf8\x01", "\xff", ""}}},
	{"RESTORE payload", func(_ *testing.T, body string) { _, _ = rdb.ParsePayload(rdb.AppendFooter([]byte(body))) }, []shape{
		{"\x01\x80\x00\x0f\x42\x40", "\x01a", "", ""},
	}},
	{"mutation", func(_ *testing.T, data string) { _, _, _ = keyspace.DecodeMutation([]byte(data)) }, []shape{
		{"", string(byte(keyspace.Stage)) + "\x01", "", ""},
	}},
	{"topology", decodeTopology, []shape{{"", string(byte(topology.KindBatch)) + "\x01\x7f", "", ""}, {"", "\x01\x01", "", "\x00"}}},
	{"scenario file", parseScenario, []shape{{"", "\n", "", ""}, {"nodes ", "1,", "", ""}}},
	{"saved run", func(_ *testing.T, text string) { _, _ = sim.ParseScript(text) }, []shape{{"format 1\n1s crash hosts=", "a,", "a", ""}}},
}

// FuzzRepeatedPieces checks that a parser's stack is bounded, and that its memory is linear in its input.
func FuzzRepeatedPieces(f *testing.F) {
	for i, parser := range parsers {
		for _, s := range parser.shapes {
			f.Add(uint8(i), s.prefix, s.opening, s.middle, s.closing)
		}
	}
	defer debug.SetMaxStack(debug.SetMaxStack(maxStack))
	f.Fuzz(func(t *testing.T, which uint8, prefix, opening, middle, closing string) {
		parser := parsers[int(which)%len(parsers)]
		s := shape{prefix, opening[:min(len(opening), maxPiece)], middle, closing[:min(len(closing), maxPiece)]}
		t.Logf("%s: %q", parser.name, s)
		input := s.expand()
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		parser.parse(t, input)
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > allocatedAnyway+allocatedPerByte*uint64(len(input)) {
			t.Errorf("%d bytes are allocated for an input of %d", allocated, len(input))
		}
	})
}

// A script can also build deep values, or make a library function call it back many times.
func TestScriptsNeedLittleStack(t *testing.T) {
	longtest.Costly(t)
	defer debug.SetMaxStack(debug.SetMaxStack(maxStack))
	const chain = "local x for i = 1, 5e5 do local before = x x = %s end "
	// Garbage makes the machine count the memory that is in use.
	const garbage = "for i = 1, 300 do local s = string.rep('x', 1e6) end return 1"
	for _, source := range []string{
		strings.Replace(chain, "%s", "{before}", 1) + garbage,
		strings.Replace(chain, "%s", "function() return before end", 1) + garbage,
		strings.Replace(chain, "%s", "setmetatable({}, before)", 1) + garbage,
		strings.Replace(chain, "%s", "{before}", 1) + "pcall(cjson.encode, x) cmsgpack.pack(x) return 1",
		"string.gsub(string.rep('a', 1e6), '.', function() end) return 1",
		"string.gsub(string.rep('a', 1e6), '.', {}) return 1",
		"local function f() return coroutine.wrap(f)() end pcall(f) return 1",
		"local function f() return pcall(f) end f() return 1",
		"local a = 1 return " + strings.Repeat("a*", 19_000) + "1",
	} {
		if reply := run(source, ""); reply != ":1\r\n" {
			t.Errorf("%.100s: %.200s", source, reply)
		}
	}
}

// noCommands is the host of scripts that call no command.
type noCommands struct{ script.Host }

func newEngine() *script.Engine {
	e := script.New(noCommands{}, "7.0.15", 0)
	e.SetMemoryLimit(256 << 20)
	return e
}

// run returns the reply of a script, or "" if it takes too much work.
func run(source, argument string) string {
	e := newEngine()
	s, err := e.Add(source, false)
	if err == nil {
		err = e.Start(s, nil, [][]byte{[]byte(argument)})
	}
	if err != nil {
		return err.Error()
	}
	const work = 100 * repetitions
	w := resp.Writer{Protocol: 2}
	if e.Run(work) {
		e.Reply(&w)
	}
	return string(w.Buf)
}

func runWith(source string) func(*testing.T, string) {
	return func(_ *testing.T, argument string) { run(source, argument) }
}

func loadUsers(_ *testing.T, text string) {
	_ = acl.NewList(acl.NewCommands(nil, nil, command.MatchesPattern)).Load("users.acl", text)
}

func readConfiguration(t *testing.T, text string) {
	if lower := strings.ToLower(text); strings.Contains(lower, "include") || strings.Contains(lower, "file") {
		return // it would read any file
	}
	path := filepath.Join(t.TempDir(), "ember.conf")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	_, _ = config.Parse([]string{path}, io.Discard)
}

func readDump(_ *testing.T, file string) {
	_ = rdb.NewFileReader(bytes.NewReader([]byte(file)), int64(len(file))).Read(func(*keyspace.Mutation) error { return nil })
}

func decodeTopology(_ *testing.T, text string) {
	data := []byte(text)
	_, _ = topology.Decode(data)
	_, _ = topology.DecodeCommand(data)
	_, _ = topology.DecodeResult(data)
}

func parseScenario(_ *testing.T, text string) {
	if strings.Contains(text, "config=") {
		return // it would read any file
	}
	_, _ = simfile.Parse("a.sim", strings.Split(text, "\n"))
}
