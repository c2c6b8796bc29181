package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/internal/eviction"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
)

// effectLog records mutations as a log would, and counts those that no command made.
type effectLog struct {
	bytes []byte
	own   int
}

func (l *effectLog) Executed(ClientID, uint64) {}

func (l *effectLog) Decided(topology.Command, *topology.State, *topology.State) {}

func (l *effectLog) Applied(client ClientID, ordinal uint64, effect *keyspace.Mutation) {
	l.bytes = effect.Append(l.bytes)
	if ordinal == 0 && client == 0 {
		l.own++
	}
}

// follow applies the mutations as a replica would.
func (l *effectLog) follow(t *testing.T) *keyspace.Space {
	t.Helper()
	space := keyspace.New(99)
	for rest := l.bytes; len(rest) > 0; {
		effect, size, err := keyspace.DecodeMutation(rest)
		if err != nil {
			t.Fatal(err)
		}
		space.Apply(effect)
		rest = rest[size:]
	}
	return space
}

// boundedHarness returns a node that may use some bytes more than it does.
func boundedHarness(t *testing.T, policy string, more int64) (*harness, *effectLog) {
	t.Helper()
	log := &effectLog{}
	options := testOptions()
	options.Observer = log
	h := openHarness(t, options)
	h.expect(0, fmt.Sprintf("CONFIG SET maxmemory %d maxmemory-policy %s", h.node.memory.Used()+more, policy), "+OK\r\n")
	return h, log
}

const outOfMemory = "-OOM command not allowed when used memory > 'maxmemory'.\r\n"

func TestKeysAreEvicted(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{
		"allkeys-lru", "allkeys-lfu", "allkeys-lrm", "allkeys-random",
		"volatile-lru", "volatile-lfu", "volatile-lrm", "volatile-random", "volatile-ttl",
	} {
		h, log := boundedHarness(t, policy, 40_000)
		const keys = 1000
		for i := range keys {
			h.expect(0, fmt.Sprintf("SET key%d %s PX %d", i, strings.Repeat("v", 100), 100_000+i), "+OK\r\n")
			if used := h.node.memory.Used(); used > h.node.settings.MaxMemory+1000 {
				t.Fatalf("%s: %d bytes are in use, the limit is %d", policy, used, h.node.settings.MaxMemory)
			}
		}
		left, evicted := h.node.Space().Len(), h.node.Counters().EvictedKeys
		if left+int(evicted) != keys || evicted < 100 || log.own != int(evicted) {
			t.Errorf("%s: %d keys are left, %d were evicted, %d deletions were logged", policy, left, evicted, log.own)
		}
		if copied := log.follow(t); copied.Digest() != h.node.Space().Digest() {
			t.Errorf("%s: replaying the log gives other data", policy)
		}
		info := h.do(0, "INFO stats") // it makes room for the last SET
		if !strings.Contains(info, fmt.Sprintf("\r\nevicted_keys:%d\r\n", h.node.Counters().EvictedKeys)) {
			t.Errorf("%s: %s", policy, info)
		}
	}
}

// Expired keys are removed before any key is evicted or any command refused.
func TestExpiredKeysAreRemovedBeforeEviction(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"noeviction", "allkeys-lru", "allkeys-random", "volatile-ttl"} {
		h, _ := boundedHarness(t, policy, 100_000)
		const keys = 5000
		for i := range keys { // the live keys always fit
			h.expect(0, fmt.Sprintf("SET key%d %s PX 10", i, strings.Repeat("v", 100)), "+OK\r\n")
			if i%10 == 0 {
				h.clock.Wall++ // without a cycle of active expiry
			}
		}
		if c := h.node.Counters(); c.EvictedKeys > 0 || c.ExpiredKeys < keys*3/4 {
			t.Errorf("%s: %d keys were evicted, %d have expired", policy, c.EvictedKeys, c.ExpiredKeys)
		}
	}
}

