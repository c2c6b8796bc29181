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

// A blocked command changes no key that is being sent, and goes on once the other server has
// answered.
func TestBlockedCommandWaitsForExternalMigrate(t *testing.T) {
	for answer, want := range map[string]string{"+OK": "*1\r\n$1\r\nx\r\n", "-ERR no": "*2\r\n$3\r\nold\r\n$1\r\nx\r\n"} {
		h := openHarness(t, testOptions())
		h.open(1)
		h.open(2)
		h.expect(0, "RPUSH {a}list old", ":1\r\n")
		h.send(1, request("BLMOVE", "{a}queue", "{a}list", "LEFT", "RIGHT", "0"))
		h.send(2, request("MIGRATE", "redis.example", "6379", "{a}list", "0", "500"))
		call := h.takeCall()
		h.expect(0, "RPUSH {a}queue x", ":1\r\n")
		if got := h.take(1); got != "" {
			t.Errorf("%s: BLMOVE got %q while its destination was being sent", answer, got)
		}
		h.step(&ServerAnswered{Number: call.Number, Replies: [][]byte{[]byte("+OK"), []byte(answer)}[2-call.Replies:]})
		if got := h.take(1); got != "$1\r\nx\r\n" {
			t.Errorf("%s: BLMOVE got %q", answer, got)
		}
		h.expect(0, "LRANGE {a}list 0 -1", want)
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

func TestScriptWaitsForExternalMigrateInAnotherDatabase(t *testing.T) {
	for name, test := range map[string]struct{ command, source, reply, value string }{
		"copy":   {"EVAL", "return redis.call('copy', KEYS[1], KEYS[1], 'db', 1, 'replace')", ":1\r\n", "$3\r\nnew\r\n"},
		"move":   {"EVAL", "return redis.call('move', KEYS[1], 1)", ":1\r\n", "$3\r\nnew\r\n"},
		"select": {"EVAL", "redis.call('select', 1) return redis.call('set', KEYS[1], 'set')", "+OK\r\n", "$3\r\nset\r\n"},
		"swap":   {"EVAL", "redis.call('swapdb', 0, 1) return redis.call('set', KEYS[1], 'set')", "+OK\r\n", "$3\r\nnew\r\n"},
		"read":   {"EVAL_RO", "redis.call('select', 1) return redis.call('exists', KEYS[1])", ":0\r\n", "$-1\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			h := standaloneHarness(t, standaloneOptions())
			h.converse(`
				0 SET k new => +OK
				1 SELECT 1, SET k old, MIGRATE redis.example 6379 k 1 500 => +OK +OK`)
			call := h.takeCall()
			h.send(0, request(test.command, test.source, "1", "k"))
			if got := h.take(0); got != "" {
				t.Fatalf("the script replied %q while the key was being sent", got)
			}
			h.step(&ServerAnswered{Number: call.Number, Replies: slices.Repeat([][]byte{[]byte("+OK")}, call.Replies)})
			if got := h.take(0); got != test.reply {
				t.Errorf("the script replied %q, want %q", got, test.reply)
			}
			h.expect(1, "GET k", "+OK\r\n"+test.value)
		})
	}
}

// MIGRATE deletes its key after the transaction has ended, so it would delete a later write too.
func TestTransactionCannotWriteAMigratedKeyAcrossDatabases(t *testing.T) {
	const refused = "-ERR A MIGRATE of this transaction"
	const copies = "return redis.call('copy', KEYS[1], KEYS[1], 'db', 1, 'replace')"
	selectFirst := request("SELECT", "0")
	for name, test := range map[string]struct{ commands, reply string }{
		"set":            {request("SET", "k", "lost"), refused},
		"copy":           {selectFirst + request("COPY", "k", "k", "DB", "1", "REPLACE"), refused},
		"move":           {selectFirst + request("MOVE", "k", "1"), refused},
		"script":         {eval("return redis.call('set', KEYS[1], 'lost')", "1", "k"), refused},
		"script copies":  {selectFirst + eval(copies, "1", "k"), "-ERR Script attempted to access a non local key"},
		"other database": {selectFirst + request("APPEND", "k", "er"), ":5\r\n"},
		"other key":      {selectFirst + request("COPY", "j", "j", "DB", "1"), ":1\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			h := standaloneHarness(t, standaloneOptions())
			h.converse(`
				1 SELECT 1, SET k old => +OK +OK
				0 MSET k new j new, MULTI, SELECT 1, MIGRATE redis.example 6379 k 1 500 => +OK +OK +QUEUED +QUEUED`)
			h.send(0, test.commands+request("EXEC"))
			call := h.takeCall()
			h.step(&ServerAnswered{Number: call.Number, Replies: slices.Repeat([][]byte{[]byte("+OK")}, call.Replies)})
			if got := h.take(0); !strings.Contains(got, test.reply) {
				t.Errorf("the transaction replied %q, want %q in it", got, test.reply)
			}
		})
	}
}

// The receiver of a key may never answer, so only a command that can change the key waits for it.
func TestFunctionLoadDoesNotWaitForKeysInTransit(t *testing.T) {
	h := openHarness(t, testOptions())
	h.open(1)
	h.expect(0, "SET a 1", replyOK)
	h.send(1, request("MIGRATE", "redis.example", "6379", "a", "0", "500"))
	h.send(0, request("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() end)")+request("FLUSHALL"))
	if got := h.take(0); got != "$3\r\nlib\r\n" {
		t.Errorf("FUNCTION LOAD and FLUSHALL got %q, want only the name of the library", got)
	}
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
