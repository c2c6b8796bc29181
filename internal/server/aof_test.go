package server

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/internal/server/aof"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

// aofOf encodes commands that are separated by semicolons.
func aofOf(commands string) (encoded string) {
	for command := range strings.SplitSeq(commands, ";") {
		encoded += servertest.Encode(strings.Fields(command)...)
	}
	return encoded
}

const aofWall = 1_800_000_000_000

// convertFiles converts an AOF, and describes the resulting keys or the error.
func convertFiles(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	var file bytes.Buffer
	c := aof.Conversion{Path: aof.Find(dir, ".", "a"), Wall: aofWall, AllowTruncated: true, Progress: func(_, _ int64) error { return nil }}
	if err := c.WriteRDB(&file); err != nil {
		return err.Error()
	}
	var keys []string
	_, err := rdb.ReadEntries(bytes.NewReader(file.Bytes()), int64(file.Len()), func(e *rdb.Entry) error {
		keys = append(keys, fmt.Sprintf("%d/%s@%d", e.Database, e.Key, e.ExpireAt))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(keys)
	return "[" + strings.Join(keys, " ") + "]"
}

func TestAOFIsConverted(t *testing.T) {
	const manifest = "file a.1 seq 1 type h\nfile \"a 3\" seq 3 type i startoffset 0\nfile a.2 seq 2 type b\n"
	for _, c := range []struct {
		want  string
		files map[string]string
	}{
		{"[0/a@0 2/b@0]", map[string]string{"a": "#TS:1\r\n" + aofOf("SELECT 1;MSET b 1 c 2;DEL c;SWAPDB 1 2;SELECT 0;SET a 1")}},
		{"[0/kept@0]", map[string]string{"a": aofOf("SET kept 1 PXAT 1700000000000;PERSIST kept;SET gone 1 PXAT 1700000000000;INCR gone")}},
		{"[2/a@0]", map[string]string{"a": aofOf("SET a 1;MOVE a 2")}},
		{"[1/b@0]", map[string]string{"a": aofOf("SET a 1;FLUSHALL;SET b 1;COPY b b DB 1;FLUSHDB;FLUSHDB")}},
		{"[0/a@0 1/a@1900000000000]", map[string]string{"a": aofOf("SET a x;SET b 1;DEL b;SELECT 1;RPUSH a 1;PEXPIREAT a 1900000000000")}},
		{"[0/a@0 1/a@0]", map[string]string{"a": aofOf("SET a x" + strings.Repeat(";APPEND a x", 70) + ";MOVE a 1;RPUSH a 1")}},
		{"[0/relative@1800000005001]", map[string]string{"a": aofOf("SETEX relative 5 x")}},
		{"[0/s@0]", map[string]string{"a": aofOf("XADD s 1 f v;PEXPIREAT s 1700000000000;XADD s 2 f v;PERSIST s;XSETID s 3")}},
		{"[0/b@0]", map[string]string{"a.manifest": manifest, "a.2": aofOf("SET a 1;SELECT 1"), "a 3": aofOf("RENAME a b")}},
		{"no such file", map[string]string{"a.manifest": manifest, "a 3": ""}},
		{"a.2: at byte 0: the file is truncated", map[string]string{"a.manifest": manifest, "a.2": "*3\r\n", "a 3": ""}},
		{"invalid line", map[string]string{"a.manifest": "file ../a seq 1 type i\n"}},
		{"at byte 27: the file is damaged", map[string]string{"a": aofOf("SET a 1") + "\x00\x00" + aofOf("SET b 1")}},
		{"negative offset", map[string]string{"a": aofOf("ZADD a 1 x;ZRANGESTORE a a 0 1 BYSCORE LIMIT -1 1")}},
		{`cannot replay "JSON.SET"`, map[string]string{"a": aofOf("JSON.SET a . 1")}},
		{`cannot replay "LPUSH": WRONGTYPE`, map[string]string{"a": aofOf("SET a 1;LPUSH a 1")}},
	} {
		if got := convertFiles(t, c.files); !strings.Contains(got, c.want) {
			t.Errorf("%q gives %s, want %s", c.files, got, c.want)
		}
	}
}

// A transaction at the end of an AOF counts only if all of it is there.
func TestTruncatedAOF(t *testing.T) {
	head, tail := aofOf("SET a 1"), aofOf("MULTI;DEL a;SET b 1;EXEC")
	for size := 0; size < len(tail); size += 5 {
		if got := convertFiles(t, map[string]string{"a": head + tail[:size]}); got != "[0/a@0]" {
			t.Errorf("%q gives %s", tail[:size], got)
		}
	}
	if got := convertFiles(t, map[string]string{"a": head + tail}); got != "[0/b@0]" {
		t.Errorf("the whole transaction gives %s", got)
	}
}

func TestAOFWithIdempotentAdds(t *testing.T) {
	commands := "XADD s IDMP shop order 1-1 n 1;XADD s IDMP shop order 2-1 n 2;XADD s IDMPAUTO shop 3-1 n 3;XIDMPRECORD s till a 2-1"
	if got := convertFiles(t, map[string]string{"a": aofOf(commands)}); got != "[0/s@0]" {
		t.Errorf("got %s", got)
	}
}

// A server logs commands that would fail, or do something else, if a client sent them to Ember.
func TestAOFMeansWhatItsWriterMeant(t *testing.T) {
	const least = "-9223372036854775808"
	for _, c := range []struct{ commands, want string }{
		{"XADD s 1 f v;XADD s IDMP shop order * f v;XADD s IDMPAUTO shop * f v;XADD s 2 f v", "[0/s@0]"},
		{"XADD s 1 f v;XDEL s 1;XIDMPRECORD s shop order 1-0", "[0/s@0]"},
		{"XADD s 1 f v;XADD s 2 f v;XADD s MAXLEN = 3 LIMIT 1 3 f v;XTRIM s MAXLEN = 0 LIMIT 1;XSETID s 1", "[0/s@0]"},
		{"XADD s MAXLEN 0 9 f v;XSETID s 9 MAXDELETEDID 5;XSETID s 1;XSETID s 2 ENTRIESADDED " + least + " MAXDELETEDID 5", "[0/s@0]"},
		{"XGROUP CREATE s g 0 MKSTREAM ENTRIESREAD " + least, "[0/s@0]"},
		{"HSET h f v;HPEXPIREAT h 9223372036854775807 FIELDS 1 f", "[0/h@0]"},
		{"RPUSH l a;LSET l 4294967296 b;LREM l 1 b", "[]"},
		{"BITFIELD b OVERFLOW SAT SET i8 0 " + least + ";DELEX b IFEQ \x7f", "[]"},
		{"SET a 1 PXAT 999999999999;SET b 1;PEXPIREAT b 5000;INCR b", "[]"},
		{"SET a 1 EX 4000000000;SET b ex;SET b 1 IFEQ ex PXAT 1900000000000", "[0/a@5800000000001 0/b@1900000000000]"},
	} {
		if got := convertFiles(t, map[string]string{"a": aofOf(c.commands)}); got != c.want {
			t.Errorf("%q gives %s, want %s", c.commands, got, c.want)
		}
	}
}

// Redis 8.8 and Valkey 9.1 write these commands. The keys a, b and c are in slots 15495, 3300 and 7365.
func TestAOFWithAtomicMigrations(t *testing.T) {
	const payload = "\x00\x01v\x0e\x00" + "\x00\x00\x00\x00\x00\x00\x00"
	for _, c := range []struct{ commands, want string }{
		{"MSET a 1 b 1 c 1;TRIMSLOTS RANGES 2 3300 3300 15000 16383;RPUSH a 1", "[0/a@0 0/c@0]"},
		{"TRIMSLOTS RANGES 1 0 16384", "cannot replay"},
		{"TRIMSLOTS RANGES 1 0", "cannot replay"},
		{"RESTORE a 0 " + payload + "\x00 ABSTTL", "[0/a@0]"},
		{"RESTORE a 0 " + payload + "\x01 ABSTTL", "checksum are wrong"},
		{"CLUSTER SYNCSLOTS ESTABLISH SOURCE s NAME n SLOTSRANGE 0 4000;SET b 1;CLUSTER SYNCSLOTS FINISH STATE SUCCESS NAME n", "[0/b@0]"},
		{"MSET a 1 b 1;CLUSTER FLUSHSLOT 3300 ASYNC;CLUSTER SYNCSLOTS FINISH STATE FAILED NAME n MESSAGE m", "[0/a@0]"},
		{"MSET b 1 c 1;SELECT 3;MSET b 1 a 1;CLUSTER FLUSHSLOT 3300;CLUSTER FLUSHSLOT 7365;SET a 2;RPUSH b 1", "[3/a@0 3/b@0]"},
		{"CLUSTER FLUSHSLOT 16384", "cannot replay"},
	} {
		if got := convertFiles(t, map[string]string{"a": aofOf(c.commands)}); !strings.Contains(got, c.want) {
			t.Errorf("%q gives %s, want %s", c.commands, got, c.want)
		}
	}
}

func TestDamagedEndOfAOF(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a"), []byte(aofOf("SET a 1")+"garbage\r\n"), 0o666); err != nil {
		t.Fatal(err)
	}
	for limit, loads := range map[int64]bool{0: false, 9: false, 10: true} {
		c := aof.Conversion{Path: aof.Find(dir, ".", "a"), MaxDamaged: limit, Progress: func(_, _ int64) error { return nil }}
		if err := c.WriteRDB(new(bytes.Buffer)); (err == nil) != loads || loads && c.Ignored != 9 {
			t.Errorf("limit %d: ignored %d bytes, error %v", limit, c.Ignored, err)
		}
	}
}