// After maxmemory is lowered a lot, the node evicts over several steps, without further commands.
func TestEvictionIsBounded(t *testing.T) {
	t.Parallel()
	h, _ := boundedHarness(t, "allkeys-lru", 1<<30)
	const keys = 2000
	for i := range keys {
		h.do(0, fmt.Sprintf("SET key%d value", i))
	}
	h.expect(0, "CONFIG SET maxmemory 1", "+OK\r\n")
	last, pieces := h.node.Space().Len(), 0
	for ; h.node.NextDeadline() <= h.clock.Now; pieces++ {
		h.step(&DeadlineReached{})
		if evicted := last - h.node.Space().Len(); evicted > 11*eviction.KeysPerTenacity {
			t.Fatalf("a step has evicted %d keys", evicted)
		}
		last = h.node.Space().Len()
	}
	if last != 0 || pieces < keys/(11*eviction.KeysPerTenacity) {
		t.Errorf("%d keys are left after %d steps", last, pieces)
	}
}

// Replies and evictions are a function of the input. A model that applies the node's mutations
// gives the same replies.
func TestEvictionMatchesAModel(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		policy := rapid.SampledFrom([]string{"noeviction", "allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru", "volatile-ttl"}).Draw(rt, "policy")
		more := rapid.Int64Range(0, 4000).Draw(rt, "room")
		first, firstLog := boundedHarness(t, policy, more)
		second, secondLog := boundedHarness(t, policy, more)
		model, wall := map[string]string{}, int64(0)
		for range rapid.IntRange(1, 60).Draw(rt, "commands") {
			key := fmt.Sprintf("key%d", rapid.IntRange(0, 30).Draw(rt, "key"))
			words := "GET " + key
			if rapid.Bool().Draw(rt, "write") {
				words = fmt.Sprintf("SET %s %s", key, strings.Repeat("v", rapid.IntRange(1, 300).Draw(rt, "length")))
				if rapid.Bool().Draw(rt, "ends") {
					words += " PX 1000000"
				}
			}
			wall += rapid.Int64Range(0, 3000).Draw(rt, "passes")
			first.clock.Wall, second.clock.Wall = wallStart+wall, wallStart+wall
			start := len(firstLog.bytes)
			got := first.do(0, words)
			if again := second.do(0, words); again != got {
				rt.Fatalf("%s: %q, and the second time %q", words, got, again)
			}
			follow(rt, model, firstLog.bytes[start:])
			want := "+OK\r\n"
			if strings.HasPrefix(words, "GET") {
				want = "$-1\r\n"
				if value, ok := model[key]; ok {
					want = fmt.Sprintf("$%d\r\n%s\r\n", len(value), value)
				}
			}
			if got != want && !(got == outOfMemory && strings.HasPrefix(words, "SET")) {
				rt.Fatalf("%s: %q, want %q", words, got, want)
			}
			if got == outOfMemory && strings.HasPrefix(policy, "allkeys") && len(model) > 0 {
				rt.Fatalf("%s: refused although %d keys could be evicted", words, len(model))
			}
		}
		if string(firstLog.bytes) != string(secondLog.bytes) {
			rt.Fatal("the same commands caused different mutations")
		}
	})
}

// follow applies mutations to a model.
func follow(t *rapid.T, model map[string]string, log []byte) {
	for len(log) > 0 {
		effect, size, err := keyspace.DecodeMutation(log)
		if err != nil {
			t.Fatal(err)
		}
		if effect.Kind == keyspace.Delete {
			delete(model, string(effect.Key))
		} else {
			model[string(effect.Key)] = string(effect.Value)
		}
		log = log[size:]
	}
}

