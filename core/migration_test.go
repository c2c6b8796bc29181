package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

// stateOf returns the state of the newest migration in GETSLOTMIGRATIONS.
func (g *testGroup) stateOf(node int) string {
	text := g.do(node, "CLUSTER GETSLOTMIGRATIONS")
	_, rest, _ := strings.Cut(text, "\r\nstate\r\n")
	fields := strings.Split(rest, "\r\n")
	if len(fields) < 2 {
		return text
	}
	return fields[1]
}

// migrate waits for the end of a node's newest migration.
func (g *testGroup) migrate(node int) string {
	for range 2000 {
		switch state := g.stateOf(node); state {
		case "success", "failed", "cancelled":
			return state
		}
		g.advance(20 * time.Millisecond)
	}
	return "under way for ever"
}

// Writes during the copy reach the target within the first attempt.
func TestWritesDuringTheCopyAreForwarded(t *testing.T) {
	t.Parallel()
	g := newTestGroup(t, 3)
	tag := slotKey(5)
	for i := range 2000 {
		g.expect(0, fmt.Sprintf("SET %s%d %d", tag, i, i), replyOK)
	}
	h := g.nodes[0]
	h.open(1)
	h.send(0, request("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "5", "5", "NODE", nodeName(1)))
	last, key := 0, tag+"1000"
	for written := 0; g.owners(5)[0] == '0'; written++ {
		if written > 5000 {
			t.Fatal("the migration does not end")
		}
		if moves := g.nodes[0].node.State().Migrations(); len(moves) > 0 && moves[0].Attempt > 1 {
			t.Fatalf("attempt %d: %s", moves[0].Attempt, g.do(0, "CLUSTER GETSLOTMIGRATIONS"))
		}
		h.send(1, request("SET", key, fmt.Sprint(written)))
		if got := h.take(1); got == replyOK {
			last = written
		}
		g.round()
		if written%4 == 0 {
			for _, h := range g.nodes {
				h.clock.Now += 300 * time.Microsecond
			}
		}
	}
	if last == 0 {
		t.Fatal("nothing was written meanwhile")
	}
	g.settle()
	text := fmt.Sprint(last)
	g.expect(1, "GET "+key, fmt.Sprintf("$%d\r\n%s\r\n", len(text), text))
	g.expect(1, "CLUSTER COUNTKEYSINSLOT 5", ":2000\r\n")
}

// A target with a stalled disk must not accumulate all incoming keys in memory.
func TestMigrationWaitsForTheTargetsDisk(t *testing.T) {
	t.Parallel()
	g := newTestGroupOf(t, 3, func() Options {
		options := dataOptions(settings.FsyncEverySecond)
		options.Limits.Unpersisted = 256 << 10
		return options
	})
	g.prompt = true
	for i := range 500 {
		g.expect(0, fmt.Sprintf("SET %s%d %s", slotKey(5), i, strings.Repeat("x", 10_000)), replyOK)
	}
	g.prompt, g.slow = false, true
	g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(1), replyOK)
	for range 100 {
		g.advance(10 * time.Millisecond)
	}
	if waiting := g.nodes[1].node.store.Log().Kept(); waiting > 2<<20 || g.stateOf(0) != "snapshotting" {
		t.Errorf("%d bytes wait for the disk, and the state is %s", waiting, g.stateOf(0))
	}
	g.prompt, g.slow = true, false
	for range 100 {
		g.advance(10 * time.Millisecond)
	}
	if state := g.stateOf(0); state != "success" {
		t.Errorf("after the disk caught up the state is %s", state)
	}
}

// A slot moves only once the target has synced its keys, even under appendfsync no, because they
// may have been durable on the source for a long time.
func TestMigratedKeysAreSyncedUnderEveryPolicy(t *testing.T) {
	g := newTestGroupOf(t, 3, func() Options { return dataOptions(settings.FsyncNever) })
	g.slow = true
	g.expect(0, "SET "+slotKey(5)+" 1", replyOK)
	g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(1), replyOK)
	persist := func(written bool) {
		for range 100 {
			for _, h := range g.nodes {
				h.step(&Persisted{Log: DataLog, Position: uint64(len(h.data)), Written: written})
			}
			g.advance(20 * time.Millisecond)
		}
	}
	if persist(true); g.nodes[1].syncs == 0 || g.owners(5) != "000" {
		t.Fatalf("the target requested %d syncs, and the slot belongs to %s", g.nodes[1].syncs, g.owners(5))
	}
	if persist(false); g.owners(5) != "111" {
		t.Errorf("owners %s\n%s", g.owners(5), g.do(0, "CLUSTER GETSLOTMIGRATIONS"))
	}
}

func invalidation(key string) string { return ">2\r\n$10\r\ninvalidate\r\n" + request(key) }
