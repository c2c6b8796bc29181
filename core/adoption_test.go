package core

import (
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/topology"
)

// newGroupBeforeLoss returns a group in which node 2 has changed, deleted and read one key each of
// the open slot of key a. It also returns a dump of the source from before the migration.
func newGroupBeforeLoss(t *testing.T) (g *testGroup, oldDump string) {
	g = newUnreplicatedGroup(t, withoutLog)
	g.must(0, "MSET {a}changed old {a}deleted old {a}read old {a}left old", replyOK)
	oldDump = g.dump(0, "")
	g.must(0, "SET {a}read new", replyOK)
	g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
	g.ask(0, 1, toNode2+"{a}changed 0 1000")
	g.ask(0, 2, toNode2+"{a}deleted 0 1000")
	g.ask(0, 3, toNode2+"{a}read 0 1000")
	g.expectAsking(2, "SET {a}changed new", replyOK)
	g.expectAsking(2, "DEL {a}deleted", ":1\r\n")
	g.expectAsking(2, "GET {a}read", "$3\r\nnew\r\n")
	return g, oldDump
}

func (g *testGroup) expectAsking(node int, words, want string) {
	g.t.Helper()
	g.must(node, "ASKING", replyOK)
	g.expect(node, words, want)
}

// expectAdoptedKeys ends the migration of newGroupBeforeLoss, and checks all its keys.
func (g *testGroup) expectAdoptedKeys() {
	g.t.Helper()
	g.pass(10)
	g.awaitReply(0, "CLUSTER SETSLOT 15495 STABLE", "OK")
	g.pass(1)
	g.expect(0, "MGET {a}changed {a}deleted {a}read {a}left", "*4\r\n$3\r\nnew\r\n$-1\r\n$3\r\nnew\r\n$3\r\nold\r\n")
	g.expectNothingStaged(0, 2)
}

func TestSourceThatLosesWritesLeavesTheTargetsAlone(t *testing.T) {
	for name, meanwhile := range map[string]func(*testGroup){
		"target runs":     func(*testGroup) {},
		"target restarts": func(g *testGroup) { g.restartFrom(2, g.dump(2, "")) },
	} {
		t.Run(name, func(t *testing.T) {
			g, oldDump := newGroupBeforeLoss(t)
			meanwhile(g)
			g.pass(5)
			g.restartFrom(0, oldDump)
			g.expectAdoptedKeys()
		})
	}
}

func TestRestartedSourceShowsNoKeyBeforeTheClaims(t *testing.T) {
	g, oldDump := newGroupBeforeLoss(t)
	g.mute[2] = true
	g.restartFrom(0, oldDump)
	g.pass(5)
	if got := g.do(0, "GET {a}changed"); got != "" {
		t.Fatalf("the source replied %q", got)
	}
	g.unmute(2)
	g.pass(10)
	if got := g.nodes[0].take(0); got != "-ASK 15495 127.0.0.1:7003\r\n" {
		t.Errorf("the source replied %q", got)
	}
}

func TestAdoptionOutlastsFlush(t *testing.T) {
	g, oldDump := newGroupBeforeLoss(t)
	g.must(2, "FLUSHALL", replyOK)
	g.restartFrom(2, g.dump(2, ""))
	g.restartFrom(0, oldDump)
	g.pass(10)
	g.expect(0, "CLUSTER GETKEYSINSLOT 15495 10", "*1\r\n$7\r\n{a}left\r\n")
}

// newGroupAtLevel5 returns an unreplicated group that holds its upgrade at format level 5.
func newGroupAtLevel5(t *testing.T) *testGroup {
	g := newUnreplicatedGroup(t, heldOptions)
	for level := topology.Format3; level <= topology.Format5; level++ {
		node := g.nodes[0].node
		raise := topology.RaiseFormat{To: level, Version: node.State().Version}
		if err := node.cluster.ProposeOwn(raise, func(topology.Result, error) {}); err != nil {
			t.Fatal(err)
		}
		g.pass(1)
	}
	if level := g.nodes[2].node.State().Format(); level != topology.Format5 {
		t.Fatalf("the format level is %d", level)
	}
	return g
}

// Below format level 6, a purge gives an adopted key back to the source.
func TestKeyPurgedBeforeTheUpgradeIsNotClaimed(t *testing.T) {
	for name, keys := range map[string]string{"one key": "a old {a}left old", "whole slot": "a old"} {
		t.Run(name, func(t *testing.T) {
			g := newGroupAtLevel5(t)
			g.must(0, "MSET "+keys, replyOK)
			unmigrated := len(g.nodes[0].data)
			g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
			g.ask(0, 1, toNode2+"a 0 1000")
			g.expectAsking(2, "GET a", "$3\r\nold\r\n")
			g.crash(0, len(g.nodes[0].data)-unmigrated)
			g.pass(10)
			g.must(0, "SET a new", replyOK)
			for node := range g.nodes {
				g.must(node, "CONFIG SET cluster-hold-upgrade no", replyOK)
			}
			g.waitFor("the upgrade is complete", func() bool { return g.nodes[2].node.State().Format() >= topology.Format6 })
			g.pass(1)
			g.crash(0, 0)
			g.pass(10)
			g.expect(0, "GET a", "$3\r\nnew\r\n")
		})
	}
}

