package core

import (
	"fmt"
	"testing"
)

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
