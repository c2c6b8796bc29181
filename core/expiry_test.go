package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/settings"
)

func TestActiveExpiry(t *testing.T) {
	h := openHarness(t, testOptions())
	const keys = 3*expiryBatch + 1
	for i := range keys {
		h.do(0, fmt.Sprintf("SET key%d v PX 1000", i))
	}
	h.expect(0, "SET lasting v", "+OK\r\n")
	steps := 0
	for ; h.node.Space().Len() > 1; steps++ {
		deadline := h.node.NextDeadline()
		if deadline == Never || steps > 100 {
			t.Fatalf("%d keys are left after %d steps, next deadline %v", h.node.Space().Len(), steps, deadline)
		}
		elapsed := max(deadline-h.clock.Now, 0)
		h.clock.Now += elapsed
		h.clock.Wall += int64((elapsed + time.Millisecond - 1) / time.Millisecond)
		h.step(&DeadlineReached{})
	}
	if steps < keys/expiryBatch {
		t.Errorf("%d keys expired in %d steps: the work per step is not bounded", keys, steps)
	}
	if got := h.node.Counters().ExpiredKeys; got != keys {
		t.Errorf("counted %d", got)
	}
	if h.node.expiry.next != Never {
		t.Error("an expiry is scheduled although no key has a TTL")
	}
}

// A cycle that found only keys with extended TTLs is soon followed by another.
func TestExtendedTTLsDoNotDelayExpiry(t *testing.T) {
	h := openHarness(t, testOptions())
	for i := range 3 * expiryBatch {
		h.do(0, fmt.Sprintf("SET key%d v PX 1000", i))
		h.expect(0, fmt.Sprintf("PEXPIRE key%d 900000", i), ":1\r\n")
	}
	h.expect(0, "SET last v PX 1001", "+OK\r\n")
	began := h.clock.Now
	for h.node.Counters().ExpiredKeys == 0 {
		elapsed := max(h.node.NextDeadline()-h.clock.Now, 0)
		h.clock.Now += elapsed
		h.clock.Wall += int64((elapsed + time.Millisecond - 1) / time.Millisecond)
		h.step(&DeadlineReached{})
		if took := h.clock.Now - began; took > 1001*time.Millisecond+h.node.options.ExpiryInterval {
			t.Fatalf("the key is still there after %v", took)
		}
	}
	if got := h.node.Space().Len(); got != 3*expiryBatch {
		t.Errorf("%d keys are left", got)
	}
}

// A key that expired during a pause stays expired until it is deleted, even if the wall clock goes
// back.
func TestClockGoingBackRevivesNoKey(t *testing.T) {
	h := openHarness(t, testOptions())
	h.expect(0, "SET k v PX 1000", replyOK)
	h.expect(0, "CLIENT PAUSE 10000 WRITE", replyOK)
	h.clock.Wall += 2000
	h.expect(0, "GET k", "$-1\r\n")
	h.clock.Wall -= 1500
	h.expect(0, "GET k", "$-1\r\n")
	h.expect(0, "CLIENT UNPAUSE", replyOK)
	h.expect(0, "GET k", "$-1\r\n")
	for range 3 {
		h.clock.Now += time.Second
		h.step(&DeadlineReached{})
	}
	if got := h.node.Wall(); got != h.clock.Wall {
		t.Errorf("the node's wall time is %d with nothing left to delete, but the clock shows %d", got, h.clock.Wall)
	}
}

// Few expired keys are stored at any time, however fast keys with short TTLs arrive, singly or in
// large batches.
func TestExpiredKeysDoNotPileUp(t *testing.T) {
	t.Parallel()
	for _, batch := range []int{1, 200, 4000} {
		h := openHarness(t, testOptions())
		const lifetime, perMillisecond, keys = 20, 200, 80_000
		most, began := 0, h.clock.Now
		for sent := 0; sent < keys; sent += batch {
			var input strings.Builder
			for i := range batch {
				input.WriteString(request("SET", fmt.Sprint("key", sent+i), "v", "PX", fmt.Sprint(lifetime)))
			}
			passed := time.Duration((sent+batch)/perMillisecond)*time.Millisecond - (h.clock.Now - began)
			h.clock.Now += passed
			h.clock.Wall += passed.Milliseconds()
			h.node.Step(h.clock, &ClientBatch{Inputs: []ClientInput{{Client: 0, Bytes: []byte(input.String())}}})
			most = max(most, h.node.Space().Len())
		}
		// The first cycle comes after 100 ms, and then needs some time to catch up.
		if dead := h.node.Space().Len() - lifetime*perMillisecond; dead > lifetime*perMillisecond/10+2*batch || most > 30_000 {
			t.Errorf("batches of %d: %d expired keys at the end, up to %d keys in all", batch, dead, most)
		}
	}
}