// Once the source has no key left, the target serves all keys without asking about each.
func TestTargetAdoptsTheWholeSlotOfAnEmptySource(t *testing.T) {
	g := newUnreplicatedGroup(t, withoutLog)
	g.must(0, "MSET a old {a}2 old", replyOK)
	oldDump := g.dump(0, "")
	g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
	g.ask(0, 1, toNode2+"a 0 1000")
	g.ask(0, 2, toNode2+"{a}2 0 1000")
	g.expectAsking(2, "GET a", "$3\r\nold\r\n")
	g.expectAsking(2, "SET {a}2 new", replyOK)
	g.restartFrom(0, oldDump)
	g.pass(10)
	g.expect(0, "CLUSTER COUNTKEYSINSLOT 15495", ":0\r\n")
	g.expectAsking(2, "GET {a}2", "$3\r\nnew\r\n")
}

// The source restarts at each point of an abort, with all that it had. A claim must not make it
// delete returned keys of which the target is about to let go.
func TestReturnedKeysAreNotClaimed(t *testing.T) {
	for rounds := range 10 {
		t.Run(fmt.Sprint(rounds), func(t *testing.T) {
			g, _ := newGroupBeforeLoss(t)
			g.nodes[2].send(0, request("CLUSTER", "SETSLOT", "15495", "STABLE"))
			for range rounds {
				g.round()
			}
			g.mute[2] = true
			g.restartFrom(0, g.dump(0, ""))
			g.pass(5)
			g.unmute(2)
			g.expectAdoptedKeys()
		})
	}
}

// The target loses the purge of a key that a client has since deleted at the source.
func TestDumpOfASourceKeepsItsSuspects(t *testing.T) {
	g := newUnreplicatedGroup(t, withoutLog)
	g.must(0, "SET a old", replyOK)
	undeleted := g.dump(0, "")
	g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
	g.ask(0, 1, toNode2+"a 0 1000")
	unpurged := g.dump(2, "")
	g.restartFrom(0, undeleted)
	g.pass(5)
	g.must(0, "DEL a", ":1\r\n")
	g.restartFrom(0, g.dump(0, ""))
	g.restartFrom(2, unpurged)
	g.pass(10)
	g.expectAsking(2, "GET a", "$-1\r\n")
}

// newGroupWithAdoptedSuspect returns a group in which a client has deleted key a at the source
// after a purge, and the target has then adopted it. It also returns a dump of the target from
// before the purge.
func newGroupWithAdoptedSuspect(t *testing.T) (g *testGroup, unpurged string) {
	g = newUnreplicatedGroup(t, withoutLog)
	g.must(0, "MSET a old {a}left old", replyOK)
	unmigrated := g.dump(0, "")
	g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
	g.ask(0, 1, toNode2+"a 0 1000")
	unpurged = g.dump(2, "")
	g.restartFrom(0, unmigrated)
	g.pass(5)
	g.must(0, "DEL a", ":1\r\n")
	g.expectAsking(2, "GET a", "$-1\r\n")
	return g, unpurged
}

func TestTargetThatLosesAnAdoptionIsPurgedAgain(t *testing.T) {
	g, unpurged := newGroupWithAdoptedSuspect(t)
	g.restartFrom(2, unpurged)
	g.pass(10)
	g.expectAsking(2, "GET a", "$-1\r\n")
}

func TestClaimedSuspectStaysASuspect(t *testing.T) {
	g, unpurged := newGroupWithAdoptedSuspect(t)
	g.expectAsking(2, "SET a new", replyOK)
	g.restartFrom(2, g.dump(2, ""))
	g.pass(10)
	g.expectAsking(2, "GET a", "$3\r\nnew\r\n")
	g.restartFrom(2, unpurged)
	g.pass(10)
	g.expectAsking(2, "GET a", "$-1\r\n")
}

// Each step of the migration machine reconciles the lists. Allocations stand in for its time.
func TestReconcilingListsIsLinearInTheOpenSlots(t *testing.T) {
	const openSlots = 40
	g := newUnreplicatedGroup(t, withoutLog)
	for slot := range openSlots {
		g.must(0, fmt.Sprintf("CLUSTER SETSLOT %d MIGRATING %s", slot, nodeName(2)), replyOK)
		g.expectAsking(2, "SET "+slotKey(slot)+" new", replyOK)
	}
	target := g.nodes[2].node
	allocations := testing.AllocsPerRun(1, target.migration.ReconcileStaged)
	if lists := len(target.space.StagedNames()); lists != openSlots || allocations > 10*openSlots {
		t.Errorf("%v allocations for %d lists", allocations, lists)
	}
}
