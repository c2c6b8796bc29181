package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/internal/scripting"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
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

// Other clients read and write, and keys expire, while a script is suspended between its writes.
func TestSuspendedScriptIsAtomic(t *testing.T) {
	h := dataHarness(t, settings.FsyncAlways)
	h.open(1)
	h.open(2)
	h.send(2, request("SET", "{k}old", "1", "PX", "2"))
	h.persistData()
	h.take(2)
	h.send(1, eval("redis.call('set', KEYS[1], 1) "+counting+"local old = redis.call('get', KEYS[2]) redis.call('set', KEYS[1], 2) return old", "2", "{k}", "{k}old"))
	h.persistData()
	crashed := slices.Clone(h.data)
	if got := h.take(1); got != "" || !h.node.scripts.Suspended() {
		t.Fatalf("the script is not suspended: %q", got)
	}
	h.send(2, request("GET", "{k}")+request("SET", "{k}", "3")+request("GET", "{k}"))
	if got := h.take(2); got != "" {
		t.Fatalf("another client got %q", got)
	}
	if got, want := h.runScript(1), "$1\r\n1\r\n"; got != want {
		t.Errorf("the script: %q, want %q", got, want)
	}
	if got, want := h.runScript(2), "$1\r\n2\r\n+OK\r\n$1\r\n3\r\n"; got != want {
		t.Errorf("the waiting client got %q, want %q", got, want)
	}
	if err := h.node.Check(); err != nil {
		t.Error(err)
	}
	for _, test := range []struct {
		data []string
		want string
	}{{crashed, "$-1\r\n"}, {h.data, "$1\r\n3\r\n"}} {
		next := h.reload(settings.FsyncAlways)
		next.load(test.data)
		next.persistData()
		next.expect(0, "GET {k}", test.want)
	}
}

// The process is killed while a script is suspended. A write acknowledged in the script's first
// step must be in the log.
func TestWriteBeforeAScriptIsLogged(t *testing.T) {
	slow := "redis.call('set', KEYS[1], 1) " + counting + "redis.call('set', KEYS[1], 2)"
	for name, script := range map[string]string{
		"alone":            eval(slow, "1", "{k}"),
		"in a transaction": request("MULTI") + request("SET", "{k}", "0") + eval(slow, "1", "{k}") + request("EXEC"),
	} {
		t.Run(name, func(t *testing.T) {
			h := dataHarness(t, settings.FsyncEverySecond)
			h.send(0, request("SET", "{k}before", "1")+script)
			if got := h.take(0); !strings.HasPrefix(got, "+OK\r\n") || !h.node.scripts.Suspended() {
				t.Fatalf("the script is not suspended after another command: %q", got)
			}
			next := h.reload(settings.FsyncEverySecond)
			next.load(h.data)
			next.expect(0, "GET {k}before", "$1\r\n1\r\n")
			next.expect(0, "GET {k}", "$-1\r\n")
		})
	}
}

// A script that begins while the data log has failed hides what has expired. If it writes after the
// repair, the key or field must not keep its old value and expiry time.
func TestScriptWritesToAnExpiredKeyAfterTheLogIsRepaired(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	h.open(1)
	h.send(0, request("SET", "{k}", "old", "PX", "1")+request("HSETEX", "{k}h", "PX", "1", "FIELDS", "1", "n", "7"))
	h.persistData()
	h.take(0)
	h.step(&LogFailed{Log: DataLog, Reason: "Input/output error"})
	h.clock.Wall += 10
	writes := "redis.call('append', '{k}', 'new') " + counting + "return redis.call('hincrby', '{k}h', 'n', 1)"
	h.send(1, eval(counting+writes))
	if !h.node.scripts.Suspended() {
		t.Fatalf("the script is not suspended: %q", h.take(1))
	}
	h.step(&LogReopened{Log: DataLog, Position: uint64(len(h.data))})
	if got := h.runScript(1); got != ":1\r\n" {
		t.Errorf("the script: %q", got)
	}
	h.expect(0, "GET {k}", "$3\r\nnew\r\n")
	h.expect(0, "HGET {k}h n", "$1\r\n1\r\n")
}

