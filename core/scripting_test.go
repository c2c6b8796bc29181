package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/internal/shard"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// busyScript runs until it is killed, and counting for a few slices.
const (
	busyScript = "while true do end"
	counting   = "for i = 1, 2000000 do end "
)

func eval(script string, args ...string) string {
	if len(args) == 0 {
		args = []string{"0"}
	}
	return request(append([]string{"EVAL", script}, args...)...)
}

// runScript advances time until a client has a reply.
func (h *harness) runScript(client ClientID) string {
	h.t.Helper()
	for range 1000 {
		if got := h.take(client); got != "" {
			return got
		}
		h.clock.Now += time.Millisecond
		h.clock.Wall++
		h.step(&DeadlineReached{})
		h.persist()
		if h.node.store.Log().IsOpen() {
			h.persistData()
		}
	}
	h.t.Fatal("the script did not end")
	return ""
}

// A slot is unassigned between two writes of a script: another node's slot, possibly while commands
// wait for a migration, or the script's own. No other node gets the latter before the script ends.
func TestScriptThatWroteSurvivesClusterDown(t *testing.T) {
	for _, c := range []struct {
		slot  slots.Slot
		owner int
		gated bool
	}{{slot: 6000, owner: 1}, {slot: 6000, owner: 1, gated: true}, {slot: 5}} {
		g := newTestGroupOf(t, 3, func() Options {
			options := dataOptions(settings.FsyncEverySecond)
			options.ScriptPause = 100 * time.Millisecond
			return options
		})
		h, key := g.nodes[0], slotKey(5)
		h.open(1)
		if c.gated {
			h.node.migration.Unsure.Add(7)
		}
		// Another node proposes the change, because the owner would refuse the slot at once.
		own := g.ownShard(c.owner)
		deletion := topology.DeleteSlots{Shard: own.ID, Epoch: own.Epoch, Abandon: true}
		deletion.Slots.Add(c.slot)
		if err := g.nodes[2].node.cluster.Propose(deletion, func(topology.Result, error) {}); err != nil {
			t.Fatal(err)
		}
		g.nodes[2].node.dirty.Cluster = true
		g.nodes[2].step(&DeadlineReached{})
		h.send(1, eval("redis.call('set', KEYS[1], 'half') redis.call('del', KEYS[1]) "+counting+"redis.call('set', KEYS[1], 'whole') return 'done'", "1", key))
		g.settle()
		if !h.node.scripts.Suspended() || h.node.serving {
			t.Fatalf("slot %d, blocked %t: the script is not suspended, or the cluster is not down", c.slot, c.gated)
		}
		if c.owner == 0 {
			g.expect(1, fmt.Sprint("CLUSTER ADDSLOTS ", c.slot), "-"+errScriptMakesKeys(h.node.ID()).Error()+"\r\n")
		}
		if got := h.runScript(1); got != "$4\r\ndone\r\n" {
			t.Errorf("slot %d, blocked %t: the script returned %q", c.slot, c.gated, got)
		}
		g.expect(c.owner, fmt.Sprint("CLUSTER ADDSLOTS ", c.slot), replyOK)
		g.settle()
		g.expect(0, "GET "+key, "$5\r\nwhole\r\n")
	}
}

// A slot arrives while a script between two writes of a transaction is suspended.
func TestTransactionWithAScriptIsOneRecord(t *testing.T) {
	g := newTestGroupOf(t, 3, func() Options { return dataOptions(settings.FsyncEverySecond) })
	h, key := g.nodes[0], slotKey(5)
	h.open(1)
	before := len(h.data)
	h.send(1, request("MULTI")+request("SET", key, "1")+eval(counting+"redis.call('incr', KEYS[1])", "1", key)+request("INCR", key)+request("EXEC"))
	g.expect(1, "CLUSTER SETSLOT 6000 MIGRATING "+nodeName(0), replyOK)
	for range 1000 {
		g.advance(time.Millisecond)
	}
	g.expect(0, "GET "+key, "$1\r\n3\r\n")
	var records [][]keyspace.MutationKind
	for _, data := range h.data[before:] {
		record, err := datalog.DecodeRecord([]byte(data))
		if err != nil {
			t.Fatal(err)
		}
		var kinds []keyspace.MutationKind
		if _, err := datalog.EachMutation(record.Body, func(m *keyspace.Mutation) { kinds = append(kinds, m.Kind) }); err != nil {
			t.Fatal(err)
		}
		records = append(records, kinds)
	}
	if len(records) == 0 || len(records[0]) < 3 || !slices.Contains(slices.Concat(records...), keyspace.SetLabels) {
		t.Errorf("the records have mutations of the kinds %v", records)
	}
}

// DEBUG SLEEP, and DEBUG from a script, work if enable-debug-command allows them.
func TestDebugSleepAndScriptDebug(t *testing.T) {
	options, slept := testOptions(), time.Duration(0)
	var h *harness
	options.Sleep = func(d time.Duration) {
		slept += d
		h.clock.Now += d
		h.clock.Wall += d.Milliseconds()
	}
	const script = "return redis.call('debug', 'protocol', 'integer')"
	h = openHarness(t, options)
	for _, words := range []string{"DEBUG SLEEP 0.25", "DEBUG SET-DISABLE-DENY-SCRIPTS 1"} {
		if got := h.do(0, words); !strings.HasPrefix(got, "-ERR DEBUG command not allowed.") || slept != 0 {
			t.Errorf("%s: %q, slept for %v", words, got, slept)
		}
	}
	allowing := settings.Default()
	allowing.Foreign = allowing.Foreign.With("enable-debug-command", "yes")
	options.Settings = &allowing
	h = openHarness(t, options)
	h.expect(0, "DEBUG SLEEP 0.25", replyOK)
	if slept != 250*time.Millisecond {
		t.Errorf("slept for %v", slept)
	}
	h.open(1)
	h.send(1, request("BLPOP", "list", "1"))
	h.send(0, "MULTI\r\nRPUSH list a\r\nPEXPIRE list 100\r\nDEBUG SLEEP 0.2\r\nEXEC\r\n")
	if got := h.take(1); got != "" {
		t.Errorf("the blocked client got %q from a list that had expired", got)
	}
	h.take(0)
	h.send(0, eval(script))
	if got := h.take(0); !strings.HasPrefix(got, "-ERR This Redis command is not allowed from script") {
		t.Errorf("a script may call DEBUG: %q", got)
	}
	h.expect(0, "DEBUG SET-DISABLE-DENY-SCRIPTS 1", replyOK)
	h.send(0, eval(script))
	if got := h.take(0); got != ":12345\r\n" {
		t.Errorf("a script that may call DEBUG got %q", got)
	}
	h.send(0, eval("redis.setresp(3) return redis.call('debug', 'protocol', 'attrib')"))
	if got := h.take(0); got != "$39\r\nSome real reply following the attribute\r\n" {
		t.Errorf("a reply with an attribute becomes %q", got)
	}
}

func TestScriptMemoryIsASetting(t *testing.T) {
	h := openHarness(t, testOptions())
	const script = `EVAL "return #('x'):rep(7e7)" 0`
	h.expectPart(0, script, ":70000000\r\n")
	h.inline(0, "CONFIG SET lua-memory-limit 1mb")
	h.expectPart(0, script, "not enough memory (lua-memory-limit)")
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

func errScriptMakesKeys(node wire.NodeID) error {
	return command.Error(fmt.Sprintf("ERR Node %v is running a script that may still create keys in the slots", node))
}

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
		if role := h.node.store.Status.Role; role != shard.Deposed {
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
