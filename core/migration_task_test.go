package core

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
)

// taskOf starts an import with the command of Redis 8.4, and returns the task's ID.
func (g *testGroup) taskOf(node int, ranges string) string {
	g.t.Helper()
	reply := g.do(node, "CLUSTER MIGRATION IMPORT "+ranges)
	id := strings.Split(reply, "\r\n")
	if len(id) != 3 || !regexp.MustCompile("^[0-9a-f]{40}$").MatchString(id[1]) {
		g.t.Fatalf("IMPORT %s: %q", ranges, reply)
	}
	return id[1]
}

// field returns one field of a task in CLUSTER MIGRATION STATUS.
func (g *testGroup) field(node int, id, name string) string {
	_, rest, _ := strings.Cut(g.do(node, "CLUSTER MIGRATION STATUS ID "+id), "\r\n"+name+"\r\n")
	words := strings.SplitN(strings.TrimPrefix(rest, ":"), "\r\n", 3)
	if strings.HasPrefix(words[0], "$") {
		return words[1]
	}
	return words[0]
}

// The command goes to the target. Both nodes show the task, and either can end it.
func TestSlotsAreImported(t *testing.T) {
	g := newTestGroup(t, 3)
	for i := range 300 {
		g.expect(0, fmt.Sprintf("SET %s%d %d", slotKey(5), i, i), replyOK)
	}
	id := g.taskOf(1, "3 6 8 8")
	for range 2000 {
		if g.field(1, id, "state") == "completed" && g.field(0, id, "state") == "completed" {
			break
		}
		g.advance(20 * time.Millisecond)
	}
	g.settle()
	if got := g.owners(5) + g.owners(8) + g.owners(7); got != "111111000" {
		t.Errorf("owners %s\n%s", got, g.do(1, "CLUSTER MIGRATION STATUS ALL"))
	}
	g.expect(1, "CLUSTER COUNTKEYSINSLOT 5", ":300\r\n")
	for name, want := range map[string]string{
		"slots": "3-6 8-8", "source": nodeName(0), "dest": nodeName(1), "operation": "import", "last_error": "", "retries": "0",
	} {
		if got := g.field(1, id, name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	if got := g.field(0, id, "operation"); got != "migrate" {
		t.Errorf("on the source the state is %s", got)
	}
	g.expect(2, "CLUSTER MIGRATION STATUS ALL", "*0\r\n")
	g.expect(1, "CLUSTER MIGRATION STATUS ID x", "*0\r\n")
	g.expect(1, "CLUSTER MIGRATION CANCEL ALL", ":0\r\n")
}

// A migration keeps to its bandwidth limit, shows its progress, and can be cancelled on either
// node.
func TestImportsAreThrottledAndCancelled(t *testing.T) {
	// to the target, a cancellation on the source is a failure
	for asked, ends := range [][2]string{{"canceled", "failed"}, {"canceled", "canceled"}} {
		g := newTestGroup(t, 3)
		for i := range 100 {
			g.expect(0, fmt.Sprintf("SET %s%d %s", slotKey(5), i, strings.Repeat("x", 10_000)), replyOK)
		}
		// 1 MB takes 10 s
		g.expect(0, "CONFIG SET cluster-slot-migration-max-bandwidth 100kb", replyOK)
		id := g.taskOf(1, "0 10")
		for range 50 {
			g.advance(100 * time.Millisecond)
		}
		if got := g.field(0, id, "state"); got != "send-bulk-and-stream" {
			t.Fatalf("after 5 s of 10 the state is %s", got)
		}
		var copied, arrived, left int
		_, message, _ := strings.Cut(g.do(0, "CLUSTER GETSLOTMIGRATIONS"), "\r\nmessage\r\n")
		_, message, _ = strings.Cut(message, "\r\n")
		if _, err := fmt.Sscanf(message, "%d of 100 keys copied, %d bytes have arrived, about %d s left", &copied, &arrived, &left); err != nil ||
			copied < 40 || copied > 60 || arrived < 400_000 || arrived > 600_000 || left < 4 || left > 7 {
			t.Errorf("after 5 s of 10: %s (%v)", message, err)
		}
		g.expect(asked, "CLUSTER MIGRATION CANCEL ID "+id, ":1\r\n")
		g.settle()
		for node, want := range ends {
			if got := g.field(node, id, "state"); got != want {
				t.Errorf("cancelled on node %d: node %d reports %s, want %s", asked, node, got, want)
			}
		}
		if got := g.owners(5); got != "000" {
			t.Errorf("owners %s", got)
		}
		g.expect(1, "DBSIZE", ":0\r\n")
	}
}

// A node whose deadlines are late by more than timer jitter copies less often, because clients need
// its CPU.
func TestMigrationYieldsToCommands(t *testing.T) {
	t.Parallel()
	roundsOf := func(late time.Duration) (rounds int) {
		g := newTestGroup(t, 3)
		for i := range 1000 {
			g.expect(0, fmt.Sprintf("SET %s%d %s", slotKey(5), i, strings.Repeat("x", 10_000)), replyOK)
		}
		source := g.nodes[0]
		g.nodes[1].send(0, request("CLUSTER", "MIGRATION", "IMPORT", "5", "5"))
		for ; g.owners(5)[0] == '0'; rounds++ {
			if rounds > 10_000 {
				t.Fatal("the migration does not end")
			}
			for _, h := range g.nodes {
				h.clock.Now += time.Millisecond + late
			}
			source.send(0, request("PING"))
			g.round()
		}
		return rounds
	}
	if inTime, late := roundsOf(0), roundsOf(3*time.Millisecond); late < inTime*3/2 {
		t.Errorf("it takes %d steps, and %d when each is late", inTime, late)
	}
}