// Options.MemoryLimit applies if maxmemory is 0 or larger.
func TestMemoryLimitCapsMaxMemory(t *testing.T) {
	options := testOptions()
	options.MemoryLimit = 100_000
	purges := 0
	options.PurgeMemory = func() { purges++ }
	h := openHarness(t, options)
	fill := func() (refusedAt int) {
		h.expect(0, "FLUSHALL", "+OK\r\n")
		for i := range 2000 {
			if h.do(0, fmt.Sprintf("SET key%d %s", i, strings.Repeat("v", 100))) == outOfMemory {
				return i
			}
		}
		return 2000
	}
	most := fill()
	if used := h.node.memory.Used(); most < 300 || used < 90_000 || used > 110_000 {
		t.Errorf("%d keys fit, %d bytes", most, used)
	}
	h.expect(0, "CONFIG SET maxmemory 1gb", "+OK\r\n")
	if got := fill(); got != most {
		t.Errorf("%d keys fit with a larger maxmemory, %d without", got, most)
	}
	h.expect(0, "CONFIG SET maxmemory 50000", "+OK\r\n")
	if got := fill(); got >= most*3/4 {
		t.Errorf("%d keys fit with half the maxmemory, %d without", got, most)
	}
	if h.expect(0, "MEMORY PURGE", "+OK\r\n"); purges != 1 {
		t.Errorf("the driver was asked %d times to purge memory", purges)
	}
}

func TestMemoryLimitIsReportedAndCanChange(t *testing.T) {
	options := testOptions()
	options.MemoryLimit = 1
	h := openHarness(t, options)
	h.open(9)
	h.expect(0, "SET key value", outOfMemory)
	h.step(&MemoryMeasured{Limit: 1 << 20, System: 2 << 20})
	h.expect(0, "SET key value", replyOK)
	h.expectInfo("maxmemory:1048576", "total_system_memory:2097152", "ember_evictable_keys:0")
	for policy, keys := range map[string]string{"volatile-lru": "0", "allkeys-lru": "1"} {
		h.expect(0, "CONFIG SET maxmemory-policy "+policy, replyOK)
		h.expectInfo("ember_evictable_keys:" + keys)
	}
}

func TestWhatCannotFitInTheContainerIsRefused(t *testing.T) {
	element := strings.Repeat("x", 10_000)
	for name, test := range map[string]struct{ input, want string }{
		"a value":           {"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$7000000\r\n", "-OOM"},
		"a value that fits": {request("SET", "k", strings.Repeat(element, 500)), replyOK},
		"many elements":     {"*1000\r\n$5\r\nRPUSH\r\n" + strings.Repeat(bulkOf(element), 400), "-OOM"},
		"a transaction":     {"MULTI\r\n" + strings.Repeat(request("RPUSH", "k", element), 700) + "EXEC\r\n", "-EXECABORT"},
		"SETRANGE":          {"SETRANGE k 7000000 x\r\n", "-OOM"},
		"SETBIT":            {"SETBIT k 56000000 1\r\n", "-OOM"},
		"BITFIELD":          {"BITFIELD k SET u8 #7000000 1\r\n", "-OOM"},
		"a script's values": {request("EVAL", "return #string.rep('x', 7e6)", "0"), "not enough memory"},
		"a script's writes": {request("EVAL", "for i = 1, 700 do redis.call('RPUSH', 'k', ARGV[1]) end", "0", element), "-OOM"},

		"an MSET that fits":       {request("MSET", "k", strings.Repeat(element, 500)), replyOK},
		"a message that fits":     {request("PUBLISH", "k", strings.Repeat(element, 500)), ":0"},
		"a transaction that fits": {"MULTI\r\n" + strings.Repeat(request("SET", "k", element), 500) + "EXEC\r\n", "*500"},
		"a script that fits":      {request("EVAL", "return #string.rep('x', 55e5)", "0"), ":5500000"},
		"writes that fit":         {request("EVAL", "for i = 1, 500 do redis.call('RPUSH', 'k', ARGV[1]) end", "0", element), "$-1"},
	} {
		options := testOptions()
		options.MemoryLimit, options.Process.SystemMemory = 8<<20, 32<<20 // which leaves 6 MB
		options.ScriptSlice = 1 << 30
		h := openHarness(t, options)
		for rest := test.input; rest != "" && !h.closed[0]; {
			size := min(len(rest), 64<<10)
			h.send(0, rest[:size])
			rest = rest[size:]
		}
		if got := h.take(0); !strings.Contains(got, test.want) || h.node.HeldMemory() > 6<<20 {
			t.Errorf("%s: got %.100q, want %q; the node holds %d bytes", name, got, test.want, h.node.HeldMemory())
		}
	}
}

