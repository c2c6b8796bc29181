package core

import (
	"strings"
	"testing"
)

const (
	popJob        = "local job = redis.call('lpop', KEYS[1]) "
	setUndeclared = "return redis.call('set', '{a}active', job)"
	errUndone     = "-TRYAGAIN The script was stopped and its writes were undone"
)

// newGroupWithOpenQueue returns a replicated shard whose slot of the list a is migrating to node 2.
func newGroupWithOpenQueue(t *testing.T) *testGroup {
	g := newReplicatedGroup(t, slicedScripts)
	g.must(0, "RPUSH a job", ":1\r\n")
	g.must(0, "EXPIRE a 1000", ":1\r\n")
	g.must(0, "HSET {a}stats taken 0", ":1\r\n")
	g.must(0, "PFADD {a}seen job", ":1\r\n")
	g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
	g.nodes[0].open(scriptClient)
	return g
}

func TestScriptInAnOpenSlotTakesEffectWholeOrNotAtAll(t *testing.T) {
	count := "redis.call('hincrby', '{a}stats', 'taken', 1) "
	for name, commands := range map[string]string{
		"declared":         eval(popJob+setUndeclared, "1", "a"),
		"no key declared":  eval("local job = redis.call('lpop', 'a') " + setUndeclared),
		"two keys":         eval(popJob+count+setUndeclared, "1", "a"),
		"one key twice":    eval(popJob+count+count+setUndeclared, "1", "a"),
		"cached count":     eval(popJob+"redis.call('pfcount', '{a}seen') "+setUndeclared, "1", "a"),
		"slow":             eval(popJob+longLoop+setUndeclared, "1", "a"),
		"catches errors":   eval(popJob+"while true do pcall(redis.call, 'set', '{a}active', job) "+count+"end", "1", "a"),
		"in a transaction": request("MULTI") + eval(popJob+setUndeclared, "1", "a") + request("RPUSH", "a", "next") + request("EXEC"),
	} {
		t.Run(name, func(t *testing.T) {
			g := newGroupWithOpenQueue(t)
			before := g.digestOfA(0)
			g.nodes[0].send(scriptClient, commands)
			if got := g.scriptOutcome(0); !strings.Contains(got, errUndone) {
				t.Errorf("the script returned %q", got)
			}
			if g.digestOfA(0) != before || g.digestOfA(1) != before {
				t.Error("the keys have changed")
			}
			g.expect(0, "EXPIRE a 2000 NX", ":0\r\n")
		})
	}
}

// The reply to the first command is already written, so the client must not get all of EXEC's.
func TestUndoneTransactionThatHasWrittenGetsNoReply(t *testing.T) {
	for _, delay := range []string{"", longLoop} {
		g := newGroupWithOpenQueue(t)
		before, h := g.digestOfA(0), g.nodes[0]
		script := eval(popJob+delay+setUndeclared, "1", "a")
		h.send(scriptClient, request("MULTI")+request("RPUSH", "a", "next")+script+request("EXEC")+request("PING"))
		if got := g.scriptOutcome(0); strings.Contains(got, "TRYAGAIN") || strings.Contains(got, "PONG") || !h.closed[scriptClient] {
			t.Errorf("the client got %q, closed: %t", got, h.closed[scriptClient])
		}
		if g.digestOfA(0) != before {
			t.Error("the keys have changed")
		}
	}
}

func TestUndoDeletesAKeyThatTheScriptCreatedAtTheTarget(t *testing.T) {
	g := newGroupWithOpenQueue(t)
	g.nodes[2].open(scriptClient)
	g.nodes[2].send(scriptClient, request("ASKING")+eval("redis.call('set', KEYS[1], 1) return redis.call('lpop', 'a')", "1", "{a}new"))
	if got := g.scriptOutcome(2); !strings.Contains(got, errUndone) {
		t.Errorf("the script returned %q", got)
	}
	g.expect(2, "CLUSTER COUNTKEYSINSLOT 15495", ":0\r\n")
}

func TestScriptWritesNoLargeKeyInAnOpenSlot(t *testing.T) {
	g := newGroupWithOpenQueue(t)
	g.must(0, "RPUSH a "+strings.Repeat("x", 1<<20), ":2\r\n")
	transaction := request("MULTI") + request("LPOP", "a") + eval("return 1") + request("EXEC")
	for _, commands := range []string{eval(popJob, "1", "a"), transaction} {
		g.nodes[0].send(scriptClient, commands)
		if got := g.scriptOutcome(0); !strings.Contains(got, "-TRYAGAIN") || !strings.Contains(got, "more than 1 MiB") {
			t.Errorf("the client got %q", got)
		}
	}
	g.expect(0, "LLEN a", ":2\r\n")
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