// The data log fails between two writes of a script. That script finishes, and others are refused.
func TestScriptThatWroteSurvivesLogFailure(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	h.open(1)
	h.send(1, eval("redis.call('set', KEYS[1], 1) "+counting+"redis.call('set', KEYS[1], 2) return 'whole'", "1", "{k}"))
	if !h.node.scripts.Suspended() {
		t.Fatal("the script is not suspended")
	}
	h.step(&LogFailed{Log: DataLog, Reason: "Input/output error"})
	for h.node.ScriptSuspended() {
		h.step(&DeadlineReached{})
	}
	if got := h.take(1); got != "" {
		t.Errorf("the script is answered %q before the log has its writes", got)
	}
	if h.send(0, eval("return redis.call('set', KEYS[1], 3)", "1", "{k}")); !strings.HasPrefix(h.take(0), "-MISCONF ") {
		t.Error("another script writes without a log")
	}
	h.step(&LogReopened{Log: DataLog, Position: uint64(len(h.data))})
	if got := h.take(1); got != "$5\r\nwhole\r\n" {
		t.Errorf("the script: %q", got)
	}
	h.endRewrite()
	next := h.reload(settings.FsyncEverySecond)
	next.load(h.data)
	next.expect(0, "GET {k}", "$1\r\n2\r\n")
}

// The log is synced after a script's record even under appendfsync no, because a migration may have
// requested a sync before that record was written.
func TestScriptIsSyncedAtItsEnd(t *testing.T) {
	h := dataHarness(t, settings.FsyncNever)
	h.send(0, eval("redis.call('set', KEYS[1], 1) "+counting+"return 'whole'", "1", "{k}"))
	if !h.node.scripts.Suspended() {
		t.Fatal("the script is not suspended")
	}
	syncs := h.syncs
	if got := h.runScript(0); got != "$5\r\nwhole\r\n" || h.syncs == syncs {
		t.Errorf("%q, and %d syncs since", got, h.syncs-syncs)
	}
}

// Clients wait, then get BUSY, and then kill the script, which cannot prevent that.
func TestBusyReplyAndScriptKill(t *testing.T) {
	h := openHarness(t, testOptions())
	for client := ClientID(1); client < 4; client++ {
		h.open(client)
	}
	h.send(1, eval("while true do pcall(function() "+busyScript+" end) end"))
	h.send(2, request("GET", "k")+request("PING"))
	h.send(3, request("NOTHING"))
	if got := h.take(3); !strings.HasPrefix(got, "-ERR unknown command") {
		t.Errorf("an unknown command: %q", got)
	}
	h.clock.Now += 4 * time.Second
	h.step(&DeadlineReached{})
	if got := h.take(2); got != "" {
		t.Errorf("after four seconds: %q", got)
	}
	h.clock.Now += 2 * time.Second
	h.step(&DeadlineReached{})
	busy := "-" + scripting.ErrBusyScript.Error() + "\r\n"
	if got := h.take(2); got != busy+busy {
		t.Errorf("after six seconds: %q", got)
	}
	h.send(2, request("SCRIPT", "KILL")+request("PING"))
	if got := h.runScript(2); got != "+OK\r\n+PONG\r\n" && got != "+OK\r\n"+busy {
		t.Errorf("SCRIPT KILL returned %q", got)
	}
	if got := h.runScript(1); !strings.HasPrefix(got, "-ERR Script killed by user with SCRIPT KILL... script: ") {
		t.Errorf("the killed script returned %q", got)
	}
	h.expect(2, "SCRIPT KILL", "-NOTBUSY No scripts in execution right now.\r\n")
	h.expect(1, "PING", "+PONG\r\n")
}

// The script also continues after its client disconnects.
func TestScriptThatWroteCannotBeKilled(t *testing.T) {
	h := openHarness(t, testOptions())
	h.open(1)
	h.open(2)
	h.send(1, eval("redis.call('set', 'k', 1) "+counting+"redis.call('set', 'k', 2)"))
	h.send(2, request("SCRIPT", "KILL"))
	if got := h.take(2); !strings.HasPrefix(got, "-UNKILLABLE ") {
		t.Errorf("got %q", got)
	}
	h.step(&ClientClosed{Client: 1})
	h.open(1) // another client reuses its ID
	h.send(2, request("GET", "k"))
	if got := h.runScript(2); got != "$1\r\n2\r\n" {
		t.Errorf("got %q", got)
	}
	if got := h.take(1); got != "" {
		t.Errorf("another client got %q", got)
	}
}

