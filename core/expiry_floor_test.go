package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

// hidingRead is a read that shows something as expired without deleting it. Its key, b, expires
// after 100 ms.
type hidingRead struct {
	before     []string
	read, want string
}

func hidingReads() map[string]hidingRead {
	const count = 1000 // more than one command deletes
	var pairs, fields strings.Builder
	for i := range count {
		fmt.Fprintf(&pairs, " f%d 1", i)
		fmt.Fprintf(&fields, " f%d", i)
	}
	const pause = "CLIENT PAUSE 600000 WRITE"
	return map[string]hidingRead{
		"many fields":  {[]string{"HSET b stays 1" + pairs.String(), fmt.Sprint("HPEXPIRE b 100 FIELDS ", count, fields.String())}, "HLEN b", ":1\r\n"},
		"KEYS":         {[]string{"SET b v PX 100"}, "KEYS b", "*0\r\n"},
		"MEMORY USAGE": {[]string{"SET b v PX 100"}, "MEMORY USAGE b", "$-1\r\n"},
		"paused GET":   {[]string{"SET b v PX 100", pause}, "GET b", "$-1\r\n"},
		"paused SCAN":  {[]string{"SET b v PX 100", pause}, "SCAN 0 MATCH b COUNT 100000", "*2\r\n$1\r\n0\r\n*0\r\n"},
		"paused HGET":  {[]string{"HSET b stays 1 f 1", "HPEXPIRE b 100 FIELDS 1 f", pause}, "HGET b f", "$-1\r\n"},
	}
}

const slowClock = int64(time.Hour / time.Millisecond)

// prepare lets the key expire on node 0, which does not delete it by itself. The other nodes' wall
// clocks are an hour behind.
func (r hidingRead) prepare(g *testGroup) {
	g.t.Helper()
	for _, h := range g.nodes[1:] {
		h.clock.Wall -= slowClock
	}
	g.expect(0, "DEBUG SET-ACTIVE-EXPIRE 0", replyOK)
	for _, words := range r.before {
		g.do(0, words)
	}
	g.advance(200 * time.Millisecond)
}

func alwaysSynced() Options { return dataOptions(settings.FsyncAlways) }

// What a primary has shown as expired is not shown again by a node whose wall clock is behind.
func TestExpiredIsNeverShownAgain(t *testing.T) {
	failOver := func(g *testGroup) int {
		g.mute[0] = true
		g.awaitReply(1, "INCR {b}n", ":1")
		return 1
	}
	restart := func(g *testGroup, released uint64) int {
		data := g.nodes[0].data
		g.nodes[0].clock.Wall -= slowClock
		g.restart(0).loadFrom(data, released)
		g.pass(3)
		return 0
	}
	open := func(g *testGroup, source, target int) {
		g.expect(target, "CLUSTER SETSLOT 3300 IMPORTING "+nodeName(source), replyOK)
		g.expect(source, "CLUSTER SETSLOT 3300 MIGRATING "+nodeName(target), replyOK)
	}
	for name, test := range map[string]struct {
		replicated bool
		// change makes another node, or another boot, serve the key. It returns that node.
		change func(*testGroup) int
	}{
		"failover": {true, failOver},
		"full sync": {false, func(g *testGroup) int {
			g.expect(1, "CLUSTER REPLICATE "+nodeName(0), replyOK)
			g.awaitInSync(2)
			return failOver(g)
		}},
		"clock set back": {false, func(g *testGroup) int { g.nodes[0].clock.Wall -= slowClock; return 0 }},
		"restart":        {false, func(g *testGroup) int { return restart(g, 0) }},
		"rewrite": {false, func(g *testGroup) int {
			began := uint64(len(g.nodes[0].data)) + 1
			g.do(0, "BGREWRITEAOF")
			g.pass(1)
			return restart(g, began)
		}},
		"atomic migration": {false, func(g *testGroup) int {
			g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 3300 3300 NODE "+nodeName(2), replyOK)
			g.awaitReply(2, "INCR {b}n", ":1")
			return 2
		}},
		"key-by-key migration": {false, func(g *testGroup) int {
			g.expect(0, "CLIENT UNPAUSE", replyOK)
			open(g, 0, 2)
			g.awaitReply(0, toNode2+"b 0 60000", "+")
			g.expect(2, "CLUSTER SETSLOT 3300 NODE "+nodeName(2), replyOK)
			return 2
		}},
	} {
		for kind, r := range hidingReads() {
			t.Run(name+"/"+kind, func(t *testing.T) {
				g := newUnreplicatedGroup(t, alwaysSynced)
				if test.replicated {
					g.expect(1, "CLUSTER REPLICATE "+nodeName(0), replyOK)
					g.awaitInSync(2)
				}
				r.prepare(g)
				g.expect(0, r.read, r.want)
				g.expect(test.change(g), r.read, r.want)
			})
		}
	}
}

// A reply that depends on the floor waits until the floor is committed, whichever command logged
// it.
func TestHidingReadWaitsForTheFloor(t *testing.T) {
	for kind, r := range hidingReads() {
		t.Run(kind, func(t *testing.T) {
			g := newUnreplicatedGroup(t, alwaysSynced)
			r.prepare(g)
			h := g.nodes[0]
			h.open(1)
			for client := range ClientID(2) {
				if got := h.do(client, r.read); got != "" {
					t.Fatalf("client %d got %q before the disk had the floor", client, got)
				}
			}
			h.persistData()
			if first, second := h.take(0), h.take(1); first != r.want || second != r.want {
				t.Errorf("the clients got %q and %q", first, second)
			}
		})
	}
}

