package core

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/settings"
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

// importedKeys is how many keys the tests of the target's hints migrate: about eight windows.
const importedKeys = 80

func setImportedKey(i int) string {
	return fmt.Sprintf("SET %s%d %s", slotKey(5), i, strings.Repeat("x", 100_000))
}

// importPastSilentReplica begins a migration from node 2 to node 0, whose in-sync replica gets no
// entries. It returns before the lease ends.
func importPastSilentReplica(t *testing.T) *testGroup {
	t.Helper()
	g := newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncEverySecond) })
	g.must(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 6 NODE "+nodeName(2), replyOK)
	for i := range importedKeys {
		g.awaitReply(2, setImportedKey(i), replyOK)
	}
	g.pass(1)
	g.unreplicated = true
	g.must(2, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(0), replyOK)
	for range 300 {
		g.advance(time.Millisecond)
	}
	return g
}

// The writes of the target's clients would wait behind all the keys that its replica lacks.
func TestMigrationWaitsForTheTargetsReplica(t *testing.T) {
	t.Parallel()
	g := importPastSilentReplica(t)
	if ahead := g.nodes[0].node.space.Len() - g.nodes[1].node.space.Len(); ahead == 0 || ahead > importedKeys/2 {
		t.Errorf("the target is %d of %d keys ahead of its replica", ahead, importedKeys)
	}
	g.unreplicated = false
	if state := g.migrate(2); state != "success" {
		t.Errorf("after the replica caught up the state is %s", state)
	}
}

// Forwarded writes alone can keep the target behind for ever.
func TestWritesAtTheSourceDoNotStarveTheCopy(t *testing.T) {
	t.Parallel()
	g := importPastSilentReplica(t)
	for i := range 2 * importedKeys {
		g.must(2, setImportedKey(i%importedKeys), replyOK)
		g.advance(2 * time.Millisecond)
	}
	if ahead := g.nodes[0].node.space.Len() - g.nodes[1].node.space.Len(); ahead != importedKeys {
		t.Errorf("the target is %d keys ahead of its replica, want all %d", ahead, importedKeys)
	}
}

func TestMigrationYieldsToTheTargetsCommands(t *testing.T) {
	t.Parallel()
	roundsOf := func(isBusy bool) (rounds int) {
		g := newTestGroup(t, 3)
		for i := range importedKeys {
			g.must(0, setImportedKey(i), replyOK)
		}
		g.nodes[0].send(0, request("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "5", "5", "NODE", nodeName(1)))
		for ; g.owners(5)[0] == '0'; rounds++ {
			if rounds > 10_000 {
				t.Fatal("the migration does not end")
			}
			for _, h := range g.nodes {
				h.clock.Now += 100 * time.Microsecond
			}
			if isBusy {
				g.nodes[1].send(0, request("PING"))
			}
			g.round()
		}
		return rounds
	}
	if idle, busy := roundsOf(false), roundsOf(true); busy < 3*idle {
		t.Errorf("it takes %d steps, and %d when the target has commands", idle, busy)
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

func TestMigrationWaitsUntilItsTailIsSynced(t *testing.T) {
	const target = 3
	g := newUnreplicatedGroupOf(t, 4, everySecondSync)
	g.must(0, "SET a 1", replyOK)
	g.pass(1)
	g.prompt, g.slow = false, true
	h := g.nodes[target]
	h.syncRequested = false
	g.must(0, migrateA+nodeName(target), replyOK)
	g.waitFor("the target syncs the pages", func() bool { return h.syncRequested })
	pages := len(h.data)
	g.must(0, "SET a 2", replyOK)
	g.nodes[0].persistData()
	h.syncRequested = false
	h.step(&Persisted{Log: DataLog, Position: uint64(pages)})
	if g.pass(1); h.node.slots.Owned.Contains(slotOfA) {
		t.Fatal("the slot has moved, and the target's disk lacks the last write")
	}
	g.slow = false // the disk syncs only what the node asks for
	g.awaitReply(target, "GET a", "$1\r\n2\r\n")
}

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
		_, err := fmt.Sscanf(message, "%d of 100 keys copied, %d bytes have arrived, about %d s left", &copied, &arrived, &left)
		if err != nil || copied < 40 || copied > 60 || arrived < 400_000 || arrived > 600_000 || left < 4 || left > 7 {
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

// The transaction is answered even if its node applies the migration's beginning and end at once.
func TestTransactionLearnsOfAMigrationThatItsNodeMissed(t *testing.T) {
	g := newTestGroup(t, 3)
	h := g.nodes[2]
	g.expect(2, "MULTI", replyOK)
	g.expect(2, "CLUSTER DELSLOTS 5", "+QUEUED\r\n")
	g.expect(2, "CLUSTER ADDSLOTS 5", "+QUEUED\r\n")
	// The node is cut off once it has sent its proposal.
	g.heard = func(from, _ int, _ []byte) { g.mute[2] = g.mute[2] || from == 2 }
	got := g.do(2, "EXEC")
	g.heard = nil
	g.do(0, "CLUSTER CANCELSLOTMIGRATIONS")
	g.unmute(2)
	for range 100 {
		g.advance(100 * time.Millisecond)
	}
	if got += h.take(0); got != "*2\r\n+OK\r\n-ERR The owner of the slots has kept them\r\n" {
		t.Errorf("it says %q", got)
	}
}
