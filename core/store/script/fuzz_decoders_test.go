package script

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/resp"
)

// fuzzDecoder runs a script that decodes ARGV[1] and ARGV[2], and returns true unless it finds an
// inconsistency. It must not fail or panic.
func fuzzDecoder(t *testing.T, source string, args ...[]byte) {
	t.Helper()
	e := newTestEngine()
	e.SetMemoryLimit(16 * testLimit)
	s, err := e.Add(source, false)
	if err != nil || e.Start(s, nil, args) != nil {
		t.Fatal(err)
	}
	e.Run(wholeRun)
	w := resp.Writer{Protocol: 2}
	if e.Reply(&w); string(w.Buf) != ":1\r\n" && !strings.Contains(string(w.Buf), "not enough memory") {
		t.Errorf("%q: %q", args, w.Buf)
	}
}

// FuzzJSON checks that a decoded value survives encoding and decoding.
func FuzzJSON(f *testing.F) {
	for _, seed := range []string{`{"a":[1,2.5e3,null,true],"b":{}}`, `"\ud83d\ude00\n"`, `[0x1p3,-inf,nan]`, `[[[`, `"\u12`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		fuzzDecoder(t, `local ok, value = pcall(cjson.decode, ARGV[1])
if ok then ok, value = pcall(cjson.encode, value) end
return not ok or #cjson.encode(cjson.decode(value)) == #value`, text)
	})
}

// FuzzMessagePack checks that a decoded value can be encoded, and decoded again.
func FuzzMessagePack(f *testing.F) {
	for _, seed := range []string{"\x93\x01\xa1a\xc0", "\x81\xcb\x7f\xf8\x00\x00\x00\x00\x00\x01\x01", "\xdd\xff\xff\xff\xff", "\xdb\xff\xff\xff\xff", "\xd3\x80"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		fuzzDecoder(t, `local ok, value = pcall(cmsgpack.unpack, ARGV[1])
if not ok then return true end
local ok, again = pcall(cmsgpack.unpack, cmsgpack.pack(value))
return ok and type(again) == type(value) or again:find('table index is nil') ~= nil`, data)
	})
}

// FuzzStruct checks that struct.unpack never reads beyond its data.
func FuzzStruct(f *testing.F) {
	for _, format := range []string{">I2c0s", "!8bd", "i16xf", "dc0", "c2147483647"} {
		f.Add([]byte(format), []byte("\x00\x03abcde\x00fghijklmnopqrstuvwxyz"))
	}
	f.Fuzz(func(t *testing.T, format, data []byte) {
		fuzzDecoder(t, `local results = {pcall(struct.unpack, ARGV[1], ARGV[2])}
return not results[1] or results[#results] <= #ARGV[2] + 1`, format, data)
	})
}
