package core

import (
	"slices"
	"strings"
	"testing"
)

// takeCall returns the node's pending CallServer.
func (h *harness) takeCall() Call {
	h.t.Helper()
	if len(h.calls) != 1 {
		h.t.Fatalf("%d calls", len(h.calls))
	}
	call := h.calls[0]
	h.calls = nil
	return call
}

// Exactly the keys that the other server accepted are deleted. Commands on the keys wait meanwhile.
func TestMigrateToExternalServer(t *testing.T) {
	const busy = "-BUSYKEY Target key name already exists."
	for name, test := range map[string]struct {
		options string
		replies []string
		failure CallFailure
		want    string
		left    string
	}{
		"all":         {"KEYS {a}1 {a}2", []string{"+OK", "+OK", "+OK"}, NoFailure, replyOK, ":0\r\n"},
		"copied":      {"COPY KEYS {a}1 {a}2", []string{"+OK", "+OK", "+OK"}, NoFailure, replyOK, ":2\r\n"},
		"one of them": {"KEYS {a}1 {a}2", []string{"+OK", busy, "+OK"}, NoFailure, "-ERR Target instance replied with error: " + busy[1:] + "\r\n", ":1\r\n"},
		"no password": {"AUTH x KEYS {a}1 {a}2", []string{"-ERR no", "+OK", "+OK", "+OK"}, NoFailure, "-ERR Target instance replied with error: ERR no\r\n", ":2\r\n"},
		"silence":     {"KEYS {a}1 {a}2", []string{"+OK", "+OK"}, RepliesMissing, "-IOERR error or timeout reading to target instance\r\n", ":1\r\n"},
		"cut off":     {"KEYS {a}1 {a}2", nil, RequestUnsent, "-IOERR error or timeout writing to target instance\r\n", ":2\r\n"},
		"nowhere":     {"KEYS {a}1 {a}2", nil, HostUnknown, "-IOERR error or timeout connecting to the client\r\n", ":2\r\n"},
	} {
		h := openHarness(t, testOptions())
		h.expect(0, "MSET {a}1 1 {a}2 2", replyOK)
		h.expect(0, "SET b 3", replyOK)
		h.expect(0, "PEXPIREAT {a}1 1767225700000", ":1\r\n")
		args := strings.Fields("MIGRATE redis.example 6379 _ 7 500 " + test.options)
		args[3] = ""
		h.send(0, request(args...)+request("PING"))
		call := h.takeCall()
		if call.Host != "redis.example" || call.Port != "6379" || call.Timeout.Milliseconds() != 500 || call.Replies != strings.Count(string(call.Request), "*") {
			t.Errorf("%s: the call is %+v", name, call)
		}
		for _, part := range []string{request("SELECT", "7"), "$14\r\nRESTORE-ASKING\r\n$4\r\n{a}1\r\n$13\r\n1767225700000\r\n", "ABSTTL"} {
			if !strings.Contains(string(call.Request), part) {
				t.Errorf("%s: %q lacks %q", name, call.Request, part)
			}
		}
		h.open(1)
		h.expect(1, "GET b", "$1\r\n3\r\n")
		h.send(1, request("EXISTS", "{a}1", "{a}2"))
		if got := h.take(0) + h.take(1); got != "" {
			t.Errorf("%s: got %q too early", name, got)
		}
		answer := &ServerAnswered{Number: call.Number, Failure: test.failure}
		for _, reply := range test.replies {
			answer.Replies = append(answer.Replies, []byte(reply))
		}
		h.step(answer)
		if got := h.take(0); got != test.want+"+PONG\r\n" {
			t.Errorf("%s: it says %q", name, got)
		}
		if got := h.take(1); got != test.left {
			t.Errorf("%s: there are %q", name, got)
		}
	}
}

func TestExternalMigrateBlocksANameOnlyInItsDatabase(t *testing.T) {
	h := standaloneHarness(t, standaloneOptions())
	h.converse(`
		0 SET a 0, MIGRATE redis.example 6379 a 0 500 => +OK`)
	first := h.takeCall()
	h.converse(`
		1 SELECT 1, SET a 1, MIGRATE redis.example 6379 a 1 500 => +OK +OK`)
	h.takeCall()
	h.step(&ServerAnswered{Number: first.Number, Replies: slices.Repeat([][]byte{[]byte("+OK")}, first.Replies)})
	h.converse(`
		0 SET a 2 => +OK +OK
		2 SELECT 1, SET a 3 => +OK`) // the second MIGRATE would delete this write
}

func TestExternalMigrateSendsOnlyCommittedValues(t *testing.T) {
	begin := func() *testGroup {
		g := newReplicatedGroup(t, everySecondSync)
		g.writeUncommitted()
		g.nodes[0].open(1)
		g.nodes[0].send(1, request("MIGRATE", "redis.example", "6379", "a", "0", "5000"))
		if g.settle(); len(g.nodes[0].calls) > 0 {
			t.Fatal("the key was sent before its commit")
		}
		return g
	}
	g := begin()
	g.unmute(0)
	g.pass(1)
	if call := g.nodes[0].takeCall(); !strings.Contains(string(call.Request), "uncommitted") {
		t.Errorf("after the commit, the request is %q", call.Request)
	}

	g = begin()
	g.waitFor("the replica takes over", func() bool { return g.nodes[1].node.store.Status.Primary })
	g.unmute(0)
	g.pass(2)
	if len(g.nodes[0].calls) > 0 {
		t.Error("a deposed primary has sent the key")
	}
	if !g.nodes[0].node.migration.HeldKeys.Empty() {
		t.Error("the key is still held")
	}
}