// The transaction has two long scripts between other commands.
func TestTransactionsWaitForTheirScripts(t *testing.T) {
	h := openHarness(t, testOptions())
	h.open(1)
	h.open(2)
	add := eval(counting+"return redis.call('incr', KEYS[1])", "1", "k")
	h.send(1, request("MULTI")+request("INCR", "k")+add+request("INCR", "k")+add+request("INCR", "k")+request("EXEC")+request("PING"))
	h.send(2, request("INCR", "k"))
	want := "+OK\r\n" + strings.Repeat("+QUEUED\r\n", 5) + "*5\r\n:1\r\n:2\r\n:3\r\n:4\r\n:5\r\n+PONG\r\n"
	got := ""
	for !strings.HasSuffix(got, "+PONG\r\n") {
		got += h.runScript(1)
	}
	if got != want {
		t.Errorf("got %q", got)
	}
	if got := h.runScript(2); got != ":6\r\n" {
		t.Errorf("the waiting client got %q", got)
	}
}

// A blocked client is served when the script that pushed its element ends.
func TestScriptWakesBlockedClients(t *testing.T) {
	h := openHarness(t, testOptions())
	h.open(1)
	h.open(2)
	h.send(2, request("BLPOP", "list", "0"))
	h.send(1, eval("redis.call('rpush', 'list', 1) "+counting+"return redis.call('lpop', 'list')"))
	if got := h.runScript(1); got != "$1\r\n1\r\n" {
		t.Errorf("the script: %q", got)
	}
	h.send(1, eval("redis.call('rpush', 'list', 1, 2) "+counting+"return redis.call('lpop', 'list')"))
	if got := h.runScript(2); got != "*2\r\n$4\r\nlist\r\n$1\r\n2\r\n" {
		t.Errorf("the blocked client got %q", got)
	}
}

// One library is loaded, the log is rewritten, and another library is deleted.
func TestLibrariesSurviveARestart(t *testing.T) {
	h := dataHarness(t, settings.FsyncAlways)
	for _, name := range []string{"one", "two"} {
		h.send(0, request("FUNCTION", "LOAD", "#!lua name="+name+"\nredis.register_function('"+name+"', function() return '"+name+"' end)"))
		if got := h.take(0); got != "" {
			t.Errorf("answered before the disk has it: %q", got)
		}
		h.persistData()
		if got := h.take(0); got != "$3\r\n"+name+"\r\n" {
			t.Errorf("loading: %q", got)
		}
		h.do(0, "BGREWRITEAOF")
		h.persistData()
		h.take(0)
	}
	h.do(0, "FUNCTION DELETE one")
	h.persistData()
	next := h.reload(settings.FsyncAlways)
	next.load(h.data)
	next.persistData()
	next.expect(0, "FCALL one 0", "-ERR Function not found\r\n")
	next.expect(0, "FCALL two 0", "$3\r\ntwo\r\n")
}

// Each of the two commands kills only its own kind of script.
func TestFunctionKillAndScriptKillDiffer(t *testing.T) {
	h := openHarness(t, testOptions())
	h.open(1)
	h.open(2)
	h.send(1, request("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() "+busyScript+" end)")+request("FCALL", "f", "0"))
	h.take(1)
	h.expect(2, "SCRIPT KILL", "-"+scripting.ErrBusyFunction.Error()+"\r\n")
	h.expect(2, "FUNCTION STATS", "*4\r\n$14\r\nrunning_script\r\n*6\r\n$4\r\nname\r\n$1\r\nf\r\n$7\r\ncommand\r\n*3\r\n$5\r\nFCALL\r\n$1\r\nf\r\n$1\r\n0\r\n"+
		"$11\r\nduration_ms\r\n:0\r\n$7\r\nengines\r\n*2\r\n$3\r\nLUA\r\n*4\r\n$15\r\nlibraries_count\r\n:1\r\n$15\r\nfunctions_count\r\n:1\r\n")
	h.expect(2, "FUNCTION KILL", "+OK\r\n")
	if got := h.runScript(1); !strings.HasPrefix(got, "-ERR Script killed by user with") {
		t.Errorf("got %q", got)
	}
}

