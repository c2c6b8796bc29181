package core

import (
	"strings"
	"testing"
)

const (
	popJob        = "local job = redis.call('lpop', KEYS[1]) "
	setUndeclared = "return redis.call('set', '{a}active', job)"
)

func TestScriptWritesADeclaredKeyOfAnySizeInAnOpenSlot(t *testing.T) {
	g := newReplicatedGroup(t, slicedScripts)
	g.must(0, "RPUSH a first second third "+strings.Repeat("x", 1<<20), ":4\r\n")
	g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
	g.nodes[0].open(scriptClient)
	pop := eval(popJob+"return job", "1", "a")
	g.nodes[0].send(scriptClient, pop+request("MULTI")+request("LPOP", "a")+pop+request("EXEC"))
	want := "$5\r\nfirst\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n$6\r\nsecond\r\n$5\r\nthird\r\n"
	if got := g.scriptOutcome(0); got != want {
		t.Errorf("the client got %q", got)
	}
}

func TestScriptWaitsForAnExternalMigrateInItsSlot(t *testing.T) {
	g := newUnreplicatedGroup(t, slicedScripts)
	h := g.nodes[0]
	g.must(0, "RPUSH a job", ":1\r\n")
	g.must(0, "SET {a}active none", replyOK)
	h.send(0, request("MIGRATE", "redis.example", "6379", "{a}active", "0", "500"))
	h.open(scriptClient)
	h.send(scriptClient, eval(popJob+setUndeclared, "1", "a"))
	h.step(&ServerAnswered{Number: h.takeCall().Number, Replies: [][]byte{[]byte("+OK"), []byte("+OK")}})
	if got := g.scriptOutcome(0); got != replyOK {
		t.Errorf("the script returned %q", got)
	}
}
