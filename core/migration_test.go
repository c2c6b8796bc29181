package core

import (
	"fmt"
	"slices"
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

func TestSlotsMigrateWithTheirKeys(t *testing.T) {
	g := newTestGroup(t, 3)
	for i := range 300 {
		g.expect(0, fmt.Sprintf("SET {%s}%d %d PX 1000000", strings.Trim(slotKey(5), "{}"), i, i), replyOK)
	}
	key := slotKey(5)
	g.expect(0, "SET "+key+" 1", replyOK)
	g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 3 6 NODE "+nodeName(2), replyOK)
	if got := g.migrate(0); got != "success" {
		t.Fatalf("%s\n%s", got, g.do(0, "CLUSTER GETSLOTMIGRATIONS"))
	}
	g.settle()
	if got := g.owners(5); got != "222" {
		t.Fatalf("owners %s", got)
	}
	g.expect(0, "GET "+key, "-MOVED 5 127.0.0.1:7003\r\n")
	g.expect(2, "GET "+key, "$1\r\n1\r\n")
	g.expect(2, "CLUSTER COUNTKEYSINSLOT 5", ":301\r\n")
	g.expect(0, "DBSIZE", ":0\r\n")
	if left := g.nodes[0].node.State().Migrations(); len(left) > 0 {
		t.Errorf("the configuration still has %v", left)
	}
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

// So do writes after the copy, while the target's disk does not have the keys yet.
func TestWritesAfterTheLastPageAreForwarded(t *testing.T) {
	g := newTestGroupOf(t, 3, func() Options { return dataOptions(settings.FsyncEverySecond) })
	key := slotKey(5)
	g.expect(0, "SET "+key+" 1", replyOK)
	g.slow = true
	g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(1), replyOK)
	g.until("all keys are copied", func() bool { return g.stateOf(0) == "replicating" })
	g.expect(0, "SET "+key+" 2", replyOK)
	g.slow = false
	g.persistData()
	if got := g.migrate(0); got != "success" {
		t.Fatal(got)
	}
	if retries := g.nodes[0].node.SlotMigrations()[0].Retries; retries > 0 {
		t.Errorf("it took %d more attempts", retries)
	}
	g.expect(1, "GET "+key, "$1\r\n2\r\n")
}

// Commands wait from the moment that the source proposes the commit, so raft must get the proposal
// in the same step.
func TestMigrationCommitIsProposedAtOnce(t *testing.T) {
	g := newTestGroup(t, 3)
	g.expect(0, "SET "+slotKey(5)+" 1", replyOK)
	g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(1), replyOK)
	if state := g.stateOf(0); state != "success" {
		t.Errorf("without time passing, the migration reaches %s", state)
	}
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

// A cancellation is answered once the configuration shows the slots' owner, with OK only if they
// stayed.
func TestCancelWaitsForTheOutcome(t *testing.T) {
	t.Parallel()
	for _, state := range []string{"snapshotting", "failover-granted"} {
		g := newTestGroup(t, 3)
		for i := range 1000 { // more than one page
			g.expect(0, fmt.Sprintf("SET %s%d %d", slotKey(5), i, i), replyOK)
		}
		h := g.nodes[0]
		h.open(1)
		h.send(0, request("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "5", "5", "NODE", nodeName(1)))
		for rounds := 0; len(h.node.SlotMigrations()) == 0 || h.node.SlotMigrations()[0].State != state; rounds++ {
			if rounds > 10_000 {
				t.Fatalf("the state never becomes %s", state)
			}
			g.round()
			for _, h := range g.nodes {
				h.clock.Now += 100 * time.Microsecond
			}
		}
		h.send(1, request("CLUSTER", "CANCELSLOTMIGRATIONS"))
		if got := h.take(1); got != "" {
			t.Errorf("%s: got %q before the outcome was known", state, got)
		}
		g.settle()
		want, owners, end := replyOK, "000", "cancelled"
		if state == "failover-granted" {
			want, owners, end = "-"+string(errMovedBefore)+"\r\n", "111", "success"
		}
		if got := h.take(1); got != want || g.owners(5) != owners || g.stateOf(0) != end {
			t.Errorf("%s: got %q, the owners are %s, and the state is %s", state, got, g.owners(5), g.stateOf(0))
		}
	}
}

// While a slot is frozen, the target may already own it and change keys that a client of the source
// watches. That client's EXEC waits, whichever slot it writes to.
func TestWatchedKeysOfAFrozenSlot(t *testing.T) {
	for _, test := range []struct {
		name, watched string
		there, waits  bool
		outcome       string
	}{
		{"a key that is there", slotKey(5), true, true, "*-1\r\n"},
		{"a missing key", slotKey(5), false, true, "*-1\r\n"},
		{"a key of another slot", slotKey(6), true, false, "*1\r\n" + replyOK},
	} {
		g := newTestGroup(t, 3)
		if test.there {
			g.expect(0, "SET "+test.watched+" 1", replyOK)
		}
		h := g.nodes[0]
		h.open(1)
		h.open(2)
		for _, words := range [][]string{{"WATCH", test.watched}, {"MULTI"}, {"SET", slotKey(7), "1"}} {
			h.send(2, request(words...))
		}
		h.take(2)
		h.send(1, request("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "5", "5", "NODE", nodeName(1)))
		for rounds := 0; h.node.migration.Frozen.Empty(); rounds++ {
			if rounds > 10_000 {
				t.Fatalf("%s: the slot is never frozen", test.name)
			}
			g.round()
			for _, h := range g.nodes {
				h.clock.Now += 100 * time.Microsecond
			}
		}
		h.send(2, request("EXEC"))
		got := h.take(2)
		if waits := got == ""; waits != test.waits {
			t.Errorf("%s: EXEC answers %q at once", test.name, got)
		}
		if state := g.migrate(0); state != "success" {
			t.Errorf("%s: the state is %s", test.name, state)
		}
		if got += h.take(2); got != test.outcome {
			t.Errorf("%s: EXEC answers %q", test.name, got)
		}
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

// The target restarts just as the configuration gives it the slot. It must keep the keys, although
// its log only says that they were staged and other changes have followed.
func TestKeysSurviveACrashAtTheCommit(t *testing.T) {
	for _, fsync := range []string{settings.FsyncEverySecond, settings.FsyncNever} {
		g := newTestGroupOf(t, 3, func() Options { return dataOptions(fsync) })
		g.slow = true
		g.expect(0, "SET "+slotKey(5)+" 1", replyOK)
		g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(1), replyOK)
		g.expect(2, "CLUSTER DELSLOTS 16383", replyOK)
		g.expect(2, "CLUSTER ADDSLOTS 16383", replyOK)
		g.advance(20 * time.Millisecond)
		target, source := g.nodes[1], g.nodes[0]
		target.persistData()
		g.until("the source proposes the commit", func() bool {
			target.persistData()
			return source.node.SlotMigrations()[0].State == "failover-granted"
		})
		g.mute[1] = true
		for range 40 { // the target may have been the raft leader
			g.advance(100 * time.Millisecond)
		}
		if g.owners(5) != "101" {
			t.Fatalf("%s: owners %s", fsync, g.owners(5))
		}
		g.restart(1).load(target.data)
		g.unmute(1)
		for range 40 {
			g.advance(100 * time.Millisecond)
		}
		g.expect(1, "GET "+slotKey(5), "$1\r\n1\r\n")
	}
}

// A migration is aborted, the source's keys are deleted, and the target then gets the empty slot. A
// crash that loses the target's log tail does not restore the staged keys.
func TestKeysOfAnAbortedMigrationStayDeleted(t *testing.T) {
	for _, fsync := range []string{settings.FsyncEverySecond, settings.FsyncNever} {
		g := newTestGroupOf(t, 3, func() Options { return dataOptions(fsync) })
		g.slow = true
		g.expect(0, "SET "+slotKey(5)+" 1", replyOK)
		g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(1), replyOK)
		g.advance(20 * time.Millisecond)
		if g.nodes[1].node.Space().Count(5) != 1 {
			t.Fatalf("%s: the key did not arrive", fsync)
		}
		data := slices.Clone(g.nodes[1].data)
		g.expect(0, "CLUSTER CANCELSLOTMIGRATIONS", replyOK)
		g.expect(0, "DEL "+slotKey(5), ":1\r\n")
		g.expect(0, "CLUSTER DELSLOTS 5", replyOK)
		g.expect(1, "CLUSTER ADDSLOTS 5", replyOK)
		g.advance(time.Second)
		g.restart(1).load(data)
		for range 40 {
			g.advance(100 * time.Millisecond)
		}
		g.expect(1, "GET "+slotKey(5), "$-1\r\n")
	}
}

// A migration that waits for the data log stops waiting when appendonly is turned off.
func TestMigrationDoesNotWaitForAClosedLog(t *testing.T) {
	for _, slow := range []int{0, 1} { // the source, the target
		for _, words := range []string{"MIGRATE 127.0.0.1 7002 " + slotKey(5) + " 0 60000", "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE " + nodeName(1)} {
			g := newTestGroupOf(t, 3, func() Options { return dataOptions(settings.FsyncEverySecond) })
			g.expect(0, "SET "+slotKey(5)+" 1", replyOK)
			single := strings.HasPrefix(words, "MIGRATE")
			if single {
				g.expect(1, "CLUSTER SETSLOT 5 IMPORTING "+nodeName(0), replyOK)
				g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(1), replyOK)
			}
			g.slow = true
			g.nodes[0].send(0, request(strings.Fields(words)...))
			wait := func() {
				for range 100 {
					other := g.nodes[1-slow]
					other.step(&Persisted{Log: DataLog, Position: uint64(len(other.data))})
					g.advance(10 * time.Millisecond)
				}
			}
			wait()
			h := g.nodes[slow]
			h.open(1)
			h.expect(1, "CONFIG SET appendonly no", replyOK)
			wait()
			want := "-MOVED 5 127.0.0.1:7002\r\n"
			if single {
				want = "-ASK 5 127.0.0.1:7002\r\n"
			}
			g.nodes[0].take(0)
			g.expect(0, "GET "+slotKey(5), want)
		}
	}
}

// Several migrations run at once, one with a large value. Clients that watch or track a migrated
// key are notified.
func TestConcurrentMigrationsNotifyClients(t *testing.T) {
	g := newTestGroup(t, 3)
	key, h := slotKey(5), g.nodes[0]
	g.expect(0, "SET "+key+" 1", replyOK)
	g.expect(0, "SETRANGE "+key+"large 5000000 end", ":5000003\r\n")
	g.expect(0, "SET "+slotKey(100)+" 1", replyOK)
	h.open(1)
	h.open(2)
	h.expect(1, "WATCH "+key, replyOK)
	h.do(2, "HELLO 3")
	h.expect(2, "CLIENT TRACKING ON", replyOK)
	h.do(2, "GET "+key)
	g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(1)+" SLOTSRANGE 100 102 NODE "+nodeName(2)+" SLOTSRANGE 103 104 NODE "+nodeName(1), replyOK)
	for range 2000 {
		g.advance(time.Millisecond)
	}
	if got := g.owners(5) + g.owners(100) + g.owners(103); got != "111222111" {
		t.Errorf("owners %s", got)
	}
	if got := h.take(2); !strings.HasPrefix(got, ">2\r\n$10\r\ninvalidate\r\n") {
		t.Errorf("the tracking client got %q", got)
	}
	h.expect(1, "MULTI", replyOK)
	h.expect(1, "PING", "+QUEUED\r\n")
	h.expect(1, "EXEC", "*-1\r\n")
	g.expect(1, "STRLEN "+key+"large", ":5000003\r\n")
}

// A client that cached a missing key gets an invalidation before another node may create it, for
// both kinds of migration.
func TestTrackedMissingKeyIsInvalidatedWithItsSlot(t *testing.T) {
	for _, way := range []string{
		"CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE " + nodeName(1),
		"CLUSTER SETSLOT 5 MIGRATING " + nodeName(1),
	} {
		g := newTestGroup(t, 2)
		h := g.nodes[0]
		h.open(1)
		h.do(1, "HELLO 3")
		h.expect(1, "CLIENT TRACKING ON", replyOK)
		h.expect(1, "GET "+slotKey(5), "_\r\n")
		g.expect(0, way, replyOK)
		for range 2000 {
			g.advance(time.Millisecond)
		}
		if got := h.take(1); got != invalidation(slotKey(5)) {
			t.Errorf("%s: the tracking client got %q", way, got)
		}
	}
}

func invalidation(key string) string { return ">2\r\n$10\r\ninvalidate\r\n" + request(key) }

func TestMigrationInvalidatesOnlyTheKeysOfItsSlot(t *testing.T) {
	g := newTestGroup(t, 2)
	h, moved, staying := g.nodes[0], slotKey(5), slotKey(6)
	for i, mode := range []string{"ON", "ON BCAST"} {
		client := ClientID(i + 1)
		h.open(client)
		h.do(client, "HELLO 3")
		h.expect(client, "CLIENT TRACKING "+mode, replyOK)
	}
	for i, key := range []string{moved, moved + "changed", moved + "last", staying} {
		g.expect(0, "SET "+key+" 1", replyOK)
		h.do(1, "GET "+key)
		if i == 0 { // the other keys are read after the first slot has left
			g.expect(0, "CLUSTER SETSLOT 7 MIGRATING "+nodeName(1), replyOK)
			g.expect(0, "CLUSTER SETSLOT 7 STABLE", replyOK)
		}
	}
	g.expect(0, "DEL "+moved+"changed", ":1\r\n")
	h.take(1)
	h.take(2)
	g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(1), replyOK)
	for range 2000 {
		g.advance(time.Millisecond)
	}
	if got := h.take(1); got != invalidation(moved+"last")+invalidation(moved) {
		t.Errorf("the tracking client got %q", got)
	}
	if got := h.take(2); got != allInvalid {
		t.Errorf("the client in broadcast mode got %q", got)
	}
	g.expect(0, "SET "+staying+" 2", replyOK)
	if got := h.take(1); got != invalidation(staying) {
		t.Errorf("for the key that stays, the tracking client got %q", got)
	}
}