// The configuration changes, and the node is asked to stop, while a script that has written is
// suspended. After a crash the log has none of its writes.
func TestScriptIsAtomicWhileSlotsMigrate(t *testing.T) {
	key := slotKey(5)
	for _, meanwhile := range []struct {
		name string
		does func(*testGroup)
	}{
		{"nothing", func(*testGroup) {}},
		{"a slot comes", func(g *testGroup) { g.expect(1, "CLUSTER SETSLOT 6000 MIGRATING "+nodeName(0), replyOK) }},
		{"the node ends", func(g *testGroup) { g.nodes[0].step(&Shutdown{}) }},
	} {
		t.Run(meanwhile.name, func(t *testing.T) {
			g := newTestGroupOf(t, 3, func() Options {
				options := dataOptions(settings.FsyncEverySecond)
				options.ScriptPause = time.Second
				return options
			})
			g.expect(0, "SET "+key+" before", replyOK)
			h := g.nodes[0]
			h.open(1)
			h.send(1, eval("redis.call('set', KEYS[1], 'half') "+busyScript, "1", key))
			meanwhile.does(g)
			if !h.node.scripts.Suspended() {
				t.Fatal("the script is not suspended")
			}
			data := slices.Clone(h.data)
			again := g.restart(0)
			again.load(data)
			for range 40 {
				g.advance(100 * time.Millisecond)
			}
			again.expect(0, "GET "+key, "$6\r\nbefore\r\n")
		})
	}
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
		record, err := shard.DecodeRecord([]byte(data))
		if err != nil {
			t.Fatal(err)
		}
		var kinds []keyspace.MutationKind
		if _, err := shard.EachMutation(record.Body, func(m *keyspace.Mutation) { kinds = append(kinds, m.Kind) }); err != nil {
			t.Fatal(err)
		}
		records = append(records, kinds)
	}
	if len(records) == 0 || len(records[0]) < 3 || !slices.Contains(slices.Concat(records...), keyspace.SetLabels) {
		t.Errorf("the records have mutations of the kinds %v", records)
	}
}

// One library is loaded before the replica joins, and others change afterwards.
func TestReplicasHaveTheLibraries(t *testing.T) {
	eachLog(t, func(t *testing.T, options func() Options) {
		g := newReplicatedGroup(t, options)
		load := func(node int, name string) {
			g.nodes[node].send(0, request("FUNCTION", "LOAD", "#!lua name="+name+"\nredis.register_function{function_name='"+name+"', callback=function() return '"+name+"' end, flags={'no-writes'}}"))
			g.advance(300 * time.Millisecond)
			if got := g.nodes[node].take(0); got != "$3\r\n"+name+"\r\n" {
				t.Fatalf("loading: %q", got)
			}
		}
		load(0, "one")
		load(0, "two")
		g.expect(0, "FUNCTION DELETE one", replyOK)
		load(2, "old") // the full sync removes it
		g.expect(2, "CLUSTER REPLICATE "+g.nodes[0].node.ID().String(), replyOK)
		g.awaitInSync(3)
		g.advance(300 * time.Millisecond)
		for _, replica := range []int{1, 2} {
			g.expect(replica, "FCALL_RO two 0", "$3\r\ntwo\r\n")
			g.expect(replica, "FCALL_RO one 0", "-ERR Function not found\r\n")
			g.expect(replica, "FCALL_RO old 0", "-ERR Function not found\r\n")
		}
	})
}

// Slots migrate to nodes that lack their clients' functions, by both kinds of migration, with and
// without keys.
func TestSlotsBringTheirLibraries(t *testing.T) {
	library := func(name, answer string) string {
		return request("FUNCTION", "LOAD", "#!lua name="+name+"\nredis.register_function('"+name+"', function() return '"+answer+"' end)")
	}
	for _, way := range []string{
		"CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE " + nodeName(1),
		"CLUSTER SETSLOT 5 NODE " + nodeName(1),
	} {
		for _, filled := range []bool{false, true} {
			g := newTestGroup(t, 2)
			key := slotKey(5)
			if filled && strings.Contains(way, "MIGRATESLOTS") {
				g.expect(0, "SET "+key+" value", replyOK)
			}
			g.nodes[0].send(0, library("one", "1")+library("two", "2"))
			g.nodes[1].send(0, library("two", "own"))
			g.nodes[0].take(0)
			g.nodes[1].take(0)
			g.expect(0, way, replyOK)
			g.awaitReply(1, "FCALL one 1 "+key, "$1\r\n1\r\n")
			g.expect(1, "FCALL two 1 "+key, "$3\r\nown\r\n")
		}
	}
}

