package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// startOldGroup starts three nodes at an old format level, with cluster-hold-upgrade. Node 0 has all slots.
func startOldGroup(t *testing.T, level topology.Format) *testGroup {
	specs := emptyShards(3)
	specs[0].Slots.AddRange(slots.Range{Last: slots.Count - 1})
	g := startGroup(t, specs, func() Options {
		options := everySecondSync()
		options.Settings.HoldUpgrade = true
		return options
	}, level)
	if got := g.nodes[0].node.State().Format(); got != level {
		t.Fatalf("the level is already %d", got)
	}
	return g
}

func TestOldClusterRisesInOneStepAndServes(t *testing.T) {
	for level := topology.Format2; level < topology.LowestServedFormat; level++ {
		g := startOldGroup(t, level)
		g.waitFor("the node is ready", g.nodes[0].node.Ready)
		g.nodes[0].persistData()
		g.must(0, "SET a 1", replyOK)
		g.pass(1)
		for i, h := range g.nodes {
			g.expectInfo(i, fmt.Sprint("cluster_format_level:", topology.LowestServedFormat))
			guarded := slices.ContainsFunc(h.records, func(data string) bool {
				record, err := DecodeRecord([]byte(data))
				return err == nil && record.State.Format() == topology.LowestServedFormat
			})
			if !guarded {
				t.Errorf("from level %d: an earlier release would open the node log of node %d", level, i)
			}
		}
	}
}

func TestOldClusterSaysWhyItDoesNotServe(t *testing.T) {
	const reason = "the cluster has format level 5, and this release serves only from level 8 on"
	g := startOldGroup(t, topology.Format5)
	g.mute[1], g.mute[2] = true, true
	g.pass(10)
	g.expect(0, "SET a 1", "-CLUSTERDOWN The cluster is down\r\n")
	for source, text := range map[string]string{
		"CLUSTER INFO":     g.do(0, "CLUSTER INFO"),
		"CLUSTER DELSLOTS": g.await(0, "CLUSTER DELSLOTS 1"),
		"the readiness":    g.nodes[0].node.WhyNotReady(),
	} {
		if !strings.Contains(text, reason) {
			t.Errorf("%s says %q", source, text)
		}
	}
	for i := range g.nodes {
		if !g.logged(i, reason) {
			t.Errorf("node %d has not logged the reason", i)
		}
	}
}

func TestSilentMemberDoesNotKeepAClusterAtItsOldLevel(t *testing.T) {
	g := startOldGroup(t, topology.Format2)
	g.mute[2] = true
	g.within(8*time.Second, "the node is ready", g.nodes[0].node.Ready)
	g.nodes[0].persistData()
	g.must(0, "SET a 1", replyOK)
	g.unmute(2)
	g.waitFor("the member is ready", func() bool { return g.nodes[2].node.Ready() })
}

// An earlier release registers the boot of a node that joins through it.
func TestRegisteredBootDoesNotServeAtAnOldLevel(t *testing.T) {
	specs := emptyShards(3)
	specs[0].Slots.AddRange(slots.Range{Last: slots.Count - 1})
	specs[0].Nodes[0].Boot = 1
	g := startGroup(t, specs, testOptions, topology.Format7)
	g.mute[1], g.mute[2] = true, true
	g.pass(3)
	g.expect(0, "GET a", "-CLUSTERDOWN The cluster is down\r\n")
}
