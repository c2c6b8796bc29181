package core

import (
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/topology"
)

func (g *testGroup) expectAsking(node int, words, want string) {
	g.t.Helper()
	g.must(node, "ASKING", replyOK)
	g.expect(node, words, want)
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
