package core

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

// A write that waits for a replica is not acknowledged when that replica leaves the in-sync set.
func TestMinInSyncHoldsWhenTheSetShrinks(t *testing.T) {
	const replica = 3
	for name, shrink := range map[string]func(*testGroup){
		"the replica restarts empty": func(g *testGroup) {
			g.unmute(replica)
			g.restart(replica)
			g.stepUntil("the replica leaves the set", func() bool { return g.nodes[0].node.Copies().InSync == 0 })
			g.mute[replica] = true
		},
		"the replica is forgotten": func(g *testGroup) { g.ask(1, 5, "CLUSTER FORGET "+nodeName(replica)) },
	} {
		t.Run(name, func(t *testing.T) {
			g := newUnreplicatedGroupOf(t, 4, testOptions)
			g.must(replica, "CLUSTER REPLICATE "+nodeName(0), replyOK)
			g.awaitInSync(2)
			g.must(0, "CONFIG SET min-in-sync 2", replyOK)
			g.mute[replica] = true
			g.must(0, "SET a 1", "")
			g.pass(2)
			shrink(g)
			g.pass(1)
			if got := g.nodes[0].take(0); got != "" || !g.nodes[0].closed[0] {
				t.Errorf("got %q, want the connection closed, because the outcome is unknown", got)
			}
			if got := g.ask(0, 6, "GET before"); got != "$1\r\n1\r\n" {
				t.Errorf("GET: %q", got)
			}
			if got := g.ask(0, 7, "SET b 1"); !strings.HasPrefix(got, "-NOREPLICAS") {
				t.Errorf("SET: %q", got)
			}
		})
	}
}

func TestMigrationWaitsForReplicasUnderAsync(t *testing.T) {
	const source, replica = 2, 3
	for name, migrate := range map[string]func(*testGroup){
		"atomic": func(g *testGroup) {
			g.nodes[source].send(0, migrateA+nodeName(0)+"\r\n")
			g.stepUntil("the migration begins", func() bool { return len(g.nodes[source].node.State().Migrations()) > 0 })
			g.mute[replica] = true
		},
		"key by key": func(g *testGroup) {
			g.must(0, "CLUSTER SETSLOT 15495 IMPORTING "+nodeName(source), replyOK)
			g.must(source, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(0), replyOK)
			g.mute[replica] = true
			g.do(source, "MIGRATE 127.0.0.1 7001 a 0 5000")
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGroupWithA(t, settings.FsyncAlways, source)
			g.must(replica, "CLUSTER REPLICATE "+nodeName(0), replyOK)
			g.awaitInSync(2)
			g.must(0, "CONFIG SET replication-ack async", replyOK)
			g.pass(1)
			migrate(g)
			for range 50 { // less than a lease
				g.advance(10 * time.Millisecond)
			}
			handedOver := func() bool { return g.nodes[source].node.space.Count(slotOfA) == 0 }
			if handedOver() {
				t.Fatal("the source has deleted the key, which the target's in-sync replica lacks")
			}
			g.unmute(replica)
			g.waitFor("the key is handed over", handedOver)
		})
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

func TestResetRefusesWrites(t *testing.T) {
	const leaver = 3
	for name, send := range map[string]func(*harness){
		"another client": func(h *harness) { h.send(0, "CLUSTER RESET\r\n"); h.send(1, "SET a 1\r\n") },
		"a script": func(h *harness) {
			h.send(0, "CLUSTER RESET\r\n")
			h.send(1, eval("return redis.call('set', 'a', 1)", "0"))
		},
		"the same MULTI": func(h *harness) { h.send(1, "MULTI\r\nCLUSTER RESET\r\nSET a 1\r\nEXEC\r\n") },
	} {
		t.Run(name, func(t *testing.T) {
			g := newGroupWithA(t, settings.FsyncEverySecond, leaver)
			g.must(leaver, "DEL a", ":1\r\n")
			h := g.nodes[leaver]
			h.open(1)
			send(h)
			g.pass(5)
			if got := h.take(1); !strings.Contains(got, "-CLUSTERDOWN") || h.node.space.Len() > 0 {
				t.Errorf("got %q, and the node has left with %d keys", got, h.node.space.Len())
			}
			h.take(0)
			g.must(leaver, "CLUSTER ADDSLOTSRANGE 0 16383", replyOK)
			g.expect(leaver, "SET a 1", replyOK)
		})
	}
}

func TestReplicaThatLeavesDropsItsKeys(t *testing.T) {
	const replica = 3
	for name, test := range map[string]struct {
		leave func(*testGroup)
		keys  string
	}{
		"reset":      {func(g *testGroup) { g.ask(replica, 5, "CLUSTER RESET") }, ":0\r\n"},
		"hard reset": {func(g *testGroup) { g.ask(replica, 5, "CLUSTER RESET HARD") }, ":0\r\n"},
		"forgotten":  {func(g *testGroup) { g.ask(1, 5, "CLUSTER FORGET "+nodeName(replica)) }, ":0\r\n"},
		// It has not compared its log with its primary's, so it may have the only copy of some
		// keys.
		"forgotten while down": {func(g *testGroup) {
			g.mute[replica] = true
			g.ask(1, 5, "CLUSTER FORGET "+nodeName(replica))
			g.unmute(replica)
			g.reload(replica)
		}, ":1\r\n"},
		"forgotten while its primary is down": {func(g *testGroup) {
			g.must(replica, "CONFIG SET replica-priority 0", replyOK)
			g.mute[0] = true
			g.pass(20)
			g.ask(1, 5, "CLUSTER FORGET "+nodeName(replica))
			g.pass(10)
			g.unmute(0)
			g.pass(5)
		}, ":1\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			g := newUnreplicatedGroupOf(t, 4, alwaysSync)
			g.must(replica, "CLUSTER REPLICATE "+nodeName(0), replyOK)
			g.awaitInSync(2)
			test.leave(g)
			g.waitFor("the replica is alone", func() bool { return len(g.nodes[replica].node.State().Nodes()) == 1 })
			g.expect(replica, "DBSIZE", test.keys)
			g.reload(replica)
			g.expect(replica, "DBSIZE", test.keys)
			g.expect(0, "DBSIZE", ":1\r\n")
		})
	}
}
