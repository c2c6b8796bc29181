package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
)

// flushedHarness returns a node that has just flushed a slot with most of its keys, all of which
// have the given expiry time.
func flushedHarness(t *testing.T, expireAt int64) *harness {
	options := testOptions()
	options.ChunkUnits = 4096
	h := openHarness(t, options)
	for i := range 8000 {
		key := fmt.Appendf(nil, "{%d}%d", min(i%4, 1), i)
		h.node.Apply(&keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of(key), Key: key, Value: make([]byte, 100), ExpireAt: expireAt})
	}
	h.node.Apply(&keyspace.Mutation{Kind: keyspace.FlushSlot, Slot: slots.Of([]byte("1"))})
	return h
}

// runUntil steps the node at each of its deadlines until a condition holds. It fails after limit.
func (h *harness) runUntil(limit time.Duration, what string, condition func() bool) {
	h.t.Helper()
	for end := h.clock.Now + limit; !condition(); h.step(&DeadlineReached{}) {
		if h.clock.Now = max(h.clock.Now, h.node.NextDeadline()); h.clock.Now > end {
			h.t.Fatalf("%s: not within %v", what, limit)
		}
	}
}

func TestIdleNodeCompactsAfterAFlush(t *testing.T) {
	h := flushedHarness(t, 0)
	before := h.node.HeldMemory()
	h.runUntil(20*time.Millisecond, "compaction", func() bool { return h.node.HeldMemory() < before/2 })
}

// Freeing pauses for commands, unless expired keys wait for it.
func TestFreeingYieldsToCommands(t *testing.T) {
	for _, expireAt := range []int64{0, wallStart - 1} {
		h := flushedHarness(t, expireAt)
		for range 100 {
			h.clock.Now += 50 * time.Microsecond
			h.expect(0, "PING", "+PONG\r\n")
		}
		if paused := h.node.space.Working(); paused != (expireAt == 0) {
			t.Errorf("expiry at %d: still freeing: %t", expireAt, paused)
		}
	}
}

func TestIdleLogGivesUpItsBuffers(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	for range 40 {
		h.expect(0, "SET k "+strings.Repeat("x", 100_000), replyOK)
	}
	h.persistData()
	if Inspect(h.node).LogBuffers() == 0 {
		t.Fatal("the log keeps no buffers for the next writes")
	}
	h.runUntil(3*time.Second, "trimming", func() bool { return Inspect(h.node).LogBuffers() == 0 })
}

// A node with little memory requests a sync before its unpersisted records take much of it.
func TestSmallNodeSyncsEarly(t *testing.T) {
	for limit, want := range map[string]int{"0": 0, "16mb": 1, "1gb": 0} {
		h := dataHarness(t, settings.FsyncEverySecond)
		h.expect(0, "CONFIG SET maxmemory "+limit, replyOK)
		before := h.syncs
		for range 15 {
			h.expect(0, "SET k "+strings.Repeat("x", 100_000), replyOK)
		}
		if got := h.syncs - before; got != want {
			t.Errorf("maxmemory %s: %d syncs, want %d", limit, got, want)
		}
	}
}

// A migration ends although clients add keys to its slot faster than pages are normally copied.
func TestMigrationOutpacesInserts(t *testing.T) {
	g := newTestGroup(t, 3)
	g.fill(0, slotKey(5), 600)
	h := g.nodes[0]
	h.open(1)
	h.send(0, request("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "5", "5", "NODE", nodeName(1)))
	for round := 0; g.owners(5)[0] == '0'; round++ {
		if round == 150 {
			t.Fatal("the migration does not end")
		}
		var batch strings.Builder
		for i := range 50 {
			batch.WriteString(request("SET", fmt.Sprint(slotKey(5), round, ":", i), strings.Repeat("x", 1000)))
		}
		h.send(1, batch.String())
		g.advance(200 * time.Microsecond)
	}
}