// A client is notified of keys that its script read, not of those that it only declared.
func TestTrackingOfScripts(t *testing.T) {
	n := newNodeClients(t)
	n.send(1, request("HELLO", "3")+request("CLIENT", "TRACKING", "ON"))
	n.received(1)
	for script, want := range map[string]string{ //unordered: each is a test of its own
		"return redis.call('ping')": "", "return redis.call('get', KEYS[1])": ">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n",
	} {
		n.send(1, request("EVAL_RO", script, "1", "k"))
		n.received(1)
		n.send(2, request("SET", "k", "1"))
		if got := n.received(1); got != want {
			t.Errorf("%s: told %q, want %q", script, got, want)
		}
	}
}

// A script creates keys in an importing slot, before and after it is suspended.
func TestAskingLastsForAWholeScript(t *testing.T) {
	g := newTestGroup(t, 2)
	key := slotKey(5)
	g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(1), replyOK)
	g.advance(time.Second)
	h := g.nodes[1]
	h.open(1)
	h.send(1, request("ASKING")+eval("redis.call('set', KEYS[1], 1) "+counting+"return redis.call('incr', KEYS[1])", "1", key))
	got := ""
	for range 1000 {
		g.advance(time.Millisecond)
		got += h.take(1)
	}
	if want := replyOK + ":2\r\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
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

// A slot begins to migrate while a script that creates keys in it is suspended. None of the keys is
// lost.
func TestScriptKeepsItsSlotsUntilItEnds(t *testing.T) {
	first, second := slotKey(5), slotKey(5)+"2"
	for _, way := range []string{
		"CLUSTER SETSLOT 5 MIGRATING " + nodeName(1),
		"CLUSTER SETSLOT 5 NODE " + nodeName(1),
		"CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE " + nodeName(1),
	} {
		for _, script := range []string{
			"redis.call('set', KEYS[1], 1) " + counting + "redis.call('set', KEYS[2], 2) return redis.call('exists', KEYS[1], KEYS[2])",
			counting + "redis.call('mset', KEYS[1], 1, KEYS[2], 2) return 2",
		} {
			g := newTestGroupOf(t, 2, func() Options {
				options := dataOptions(settings.FsyncEverySecond)
				options.ScriptPause = 100 * time.Millisecond
				return options
			})
			h := g.nodes[0]
			h.open(1)
			h.send(0, request(strings.Fields(way)...))
			h.send(1, eval(script, "2", first, second))
			if !h.node.scripts.Suspended() || !h.node.slots.Stable.Contains(5) {
				t.Fatalf("%s: the script is not suspended before the slot moves", way)
			}
			got := ""
			for range 100 {
				g.advance(50 * time.Millisecond)
				got += h.take(1)
			}
			if got != ":2\r\n" {
				t.Errorf("%s: the script returned %q", way, got)
			}
			h.take(0) // the outcome of the migration
			owner := int(g.owners(5)[0] - '0')
			g.expect(owner, "MGET "+first+" "+second, "*2\r\n$1\r\n1\r\n$1\r\n2\r\n")
		}
	}
}

func TestScriptAfterAskingOutlivesTheSource(t *testing.T) {
	g := newTestGroupOf(t, 3, func() Options {
		options := dataOptions(settings.FsyncEverySecond)
		options.ScriptPause = time.Second
		return options
	})
	key := slotKey(5)
	g.expect(0, "SET "+key+"stays 1", replyOK) // so the target must ask about each key
	g.do(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(1))
	g.until("the slot is open", func() bool { return g.nodes[1].node.Imports(5) })
	h := g.nodes[1]
	h.open(1)
	h.send(1, request("ASKING")+eval("redis.call('set', KEYS[1], 1) "+counting+"return redis.call('incr', KEYS[1])", "1", key))
	g.until("the script is suspended", func() bool {
		g.persistData()
		return h.node.ScriptSuspended()
	})
	g.crash(0, 0)
	got := ""
	for range 400 {
		g.advance(100 * time.Millisecond)
		got += h.take(1)
	}
	if want := replyOK + ":2\r\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
