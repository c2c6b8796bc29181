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

func TestPromotionAbortsAReplicasScript(t *testing.T) {
	for _, consistency := range []string{"lease", "quorum"} {
		g := newReplicatedGroup(t, slicedScripts)
		g.must(1, "CONFIG SET read-consistency "+consistency, replyOK)
		g.suspend(1, longRead)
		g.must(0, "SET a old", replyOK) // which the replica has yet to apply
		g.mute[0] = true
		h := g.nodes[1]
		h.open(1)
		g.waitFor("the replica is promoted", func() bool { return g.isPrimary(1) })
		h.send(1, request("GET", "a")+eval("return redis.call('set', KEYS[1], 'new')", "1", "a")+request("GET", "a"))
		if got := g.scriptOutcome(1); !strings.HasPrefix(got, "-TRYAGAIN The script was stopped") {
			t.Errorf("%s: the script returned %q", consistency, got)
		}
		if got, want := h.take(1), "$3\r\nold\r\n+OK\r\n$3\r\nnew\r\n"; got != want {
			t.Errorf("%s: another client got %q, want %q", consistency, got, want)
		}
	}
}

func TestPromotionAbortsTheRestOfATransaction(t *testing.T) {
	g := newReplicatedGroup(t, slicedScripts)
	g.suspend(1, request("MULTI")+longRead+eval("return redis.call('flushall')")+request("EXEC"))
	g.mute[0] = true
	if got := g.scriptOutcome(1); strings.Count(got, "-TRYAGAIN") != 2 {
		t.Errorf("the transaction returned %q", got)
	}
	g.expect(1, "GET before", "$1\r\n1\r\n")
}

// The new primary's unapplied log deletes the key, so it must not make the target purge it too.
func TestPromotionDuringAScriptKeepsAMigratedKey(t *testing.T) {
	g := newReplicatedGroup(t, slicedScripts)
	g.must(0, "SET a precious", replyOK)
	g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
	g.pass(1)
	g.nodes[0].send(0, request("MIGRATE", "127.0.0.1", "7003", "a", "0", "1000"))
	g.stepUntil("MIGRATE is acknowledged", func() bool { return g.nodes[0].replies[0] == replyOK })
	g.mute[0] = true
	g.suspend(1, longRead)
	g.scriptOutcome(1)
	g.pass(3)
	g.must(2, "ASKING", replyOK)
	g.expect(2, "GET a", "$8\r\nprecious\r\n")
}

func TestReplicaStaysInSyncDuringAScript(t *testing.T) {
	for _, minimum := range []string{"1", "2"} {
		g := newReplicatedGroup(t, slicedScripts)
		g.must(0, "CONFIG SET min-in-sync "+minimum, replyOK)
		g.must(0, "SET a old", replyOK)
		g.pass(1)
		g.must(1, "READONLY", replyOK)
		g.must(1, "CONFIG SET busy-reply-threshold 60000", replyOK)
		g.suspend(1, request("READONLY")+request("EVAL_RO", longLoop+"return redis.call('get', KEYS[1])", "1", "a"))
		revision := g.ownShard(0).Revision
		g.must(0, "SET a new", replyOK)
		g.must(0, "WAIT 1 0", ":1\r\n")
		g.pass(4)
		g.nodes[1].send(0, request("GET", "a"))
		if got, want := g.scriptOutcome(1), "+OK\r\n$3\r\nold\r\n"; got != want {
			t.Errorf("min-in-sync %s: the script returned %q, want %q", minimum, got, want)
		}
		if got := g.nodes[1].take(0); got != "$3\r\nnew\r\n" {
			t.Errorf("min-in-sync %s: a read after WAIT returned %q", minimum, got)
		}
		if shard := g.ownShard(0); shard.Revision != revision {
			t.Errorf("min-in-sync %s: the shard has changed to %+v", minimum, shard)
		}
	}
}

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

// Another shard changes, and then the primary's own in-sync set.
func TestPrimaryFollowsConfigurationsDuringAScript(t *testing.T) {
	g := newReplicatedGroup(t, slicedScripts)
	g.suspend(0, eval("redis.call('set', KEYS[1], 1) "+longLoop+"return redis.call('incr', KEYS[1])", "1", "a"))
	g.ask(2, 1, "CONFIG SET cluster-announce-hostname other")
	g.pass(3)
	if n := g.nodes[0].node; len(g.ownShard(0).InSync) != 2 || n.store.Status.Role != store.Serving {
		t.Fatalf("the primary is %v in the shard %+v", n.store.Status.Role, g.ownShard(0))
	}
	g.mute[1] = true
	g.pass(3)
	if n := g.nodes[0].node; !n.ScriptSuspended() || n.store.Status.Role != store.Serving {
		t.Fatalf("without its replica, the primary is %v", n.store.Status.Role)
	}
	if got := g.scriptOutcome(0); got != ":2\r\n" {
		t.Errorf("the script returned %q", got)
	}
}