// Active expiry deletes hash fields a few at a time, also after a restart, and deletes the key with
// its last field.
func TestActiveExpiryOfFields(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	const fields = 20 * expiryBatch
	var pairs, names strings.Builder
	for i := range fields {
		fmt.Fprintf(&pairs, " f%d v", i)
		fmt.Fprintf(&names, " f%d", i)
	}
	h.expect(0, "HSET h last v"+pairs.String(), fmt.Sprintf(":%d\r\n", fields+1))
	h.do(0, fmt.Sprintf("HPEXPIRE h 1000 FIELDS %d%s", fields, names.String()))
	h.expect(0, "HSET gone a 1", ":1\r\n")
	h.expect(0, "HPEXPIRE gone 1000 FIELDS 1 a", "*1\r\n:1\r\n")
	h.persist()
	h.persistData()
	data := h.data
	h = h.reload(settings.FsyncEverySecond)
	h.load(data)
	steps := 0
	for ; h.node.expiry.next != Never; steps++ {
		if steps > 1000 {
			t.Fatalf("%d keys are left", h.node.Space().Len())
		}
		elapsed := max(h.node.NextDeadline()-h.clock.Now, 0)
		h.clock.Now += elapsed
		h.clock.Wall += int64((elapsed + time.Millisecond - 1) / time.Millisecond)
		h.step(&DeadlineReached{})
	}
	if got := h.node.Counters().ExpiredFields; got != fields || h.node.Space().Len() != 1 {
		t.Errorf("%d fields expired, %d keys are left", got, h.node.Space().Len())
	}
	if steps < fields/maxExpiryBatch {
		t.Errorf("%d fields expired in %d steps: the work per step is not bounded", fields, steps)
	}
	h.expect(0, "HGETALL h", "*2\r\n$4\r\nlast\r\n$1\r\nv\r\n")
	// Replaying the log gives the same data.
	h.persistData()
	after := h.data
	next := h.reload(settings.FsyncEverySecond)
	next.load(after)
	if next.node.Space().Digest() != h.node.Space().Digest() {
		t.Error("replaying the log gives other data")
	}
}

// listen subscribes client 2 of a node to the expiry of keys and fields.
func (g *testGroup) listen(node int) {
	g.t.Helper()
	g.must(node, "CONFIG SET notify-keyspace-events EA", replyOK)
	g.ask(node, 2, "SUBSCRIBE __keyevent@0__:expired __keyevent@0__:hexpired")
}

// newGroupInHandover returns a group in which node 0 has sent all of key a, which expires within a
// second, to node 2, whose clock is behind. Node 2 is cut off before it can confirm that.
func newGroupInHandover(t *testing.T, how string) *testGroup {
	g := newUnreplicatedGroupOf(t, 5, func() Options { return dataOptions(settings.FsyncEverySecond) })
	g.nodes[2].clock.Wall -= time.Minute.Milliseconds()
	g.listen(0)
	g.must(0, "DEL before", ":1\r\n")
	g.must(0, "HSET a stays 1 ends 2", ":2\r\n")
	g.must(0, "HPEXPIRE a 900 FIELDS 1 ends", "*1\r\n:1\r\n")
	g.must(0, "PEXPIRE a 1000", ":1\r\n")
	handsOver := func() bool {
		return g.nodes[0].node.migration.Frozen.Contains(slotOfA) || how != "atomic" && g.digestOfA(2) != 0
	}
	g.heard = func(int, int, []byte) { g.mute[2] = handsOver() }
	migrationKinds[how](g)
	g.stepUntil("the handover begins", handsOver)
	g.heard, g.mute[2] = nil, true
	return g
}

func TestKeyExpiresAtTheSourceOnceItsHandoverHasFailed(t *testing.T) {
	g := newGroupInHandover(t, "atomic")
	g.pass(2)
	g.awaitReply(0, "CLUSTER CANCELSLOTMIGRATIONS", "OK")
	if n := g.nodes[0].node; g.digestOfA(0) != 0 && !n.space.MayHaveExpired(n.Wall()) {
		t.Error("the expiry floor would not cover the key")
	}
	if g.pass(2); g.digestOfA(0) != 0 || g.nodes[0].take(2) == "" {
		t.Error("the key has not expired")
	}
}

func TestTargetPublishesEveryExpiryOfAnOpenSlot(t *testing.T) {
	const keys = 200
	for name, release := range map[string]func(g *testGroup){
		"the source answers": func(g *testGroup) { g.unmute(0) },
		"the source is empty": func(g *testGroup) {
			g.must(0, "DEL a", ":1\r\n")
			g.unmute(0)
			g.awaitReply(0, "CLUSTER SETSLOT 15495 NODE "+nodeName(2), "OK")
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := newUnreplicatedGroupOf(t, 5, func() Options { return dataOptions(settings.FsyncEverySecond) })
			g.must(0, "SET a stays", replyOK)
			migrate := []string{"MIGRATE", "127.0.0.1", "7003", "", "0", "1000", "KEYS"}
			for i := range keys {
				g.must(0, fmt.Sprintf("SET {a}%d v EX 2", i), replyOK)
				migrate = append(migrate, fmt.Sprint("{a}", i))
			}
			g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
			g.nodes[0].send(0, request(migrate...))
			g.stepUntil("MIGRATE is answered", func() bool { return g.nodes[0].take(0) == replyOK })
			g.listen(2)
			g.mute[0] = true
			g.waitFor("the keys have expired", func() bool { return g.digestOfA(2) == 0 })
			release(g)
			g.pass(5)
			if got := strings.Count(g.nodes[2].take(2), "expired"); got != keys {
				t.Errorf("%d of %d expiries were published", got, keys)
			}
		})
	}
}
