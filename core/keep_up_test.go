package core

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
)

// These tests give a node one step for each batch of commands, as under full load, and count what
// is left to do.

// loadStep sends a batch of commands one millisecond after the last one.
func (h *harness) loadStep(batch string) {
	h.clock.Now += time.Millisecond
	h.clock.Wall++
	h.send(0, batch)
	if replies := h.take(0); strings.Contains(replies, "-ERR") {
		h.t.Fatalf("a command of the load has failed: %.100q", replies)
	}
}

// numberedWords returns count words that begin with a prefix, each followed by the given others.
func numberedWords(prefix string, count int, others ...string) (words []string) {
	for i := range count {
		words = append(append(words, prefix+strconv.Itoa(i)), others...)
	}
	return words
}

func TestExpiryKeepsUpWithEveryType(t *testing.T) {
	const steps, keysPerStep = 60, 20
	long := strings.Repeat("x", 1000)
	for name, create := range map[string][]string{
		"hash":       {"HSET", "a", long, "b", long, "c", long},
		"list":       {"RPUSH", long, long, long},
		"sorted set": {"ZADD", "1", "a" + long, "2", "b" + long, "3", "c" + long},
		"stream":     {"XADD", "*", "a", long, "b", long, "c", long},
	} {
		t.Run(name, func(t *testing.T) {
			options := testOptions()
			options.ExpiryInterval = time.Millisecond
			h := openHarness(t, options)
			for step := range steps {
				var batch string
				for _, key := range numberedWords(fmt.Sprint(step, ":"), keysPerStep) {
					batch += request(append([]string{create[0], key}, create[1:]...)...) + request("PEXPIRE", key, "1")
				}
				h.loadStep(batch)
			}
			if left := h.node.space.Len(); left > 5*keysPerStep {
				t.Errorf("%d of %d keys are left", left, steps*keysPerStep)
			}
		})
	}
}

func TestExpiryKeepsUpWithFields(t *testing.T) {
	const steps, fields = 40, 1000
	options := testOptions()
	options.ExpiryInterval = time.Millisecond
	h := openHarness(t, options)
	for step := range steps {
		key := fmt.Sprint("hash", step)
		expiring := append([]string{"HSETEX", key, "PX", "1", "FIELDS", strconv.Itoa(fields)}, numberedWords("f", fields, "v")...)
		h.loadStep(request("HSET", key, "stays", "v") + request(expiring...))
	}
	if left := steps*fields - int(h.node.counters.ExpiredFields); left > 5*fields {
		t.Errorf("%d of %d fields are left", left, steps*fields)
	}
}

// The same names expire in several databases at once, while another one is flushed in every step.
func TestExpiryKeepsUpAcrossDatabases(t *testing.T) {
	const steps, databases = 60, 8
	options := standaloneOptions()
	options.ExpiryInterval = time.Millisecond
	h := standaloneHarness(t, options)
	for step := range steps {
		var batch string
		for database := range databases + 1 {
			batch += request("SELECT", strconv.Itoa(database)) + request("SET", fmt.Sprint("key", step), "v", "PX", "1")
		}
		h.loadStep(batch + request("FLUSHDB"))
	}
	if left := h.node.space.Len(); left > 5*databases {
		t.Errorf("%d of %d keys are left", left, steps*databases)
	}
}

func TestExpiryCycleIsBoundedWithoutNewTTLs(t *testing.T) {
	const keys = 10 * maxExpiryBatch
	h := openHarness(t, testOptions())
	var batch string
	for _, key := range numberedWords("stream", keys) {
		batch += request("XADD", key, "*", "a", "1") + request("PEXPIRE", key, "1")
	}
	h.loadStep(batch)
	h.clock.Wall += 1000
	before := keys
	h.runUntil(time.Second, "expiry", func() bool {
		left := h.node.space.Len()
		if before-left > maxExpiryBatch {
			t.Fatalf("one step has deleted %d keys", before-left)
		}
		before = left
		return left == 0
	})
}

