package core

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/internal/store"
	"github.com/ember-cluster/ember/core/settings"
)

// longLoop lasts for about eight seconds under slicedScripts, which is enough for a failover.
const longLoop = "for i = 1, 8000 do end "

func slicedScripts() Options {
	options := dataOptions(settings.FsyncEverySecond)
	options.ScriptSlice, options.ScriptPause = 1000, time.Second
	return options
}

// scriptClient is the connection on which suspend sends its commands.
const scriptClient ClientID = 9

// suspend sends commands that end in a suspended script.
func (g *testGroup) suspend(node int, commands string) {
	g.t.Helper()
	h := g.nodes[node]
	h.open(scriptClient)
	h.send(scriptClient, commands)
	if !h.node.ScriptSuspended() {
		g.t.Fatalf("the script is not suspended: %q", h.take(scriptClient))
	}
}

// scriptOutcome waits for the end of a node's script, and returns what its client has received.
func (g *testGroup) scriptOutcome(node int) string {
	g.t.Helper()
	h := g.nodes[node]
	g.waitFor("the script ends", func() bool { return !h.node.ScriptSuspended() })
	g.pass(1)
	if err := h.node.Check(); err != nil {
		g.t.Error(err)
	}
	return h.take(scriptClient)
}

var longRead = request("EVAL_RO", longLoop+"return 1", "0")

func TestEndlessScriptCannotFillAReplicasMemory(t *testing.T) {
	g := newReplicatedGroup(t, func() Options {
		options := slicedScripts()
		options.Replication.Lag = 10_000
		return options
	})
	g.suspend(1, request("EVAL_RO", busyScript, "0"))
	for range 4 {
		g.must(0, "SET a "+strings.Repeat("x", 3000), replyOK)
	}
	if got := g.scriptOutcome(1); !strings.HasPrefix(got, "-TRYAGAIN The script was stopped") {
		t.Errorf("the script returned %q", got)
	}
}

// The script's writes are lost as a whole, so not even replication-ack async may acknowledge them.
// The client that waited is not served as if by a primary.
func TestDeposedPrimaryFinishesAScriptWithoutAReply(t *testing.T) {
	for _, ack := range []string{"in-sync", "async"} {
		g := newReplicatedGroup(t, slicedScripts)
		g.must(0, "CONFIG SET replication-ack "+ack, replyOK)
		g.must(0, "CONFIG SET busy-reply-threshold 60000", replyOK)
		script := eval("redis.call('incr', KEYS[1]) "+longLoop+"return redis.call('incr', KEYS[1])", "1", "a")
		g.suspend(0, request("MULTI")+script+request("INCR", "a")+request("EXEC"))
		h := g.nodes[0]
		h.send(0, request("FLUSHALL"))
		g.ask(1, 1, "CLUSTER FAILOVER TAKEOVER")
		g.pass(1)
		if role := h.node.store.Status.Role; role != store.Deposed {
			t.Fatalf("%s: the former primary is %v", ack, role)
		}
		changes := h.node.counters.Changes
		g.stepUntil("the script ends", func() bool { return !h.node.ScriptSuspended() })
		if written := h.node.counters.Changes - changes; written != 2 {
			t.Errorf("%s: the transaction ended with %d more writes, want 2", ack, written)
		}
		if got := g.scriptOutcome(0); strings.Contains(got, ":") || !h.closed[scriptClient] {
			t.Errorf("%s: the script's client got %q, closed: %t", ack, got, h.closed[scriptClient])
		}
		if got := h.take(0); !strings.HasPrefix(got, "-READONLY") {
			t.Errorf("%s: FLUSHALL returned %q", ack, got)
		}
		g.awaitInSync(2)
		g.expect(0, "DBSIZE", ":1\r\n")
	}
}

// The script writes while no write has to wait for a replica.
func TestReadWaitsForAScriptDuringWhichAReplicaRejoined(t *testing.T) {
	g := newReplicatedGroup(t, slicedScripts)
	g.mute[1] = true
	g.awaitInSync(1)
	g.pass(1)
	g.suspend(0, eval("redis.call('set', KEYS[1], 'new') "+longLoop, "1", "a"))
	g.unmute(1)
	g.awaitInSync(2)
	h := g.nodes[0]
	g.waitFor("the script's last slice is near", func() bool { return h.clock.Now-h.node.scripts.Running.Began() > 7500*time.Millisecond })
	g.unreplicated = true
	g.waitFor("the script ends", func() bool { return !h.node.ScriptSuspended() })
	if got := g.do(0, "GET a"); got != "" {
		t.Errorf("GET returned %q before the replica had the write", got)
	}
}

// The rest of a transaction runs after its script has ended, outside the step that read it.
func TestLongReplyAfterAScriptHoldsTheClient(t *testing.T) {
	g := newUnreplicatedGroup(t, func() Options {
		options := slicedScripts()
		options.Limits.ReplyBurst = 100
		return options
	})
	long := strings.Repeat("x", 200)
	g.suspend(0, request("MULTI")+longRead+request("ECHO", long)+request("EXEC")+request("PING"))
	h := g.nodes[0]
	for h.node.ScriptSuspended() {
		h.clock.Now += time.Second
		h.step(&DeadlineReached{})
	}
	if got := h.take(scriptClient); !strings.HasSuffix(got, long+"\r\n") {
		t.Fatalf("before its output has drained, the client gets %q", got)
	}
	h.drainAll()
	if got := g.scriptOutcome(0); got != "+PONG\r\n" {
		t.Errorf("after its output has drained, the client gets %q", got)
	}
}