func TestMeasurementDecidesOnAScriptBeyondTheEstimate(t *testing.T) {
	const large, growing = "return #string.rep('x', 1e7)", "local t = {} for i = 1, 100 do t[i] = string.rep('x', 1e5) end return #t"
	const writing = "local s = string.rep('x', 1e5) for i = 1, 100 do redis.call('RPUSH', 'k', s) end return 100"
	for name, test := range map[string]struct {
		script, limit         string
		live, garbage, growth int64 // in MB; the process grows with each measurement
		want                  string
	}{
		"a value fits":        {script: large, live: 1, want: ":10000000"},
		"it does not":         {script: large, live: 5, want: "not enough memory"},
		"garbage is freed":    {script: large, live: 1, garbage: 10, want: ":10000000"},
		"many values fit":     {script: growing, live: 10, want: ":100"},
		"the memory runs out": {script: growing, live: 8, growth: 1, want: "not enough memory"},
		"writes fit":          {script: writing, live: 10, want: ":100"},
		"writes do not":       {script: writing, live: 8, growth: 1, want: "-OOM"},
		"the operator's rule": {script: large, live: 1, limit: "8mb", want: "not enough memory"},
	} {
		options := testOptions()
		options.MemoryLimit, options.Process.SystemMemory = 8<<20, 32<<20 // the estimate is 6 MB, and the limit of the measurement 14
		options.ScriptSlice = 1 << 30
		options.CollectGarbage = func() { test.garbage = 0 }
		options.MeasureResident = func() (int64, bool) {
			test.live += test.growth
			return (test.live + test.garbage) << 20, true
		}
		h := openHarness(t, options)
		if test.limit != "" {
			h.expect(0, "CONFIG SET lua-memory-limit "+test.limit, replyOK)
		}
		h.send(0, request("EVAL", test.script, "0"))
		if got := h.take(0); !strings.Contains(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestRefusedScriptCollectsGarbageOnceInASlice(t *testing.T) {
	options, collections := testOptions(), 0
	options.MemoryLimit, options.Process.SystemMemory = 8<<20, 32<<20
	options.ScriptPause = time.Second
	options.CollectGarbage = func() { collections++ }
	options.MeasureResident = func() (int64, bool) { return 1 << 20, true }
	h := openHarness(t, options)
	h.send(0, request("EVAL", "while true do pcall(string.rep, 'x', 1e8) end", "0"))
	if collections != 1 {
		t.Errorf("%d collections", collections)
	}
}

// The driver's output queues count toward maxmemory, as in Redis.
func TestUnreadRepliesCountAgainstMaxMemory(t *testing.T) {
	unread := 0
	options := testOptions()
	options.Unread = func() int { return unread }
	h := openHarness(t, options)
	h.expect(0, "CONFIG SET maxmemory 100mb", "+OK\r\n")
	h.expect(0, "SET k v", "+OK\r\n")
	unread = 200 << 20
	if got := h.do(0, "SET k v"); !strings.HasPrefix(got, "-OOM ") {
		t.Errorf("got %q", got)
	}
	h.expect(0, "GET k", "$1\r\nv\r\n")
	unread = 0
	h.expect(0, "SET k v", "+OK\r\n")
}

func TestClientsAreEvictedForMemory(t *testing.T) {
	queued := map[ClientID]int{1: 3 << 20, 2: 5 << 20, 3: 6 << 20}
	options := testOptions()
	options.Queued = func(id ClientID) int { return queued[id] }
	options.Unread = func() int { return queued[1] + queued[2] + queued[3] }
	h := openHarness(t, options)
	for id := range ClientID(3) {
		h.open(id + 1)
	}
	h.send(3, "CLIENT NO-EVICT on\r\n")
	h.expect(0, "CONFIG SET maxmemory-clients 10mb", "+OK\r\n")
	h.expect(0, "PING", "+PONG\r\n")
	if h.closed[1] || !h.closed[2] || h.closed[3] || h.node.counters.EvictedClients != 1 {
		t.Errorf("closed: %v", h.closed)
	}
}

// fill writes keys of 1,000 bytes into one slot of a node, and returns their names.
func (g *testGroup) fill(node int, tag string, count int) (keys []string) {
	for i := range count {
		keys = append(keys, fmt.Sprint(tag, i))
		g.expect(node, "SET "+keys[i]+" "+strings.Repeat("x", 1000), replyOK)
	}
	return keys
}

// limit lets a node use some bytes more than it does now.
func (g *testGroup) limit(node int, policy string, room int64) {
	g.expect(node, fmt.Sprint("CONFIG SET maxmemory-policy ", policy, " maxmemory ", g.nodes[node].node.memory.Used()+room), replyOK)
}

// The target deletes only one expired key at a time, and the keys that arrive may be the last.
func TestImportIsRefusedWhileTheTargetMakesRoom(t *testing.T) {
	t.Parallel()
	g := newTestGroup(t, 3)
	target := g.nodes[2].node
	target.expiry.off = true
	for i := range 20 {
		g.expect(2, fmt.Sprint("SET {foo}", i, " 1 PX 1"), replyOK)
	}
	g.pass(1)
	g.expect(2, "CONFIG SET maxmemory-eviction-tenacity 0", replyOK)
	target.expiry.off = false
	target.memory.Limit = target.space.Bytes() / 2
	if target.makeRoomForImport() {
		t.Errorf("it accepts keys with %d bytes in use and a limit of %d", target.memory.Used(), target.memory.Limit)
	}
}

// A full cache makes room for a migration with its own keys.
func TestMigrationEvictsTheTargetsOwnKeys(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"allkeys-lru", "allkeys-random", "allkeys-lfu", "volatile-lfu", "volatile-ttl"} {
		g := newTestGroup(t, 3)
		g.expect(2, "CONFIG SET maxmemory-policy "+policy, replyOK)
		for _, key := range g.fill(0, slotKey(5), 400) {
			g.do(0, "EXPIRE "+key+" 1000")
		}
		for _, key := range g.fill(2, "{foo}", 900) { // these are used more, and expire later
			g.do(2, "EXPIRE "+key+" 2000")
		}
		g.limit(2, policy, 0)
		g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(2), replyOK)
		if state := g.migrate(0); state != "success" || g.nodes[2].node.memory.Exceeded() {
			t.Errorf("%s: %q", policy, g.do(0, "CLUSTER GETSLOTMIGRATIONS"))
		}
	}
}

func TestMigrateIsRefusedAtTheTargetsMaxmemory(t *testing.T) {
	for _, test := range []struct {
		policy string
		count  int
	}{{"noeviction", 40}, {"noeviction", 900}, {"allkeys-random", 900}} { // 40 keys are one message
		count := test.count
		g := newTestGroup(t, 3)
		keys := g.fill(0, slotKey(5), count)
		g.expect(2, "CLUSTER SETSLOT 5 IMPORTING "+nodeName(0), replyOK)
		g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(2), replyOK)
		g.limit(2, test.policy, int64(count)*500)
		g.nodes[0].send(0, request(append([]string{"MIGRATE", "127.0.0.1", "7003", "", "0", "5000", "KEYS"}, keys...)...))
		g.settle()
		if got := g.nodes[0].take(0); !strings.Contains(got, "OOM") {
			t.Errorf("%d keys: %q", count, got)
		}
		g.expect(0, "DBSIZE", fmt.Sprintf(":%d\r\n", count))
		g.expect(2, "DBSIZE", ":0\r\n")
		g.expect(2, "SET foo 1", replyOK)
	}
}