// A few commands can create and delete more tree nodes than a step frees in the background.
func TestFreeingKeepsUpWithCopies(t *testing.T) {
	options := testOptions()
	options.SmallCollections = true
	h := openHarness(t, options)
	h.loadStep(request(append([]string{"RPUSH", "{k}list"}, numberedWords("element", 5000)...)...))
	size := h.node.space.Memory().Used()
	for range 30 {
		h.loadStep(request("COPY", "{k}list", "{k}copy") + request("DEL", "{k}copy"))
	}
	if used := h.node.space.Memory().Used(); used > 4*size {
		t.Errorf("one list of %d bytes takes %d bytes", size, used)
	}
}

// Each command adds more than its own share of eviction removes.
func TestEvictionKeepsUpWithLargeWrites(t *testing.T) {
	const limit, size, writes = 2 << 20, 100_000, 15
	h := openHarness(t, testOptions())
	for i := 0; h.node.memory.Used() < limit; i++ {
		h.node.Apply(&keyspace.Mutation{Kind: keyspace.Set, Slot: slotOfA, Key: fmt.Appendf(nil, "{a}%d", i), ExpireAt: wallStart + 1<<30})
	}
	h.expect(0, fmt.Sprint("CONFIG SET maxmemory-policy volatile-random maxmemory ", limit), replyOK)
	for _, key := range numberedWords("large", writes) {
		evicted := h.node.counters.EvictedKeys
		for h.send(0, request("SETRANGE", key, strconv.Itoa(size), "x")); h.take(0) == ""; h.step(&DeadlineReached{}) {
			if h.node.NextDeadline() > h.clock.Now {
				t.Fatal("a write waits, and the node has nothing to do")
			}
			if done := h.node.counters.EvictedKeys - evicted; done > 1000 {
				t.Fatalf("one step has evicted %d keys", done)
			}
			evicted = h.node.counters.EvictedKeys
		}
		if used := h.node.memory.Used(); used > limit+4*size {
			t.Fatalf("the node uses %d bytes more than its limit", used-limit)
		}
	}
}

// Each script is followed at once by the next one, so some script is nearly always suspended.
func TestKeysExpireBetweenLongScripts(t *testing.T) {
	g := newUnreplicatedGroup(t, slicedScripts)
	g.must(0, "SET a 1 PX 500", replyOK)
	g.suspend(0, strings.Repeat(longRead, 3))
	g.pass(12)
	if n := g.nodes[0].node; !n.ScriptSuspended() || n.counters.ExpiredKeys != 1 {
		t.Errorf("%d keys have expired, and a script is suspended: %t", n.counters.ExpiredKeys, n.ScriptSuspended())
	}
}

// A replica evicts nothing, so it would never catch up.
func TestDeposedPrimaryHoldsNoClientForEviction(t *testing.T) {
	g := newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncEverySecond) })
	h := g.nodes[0]
	h.send(0, eval("for i = 1, 5000 do redis.call('set', '{a}'..i, 1, 'ex', 1000) end"))
	g.pass(1)
	h.take(0)
	g.must(0, fmt.Sprint("CONFIG SET maxmemory-policy volatile-random maxmemory ", h.node.memory.Used()+1000), replyOK)
	h.open(1)
	h.send(1, strings.Repeat(request("SETRANGE", "a", "500000", "x")+request("SETRANGE", "{a}b", "500000", "x"), 2))
	h.send(0, request("CLIENT", "PAUSE", "3000", "WRITE"))
	g.ask(1, 1, "CLUSTER FAILOVER TAKEOVER")
	g.pass(5)
	if !h.node.memory.Behind || !h.node.store.Status.Replica() {
		t.Fatalf("the node is %v, and behind with eviction: %t", h.node.store.Status.Role, h.node.memory.Behind)
	}
	h.take(0)
	g.expect(0, "PUBLISH channel message", ":0\r\n")
}
