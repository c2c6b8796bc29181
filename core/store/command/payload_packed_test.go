package command

import (
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/store/rdb"
)

// The compact encodings of servers before 7.0, and that of sets since 7.2, built from their
// documentation.
func TestRestoreAcceptsPackedEncodingsOfAllVersions(t *testing.T) {
	ziplist := "\x1e\x00\x00\x00\x19\x00\x00\x00\x04\x00" + "\x00\x01a" + "\x03\xf2" + "\x02\xfe\x80" + "\x03\xc0\x39\x30" + "\xff"
	ziplist = string(append([]byte{byte(len(ziplist))}, ziplist[1:]...))
	for name, test := range map[string]struct{ body, command, want string }{
		"zipmap": {
			body:    "\x09\x10\x02\x01a\x02\x00xy\x03bcd\x01\x01z\x00\xff",
			command: "HGETALL k", want: "*4\r\n$1\r\na\r\n$2\r\nxy\r\n$3\r\nbcd\r\n$1\r\nz\r\n",
		},
		"list in a ziplist": {
			body:    "\x0a" + string(rune(len(ziplist))) + ziplist,
			command: "LRANGE k 0 -1", want: "*4\r\n$1\r\na\r\n$1\r\n1\r\n$4\r\n-128\r\n$5\r\n12345\r\n",
		},
		"list of ziplists": {
			body:    "\x0e\x02" + string(rune(len(ziplist))) + ziplist + string(rune(len(ziplist))) + ziplist,
			command: "LLEN k", want: ":8\r\n",
		},
		"hash in a ziplist": {
			body:    "\x0d" + string(rune(len(ziplist))) + ziplist,
			command: "HGETALL k", want: "*4\r\n$1\r\na\r\n$1\r\n1\r\n$4\r\n-128\r\n$5\r\n12345\r\n",
		},
		"sorted set in a ziplist": {
			body:    "\x0c" + string(rune(len(ziplist))) + ziplist,
			command: "ZRANGE k 0 -1 WITHSCORES", want: "*4\r\n$1\r\na\r\n$1\r\n1\r\n$4\r\n-128\r\n$5\r\n12345\r\n",
		},
		"sorted set with texts for scores": {
			body:    "\x03\x03\x01a\x031.5\x01b\xfe\x01c\xff",
			command: "ZRANGE k 0 -1 WITHSCORES", want: "*6\r\n$1\r\nc\r\n$4\r\n-inf\r\n$1\r\na\r\n$3\r\n1.5\r\n$1\r\nb\r\n$3\r\ninf\r\n",
		},
		"intset": {
			body:    "\x0b\x0c\x02\x00\x00\x00\x02\x00\x00\x00\xff\xff\x07\x00",
			command: "SMEMBERS k", want: "*2\r\n$2\r\n-1\r\n$1\r\n7\r\n",
		},
		"hash of Redis 7.4 with fields that end": {
			body:    "\x18\x00\x80\x9f\x15\x9e\x01\x00\x00\x03\x00\x01a\x011\x01\x01b\x012\x03\x01c\x013",
			command: "HPEXPIRETIME k FIELDS 3 a b c", want: "*3\r\n:-1\r\n:1778479235072\r\n:1778479235074\r\n",
		},
		"hash of Redis 7.4 in a listpack": {
			body:    "\x19\x00\x80\x9f\x15\x9e\x01\x00\x00\x1d\x1d\x00\x00\x00\x06\x00\x81b\x02\x02\x01\xf4\x00\x80\x9f\x15\x9e\x01\x00\x00\x09\x81a\x02\x01\x01\x00\x01\xff",
			command: "HPEXPIRETIME k FIELDS 2 a b", want: "*2\r\n:-1\r\n:1778479235072\r\n",
		},
		"hash of Valkey 9": {
			body:    "\x16\x02\x01a\x011\xff\xff\xff\xff\xff\xff\xff\xff\x01b\x012\x00\x80\x9f\x15\x9e\x01\x00\x00",
			command: "HPEXPIRETIME k FIELDS 2 a b", want: "*2\r\n:-1\r\n:1778479235072\r\n",
		},
		"set in a listpack": {
			body:    "\x14\x0e\x0e\x00\x00\x00\x02\x00\x82hi\x03\xdf\xfe\x02\xff",
			command: "SMEMBERS k", want: "*2\r\n$2\r\nhi\r\n$2\r\n-2\r\n",
		},
	} {
		n := newTestNode()
		if reply := n.do([]byte("RESTORE"), []byte("k"), []byte("0"), rdb.AppendFooter([]byte(test.body))); string(reply) != replyOK {
			t.Errorf("%s: %q", name, reply)
			continue
		}
		if got := n.run(test.command); got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}

// A payload that is corrupt, empty or has a duplicate element is refused and changes nothing.
func TestRestoreRefusesDamagedCollections(t *testing.T) {
	for _, body := range []string{
		"\x04\x00", "\x02\x00", "\x01\x00", "\x05\x00", "\x02\x02\x01a\x01a", "\x04\x02\x01a\x01b\x01a\x01c", "\x02\x80\xff\xff\xff\xff\x01a",
		"\x04\x01\x01a", "\x05\x01\x01a\x00\x00\x00\x00\x00\x00\xf8\x7f", "\x0b\x0c\x03\x00\x00\x00\x02\x00\x00\x00\xff\xff\x07\x00",
		"\x14\x07\x07\x00\x00\x00\x00\x00\xff", "\x14\x0e\x0e\x00\x00\x00\x02\x00\x82hi\x03\xdf\xfe\x02\x00", "\x12\x01\x02\x01x", "\x0f\x00", "\x15\x00",
	} {
		n := newTestNode()
		n.run("SET k old")
		want := fmt.Sprintf("-%s\r\n", errDataFormat)
		if reply := n.do([]byte("RESTORE"), []byte("k"), []byte("0"), rdb.AppendFooter([]byte(body)), []byte("REPLACE")); string(reply) != want {
			t.Errorf("%q: %q", body, reply)
		}
		n.expect(t, "GET k", "$3\r\nold\r\n")
	}
}
