package command

import (
	"bytes"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/store/rdb"
)

// streamPayload holds the entries 1-1, 1-2 and 5-0 in a listpack, and streamID is the ID of one.
const (
	streamID      = "\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x02"
	streamPayload = "\x01\x10\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01>>\x00\x00\x00\x19\x00\x03\x01\x00\x01\x02\x01\x81a\x02\x81b\x02\x00\x01" +
		"\x02\x01\x00\x01\x00\x01\x01\x01\x02\x01\x05\x01\x02\x01\x00\x01\x01\x01\x03\x01\x04\x01\x05\x01\x00\x01\x04\x01\xdf\xff\x02\x01\x01\x81x\x02\x81y\x02\x06\x01\xff"
)

// TestRestoreAcceptsStreamsOfAllVersions restores the payloads of servers from 5.0 to 7.2.
func TestRestoreAcceptsStreamsOfAllVersions(t *testing.T) {
	const time = "\x00h\xe5\xcf\x8b\x01\x00\x00" // little-endian
	for name, test := range map[string]struct{ body, groups, pending string }{
		"5.0": {"\x0f" + streamPayload + "\x03\x05\x00\x01\x01g\x05\x00\x01" + streamID + time + "\x01\x01\x01c" + time + "\x01" + streamID, ":3\r\n$3\r\nlag\r\n:0", ":1"},
		"7.0": {"\x13" + streamPayload + "\x03\x05\x00\x01\x01\x00\x00\x03\x01\x01g\x01\x02\x02\x01" + streamID + time + "\x01\x01\x01c" + time + "\x01" + streamID, ":2\r\n$3\r\nlag\r\n:1", ":1"},
		"7.2": {"\x15" + streamPayload + "\x03\x05\x00\x01\x01\x00\x00\x03\x01\x01g\x01\x02\x02\x00\x01\x01c" + time + time + "\x00", ":2\r\n$3\r\nlag\r\n:1", ":0"},
	} {
		n := newTestNode()
		if reply := string(n.do([]byte("RESTORE"), []byte("k"), []byte("0"), rdb.AppendFooter([]byte(test.body)))); reply != replyOK {
			t.Errorf("%s: %q", name, reply)
			continue
		}
		n.check(t)
		n.expect(t, "XRANGE k 5 +", "*1\r\n*2\r\n$3\r\n5-0\r\n*2\r\n$1\r\nx\r\n$1\r\ny\r\n")
		if groups := n.run("XINFO GROUPS k"); !strings.Contains(groups, "entries-read\r\n"+test.groups) || !strings.Contains(groups, "pending\r\n"+test.pending) {
			t.Errorf("%s: %q", name, groups)
		}
	}
}

// FuzzRestore restores arbitrary bytes with a valid footer. An accepted value must survive a round
// trip through DUMP.
func FuzzRestore(f *testing.F) {
	for _, seed := range []string{
		"", "\x00", "\x00\x03abc", "\x00\xc0\x7f", "\x00\xc1\x00\x80", "\x00\xc2\x00\x00\x00\x80", "\x00\x40\x03abc",
		"\x00\x80\x00\x00\x00\x03abc", "\x00\x81\x00\x00\x00\x00\x00\x00\x00\x03abc", "\x00\xc3\x09\x15\x01aa\xe0\x08\x00\x01aa",
		"\x00\xc3\x02\x03\x20\x05", "\x00\xc3\x03\x80\x20\x00\x00\x00\xe0\xff\x00", "\x05\x00",
		"\x02\x02\x01a\x01b", "\x04\x01\x01a\x01b", "\x01\x02\x01a\x01a", "\x05\x01\x01a\x00\x00\x00\x00\x00\x00\xf8\x3f", "\x03\x02\x01a\x031.5\x01b\xfe",
		"\x0b\x0c\x02\x00\x00\x00\x02\x00\x00\x00\xff\xff\x07\x00", "\x14\x0e\x0e\x00\x00\x00\x02\x00\x82hi\x03\xdf\xfe\x02\xff",
		"\x09\x10\x02\x01a\x02\x00xy\x03bcd\x01\x01z\x00\xff", "\x12\x01\x01\x03abc",
		"\x13\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00", "\x0f" + streamPayload + "\x03\x05\x00\x00",
		"\x13" + streamPayload + "\x03\x05\x00\x01\x01\x00\x00\x03\x01\x01g\x01\x02\x02\x01" + streamID + "h\xe5\u03cb\x01\x00\x00\x01\x01\x01ch\xe5\u03cb\x01\x00\x00\x00\x01" + streamID,
		"\x15" + streamPayload + "\x03\x05\x00\x01\x01\x00\x00\x03\x01\x01g\x01\x02\x02\x00\x01\x01ch\xe5\u03cb\x01\x00\x00\x00\xff\xff\xff\xff\xff\xff\xff\xff\x00",
	} {
		f.Add([]byte(seed))
	}
	node := newTestNode()
	f.Fuzz(func(t *testing.T, body []byte) {
		node.restart(2)
		reply := string(node.do([]byte("RESTORE"), []byte("{k}1"), []byte("0"), rdb.AppendFooter(bytes.Clone(body))))
		if reply == "-"+string(errDataFormat)+"\r\n" {
			node.expect(t, "EXISTS {k}1", ":0\r\n")
			return
		}
		if reply != replyOK {
			t.Fatalf("%q: %q", body, reply)
		}
		value := node.run("DEBUG DIGEST-VALUE {k}1")
		dumped, _, err := resp.ReadValue(node.do([]byte("DUMP"), []byte("{k}1")), resp.ReplyLimits{})
		if err != nil {
			t.Fatal(err)
		}
		payload := bytes.Clone(dumped.Str)
		if reply := string(node.do([]byte("RESTORE"), []byte("{k}2"), []byte("0"), payload)); reply != replyOK {
			t.Fatalf("the payload %q of %q: %q", payload, value, reply)
		}
		if again := node.run("DEBUG DIGEST-VALUE {k}2"); again != value {
			t.Fatalf("%q came back as %q", value, again)
		}
		node.check(t)
	})
}
