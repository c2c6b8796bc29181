package core

import (
	"fmt"
	"strings"
	"testing"
)

// A flush affects every slot, whichever slot the rest of its transaction or script uses.
func TestFlushBesideAKeyDoesNotMissKeysInHandover(t *testing.T) {
	for how := range migrationKinds {
		t.Run(how+"/transaction", func(t *testing.T) {
			g := newGroupInHandover(t, how)
			h := g.nodes[0]
			h.open(3)
			h.send(3, request("MULTI")+request("SET", "b", "1")+request("FLUSHALL")+request("EXEC"))
			if g.settle(); strings.Contains(h.take(3), "*2") {
				t.Error("the transaction has flushed a key that the target will serve")
			}
			g.unmute(2)
			g.waitFor("EXEC is answered", func() bool { return strings.Contains(h.take(3), "*2\r\n+OK\r\n+OK\r\n") })
		})
		t.Run(how+"/script", func(t *testing.T) {
			g := newGroupInHandover(t, how)
			h := g.nodes[0]
			h.open(3)
			h.send(3, eval("return redis.call('flushall')", "1", "b"))
			g.settle()
			if got := h.take(3); !strings.HasPrefix(got, "-ERR") || g.digestOfA(0) == 0 {
				t.Errorf("the script returned %q", got)
			}
		})
	}
}

func TestExternalMigrateFailsIfItsSlotHasLeft(t *testing.T) {
	for _, returns := range []bool{false, true} {
		g := newUnreplicatedGroup(t, everySecondSync)
		h, owner := g.nodes[0], 2
		g.must(0, "SET a old", replyOK)
		h.open(3)
		h.send(3, request("MIGRATE", "redis.example", "6379", "a", "0", "60000"))
		call := h.takeCall()
		g.must(0, migrateA+nodeName(2), replyOK)
		g.awaitArrivalOfA()
		g.awaitReply(2, "SET a new", "OK")
		if returns {
			g.must(2, migrateA+nodeName(0), replyOK)
			g.waitFor("the slot has returned", func() bool { return g.digestOfA(2) == 0 })
			owner = 0
		}
		h.step(&ServerAnswered{Number: call.Number, Replies: [][]byte{[]byte("+OK"), []byte("+OK")}})
		g.pass(1)
		if got := h.take(3); !strings.HasPrefix(got, "-IOERR") {
			t.Errorf("MIGRATE returned %q", got)
		}
		g.expect(owner, "GET a", "$3\r\nnew\r\n")
	}
}

func TestTransactionIsNotCutByTheMemoryThatItUses(t *testing.T) {
	g := newUnreplicatedGroup(t, everySecondSync)
	g.limit(0, "noeviction", 200_000)
	h := g.nodes[0]
	script := eval("return redis.call('incr', KEYS[1])", "1", "{a}n")
	h.send(0, request("MULTI")+request("SETRANGE", "a", "999999", "x")+script+request("EXEC"))
	g.settle()
	if got := h.take(0); !strings.HasSuffix(got, ":1000000\r\n:1\r\n") {
		t.Errorf("the transaction returned %q", got)
	}
}

// One command evicts only some keys. A script that finds more left to evict may write, as SET may.
func TestScriptWritesWhileEvictionIsPending(t *testing.T) {
	g := newUnreplicatedGroup(t, everySecondSync)
	g.fill(0, "a", 2000)
	h := g.nodes[0]
	limit := fmt.Sprint(h.node.memory.Used() / 2)
	lower := request("CONFIG", "SET", "maxmemory-policy", "allkeys-random", "maxmemory", limit)
	h.send(0, lower+eval("return redis.call('incr', KEYS[1])", "1", "{a}n"))
	g.settle()
	if got := h.take(0); got != replyOK+":1\r\n" {
		t.Errorf("the replies are %q", got)
	}
}