// Reading a key that the floor covers writes nothing.
func TestCoveredKeyLogsNoFloor(t *testing.T) {
	for _, kind := range []string{"paused GET", "paused HGET"} {
		g, r := newUnreplicatedGroup(t, alwaysSynced), hidingReads()[kind]
		r.prepare(g)
		g.expect(0, r.read, r.want)
		records := len(g.nodes[0].data)
		g.advance(time.Second)
		if g.expect(0, r.read, r.want); len(g.nodes[0].data) != records {
			t.Errorf("%s logged another record", kind)
		}
	}
}

// A primary whose clock was far ahead does not stop expiry on its successor.
func TestFloorIsClearedOnceNothingIsUnderIt(t *testing.T) {
	g, r := newReplicatedGroup(t, alwaysSynced), hidingReads()["KEYS"]
	r.prepare(g)
	g.expect(0, r.read, r.want)
	g.mute[0] = true
	g.awaitReply(1, "INCR {b}n", ":1")
	g.pass(1)
	if h := g.nodes[1]; h.node.Space().Floor() != 0 || h.node.Wall() > h.clock.Wall {
		t.Fatalf("the floor is %d and the node's time %d, at %d", h.node.Space().Floor(), h.node.Wall(), h.clock.Wall)
	}
	g.expect(1, "SET b v PX 100", replyOK)
	g.pass(1)
	g.expect(1, "GET b", "$-1\r\n")
}

// A pause keeps the data as they are, with replicas too.
func TestPauseDeletesNoExpiredKey(t *testing.T) {
	g, r := newReplicatedGroup(t, alwaysSynced), hidingReads()["paused GET"]
	r.prepare(g)
	g.expect(0, r.read, r.want)
	g.expect(0, "DBSIZE", ":2\r\n")
}

// An earlier release cannot read the floor, so a cluster that is being upgraded deletes instead.
func TestNoFloorBeforeTheUpgradeSwitch(t *testing.T) {
	for kind, r := range hidingReads() {
		t.Run(kind, func(t *testing.T) {
			g := newUnreplicatedGroup(t, heldOptions)
			r.prepare(g)
			g.expect(0, r.read, r.want)
			if floor := g.nodes[0].node.Space().Floor(); floor != 0 {
				t.Errorf("the floor is %d", floor)
			}
			if strings.HasPrefix(kind, "paused") {
				g.nodes[0].clock.Wall -= slowClock
				g.expect(0, r.read, r.want)
			}
		})
	}
}

// A pause that has run out admits writes before the step ends it.
func TestWriteToAnExpiredKeyAsAPauseRunsOut(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	h.send(0, request("SET", "k", "old", "PX", "50")+request("CLIENT", "PAUSE", "100", "WRITE"))
	h.persistData()
	h.take(0)
	h.clock.Now += 100 * time.Millisecond
	h.clock.Wall += 100
	h.expect(0, "APPEND k new", ":3\r\n")
	h.expect(0, "GET k", "$3\r\nnew\r\n")
}

// A transaction fills the source of a blocked BLMOVE, and then begins a pause.
func TestBlockedMoveToAnExpiredKeyInAPause(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	h.open(1)
	h.send(0, "RPUSH {k}to old\r\nPEXPIRE {k}to 50\r\n")
	h.block(1, "BLMOVE {k}from {k}to LEFT RIGHT 0")
	h.clock.Wall += 60
	h.send(0, "MULTI\r\nRPUSH {k}from new\r\nCLIENT PAUSE 100 WRITE\r\nEXEC\r\n")
	h.advance(100 * time.Millisecond)
	h.persistData()
	h.take(0)
	if got := h.take(1); got != "$3\r\nnew\r\n" {
		t.Errorf("BLMOVE: %q", got)
	}
	h.expect(0, "LRANGE {k}to 0 -1", bulks("new"))
}

// A long script fills the source of a blocked BLMOVE, and ends while the primary has no lease.
func TestBlockedMoveToAnExpiredKeyWithoutALease(t *testing.T) {
	g := newReplicatedGroup(t, func() Options {
		options := slicedScripts()
		options.ScriptPause = time.Millisecond
		return options
	})
	h := g.nodes[0]
	h.open(1)
	g.must(0, "RPUSH {k}to old", ":1\r\n")
	g.must(0, "PEXPIRE {k}to 200", ":1\r\n")
	h.block(1, "BLMOVE {k}from {k}to LEFT RIGHT 0")
	g.suspend(0, request("EVAL", longLoop+"return redis.call('rpush', KEYS[1], 'new')", "1", "{k}from"))
	h.advance(2 * time.Second) // in which the node hears from no other
	for h.node.ScriptSuspended() {
		h.advance(time.Millisecond)
	}
	if !h.node.store.Status.LeaseLost {
		t.Fatal("the node still has its lease")
	}
	g.pass(3)
	if got := h.take(1); got != "$3\r\nnew\r\n" {
		t.Errorf("BLMOVE: %q", got)
	}
	g.must(0, "LRANGE {k}to 0 -1", bulks("new"))
}