func TestDeposedPrimaryAbortsAScriptThatHasNotWritten(t *testing.T) {
	g := newReplicatedGroup(t, slicedScripts)
	g.suspend(0, eval(longLoop+"return redis.call('set', KEYS[1], 1)", "1", "a"))
	g.ask(1, 1, "CLUSTER FAILOVER")
	if got := g.scriptOutcome(0); !strings.HasPrefix(got, "-TRYAGAIN The script was stopped") {
		t.Errorf("the script returned %q", got)
	}
	g.expect(1, "GET a", "$-1\r\n")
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

func TestFirstReplicaJoinsDuringAScript(t *testing.T) {
	g := newUnreplicatedGroup(t, slicedScripts)
	g.suspend(0, eval("redis.call('incr', KEYS[1]) "+longLoop+"return redis.call('incr', KEYS[1])", "1", "a"))
	g.ask(1, 1, "CLUSTER REPLICATE "+nodeName(0))
	if role := g.nodes[0].node.store.Status.Role; role != store.Finishing {
		t.Fatalf("the primary is %v", role)
	}
	if got := g.scriptOutcome(0); got != ":2\r\n" {
		t.Errorf("the script returned %q", got)
	}
	g.awaitInSync(2)
	g.must(1, "READONLY", replyOK)
	g.awaitReply(1, "GET a", "$1\r\n2\r\n")
}

// An operator gives the slots of a node that is cut off to another shard.
func TestScriptThatLosesItsSlotGetsNoReply(t *testing.T) {
	g := newUnreplicatedGroup(t, func() Options {
		options := slicedScripts()
		options.ScriptPause = 5 * time.Second
		return options
	})
	g.suspend(0, eval("redis.call('incr', KEYS[1]) "+longLoop+"return redis.pcall('incr', KEYS[1])", "1", "a"))
	g.mute[0] = true
	g.pass(20)
	g.ask(1, 1, "CLUSTER DELSLOTS 15495")
	if got := g.ask(1, 2, "CLUSTER ADDSLOTS 15495"); got != replyOK {
		t.Fatalf("ADDSLOTS returned %q", got)
	}
	g.unmute(0)
	if got := g.scriptOutcome(0); got != "" || !g.nodes[0].closed[scriptClient] {
		t.Errorf("the script's client got %q, closed: %t", got, g.nodes[0].closed[scriptClient])
	}
}

func TestScriptKeepsAKeyThatItDeletesInAnOpenSlot(t *testing.T) {
	const pop, push = "local job = redis.call('lpop', 'a') ", "return redis.call('rpush', 'a', job)"
	for name, commands := range map[string]string{
		"declared":             eval(pop+push, "1", "a"),
		"undeclared":           eval(pop + push),
		"declared and slow":    eval(pop+longLoop+push, "1", "a"),
		"undeclared and slow":  eval(pop + longLoop + push),
		"deleted by its MULTI": "MULTI\r\nDEL a\r\n" + eval("local job = 'job' "+longLoop+push, "1", "a") + request("EXEC"),
	} {
		t.Run(name, func(t *testing.T) {
			g := newUnreplicatedGroup(t, slicedScripts)
			g.must(0, "RPUSH a job", ":1\r\n")
			g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
			g.nodes[0].open(scriptClient)
			g.nodes[0].send(scriptClient, commands)
			if got := g.scriptOutcome(0); !strings.HasSuffix(got, ":1\r\n") {
				t.Errorf("the script returned %q", got)
			}
			g.expect(0, "LINDEX a 0", "$3\r\njob\r\n")
		})
	}
}

// The source has restarted, so it has made the target purge the slot. It repeats that when the
// target restarts, and writes then wait.
func TestScriptOutlivesARestartOfItsSlotsTarget(t *testing.T) {
	g := newUnreplicatedGroup(t, slicedScripts)
	g.must(0, "SET a 0", replyOK)
	g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
	g.reload(0)
	g.pass(5)
	g.suspend(0, eval("redis.call('incr', KEYS[1]) "+longLoop+"return redis.call('incr', KEYS[1])", "1", "a"))
	g.reload(2)
	if got := g.scriptOutcome(0); got != ":2\r\n" {
		t.Errorf("the script returned %q", got)
	}
}

func TestTimeStandsStillInATransactionWithALongScript(t *testing.T) {
	g := newUnreplicatedGroup(t, slicedScripts)
	g.must(0, "SET a 5 PX 500", replyOK)
	timeLeft := eval(longLoop+"return redis.call('pttl', KEYS[1])", "1", "a")
	g.suspend(0, request("MULTI")+longRead+request("INCR", "a")+timeLeft+request("EXEC"))
	if got := g.scriptOutcome(0); !strings.HasSuffix(got, "*3\r\n:1\r\n:6\r\n:500\r\n") {
		t.Errorf("the transaction returned %q", got)
	}
}

func TestTransactionThatHasWrittenOutlivesItsLog(t *testing.T) {
	g := newUnreplicatedGroup(t, slicedScripts)
	g.suspend(0, request("MULTI")+request("INCR", "a")+eval(longLoop+"return redis.call('incr', KEYS[1])", "1", "a")+request("EXEC"))
	h := g.nodes[0]
	h.step(&LogFailed{Log: DataLog, Reason: diskFull})
	g.scriptOutcome(0)
	h.step(&LogReopened{Log: DataLog, Position: uint64(len(h.data))})
	g.awaitReply(0, "GET a", "$1\r\n2\r\n")
}

func TestExternalMigrateWaitsForAScript(t *testing.T) {
	g := newUnreplicatedGroup(t, slicedScripts)
	h := g.nodes[0]
	h.send(0, request("MIGRATE", "redis.example", "6379", "before", "0", "500"))
	g.suspend(0, request("EVAL_RO", longLoop+"return redis.call('dbsize')", "0"))
	h.step(&ServerAnswered{Number: h.takeCall().Number, Replies: [][]byte{[]byte("+OK"), []byte("+OK")}})
	if got := g.scriptOutcome(0); got != ":1\r\n" {
		t.Errorf("the script returned %q", got)
	}
	g.expect(0, "DBSIZE", replyOK+":0\r\n")
}

func TestExternalMigrateFailsOnADeposedPrimary(t *testing.T) {
	g := newReplicatedGroup(t, slicedScripts)
	h := g.nodes[0]
	h.send(0, request("MIGRATE", "redis.example", "6379", "before", "0", "5000"))
	g.ask(1, 1, "CLUSTER FAILOVER")
	h.step(&ServerAnswered{Number: h.takeCall().Number, Replies: [][]byte{[]byte("+OK"), []byte("+OK")}})
	if got := h.take(0); !strings.HasPrefix(got, "-IOERR") {
		t.Errorf("MIGRATE returned %q", got)
	}
}

// The transaction was admitted with two members in sync, and writes after the replica has gone.
func TestScriptCannotOutlastMinInSync(t *testing.T) {
	g := newReplicatedGroup(t, slicedScripts)
	g.must(0, "CONFIG SET min-in-sync 2", replyOK)
	g.suspend(0, request("MULTI")+longRead+request("INCR", "a")+request("EXEC"))
	g.mute[1] = true
	g.ask(2, 1, "CLUSTER FORGET "+nodeName(1))
	if got := g.scriptOutcome(0); strings.HasSuffix(got, ":1\r\n:1\r\n") {
		t.Errorf("a write on one node was acknowledged: %q", got)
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

func TestHandoverWaitsForAScriptThatHasWritten(t *testing.T) {
	g := newReplicatedGroup(t, func() Options {
		options := slicedScripts()
		options.ScriptPause = 200 * time.Millisecond
		return options
	})
	g.suspend(0, eval("redis.call('incr', KEYS[1]) "+longLoop+"return redis.call('incr', KEYS[1])", "1", "a"))
	if got := g.ask(1, 1, "CLUSTER FAILOVER"); got != replyOK {
		t.Fatalf("CLUSTER FAILOVER returned %q", got)
	}
	if got := g.scriptOutcome(0); got != ":2\r\n" {
		t.Errorf("the script returned %q", got)
	}
	g.expect(1, "GET a", "$1\r\n2\r\n")
}

// The script gets Redis's error, which no client retries. It must not create the key at the source.
func TestScriptCannotUseAnUndeclaredKeyThatHasLeft(t *testing.T) {
	g := newUnreplicatedGroup(t, slicedScripts)
	g.must(0, "MSET a 1 {a}gone 1", replyOK)
	g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
	g.ask(0, 1, toNode2+"{a}gone 0 1000")
	g.nodes[0].open(scriptClient)
	g.nodes[0].send(scriptClient, eval("redis.call('incr', KEYS[1]) return redis.call('incr', '{a}gone')", "1", "a"))
	if got := g.scriptOutcome(0); !strings.HasPrefix(got, "-ERR Script attempted to access a non local key") {
		t.Errorf("the script returned %q", got)
	}
	g.expect(0, "GET a", "$1\r\n2\r\n")
	g.expect(0, "CLUSTER COUNTKEYSINSLOT 15495", ":1\r\n")
}

// Routing in an open slot must judge expiry by the script's clock, which stands still.
func TestKeyOfAnOpenSlotDoesNotExpireUnderAScript(t *testing.T) {
	g := newUnreplicatedGroup(t, slicedScripts)
	g.must(0, "SET a 5 PX 500", replyOK)
	g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
	g.suspend(0, request("MULTI")+longRead+eval("return redis.call('incr', 'a')")+request("EXEC"))
	if got := g.scriptOutcome(0); !strings.HasSuffix(got, ":6\r\n") {
		t.Errorf("the transaction returned %q", got)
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
