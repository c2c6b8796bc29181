package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

func (g *testGroup) hasLevel(level topology.Format) bool {
	for _, h := range g.nodes {
		if h.node.State().Format() != level {
			return false
		}
	}
	return true
}

func TestLevelRisesOnceNoMemberHoldsIt(t *testing.T) {
	for _, from := range []topology.Format{topology.Format5, topology.Format8} {
		g := startOldGroup(t, from)
		for i := range g.nodes {
			g.pass(5)
			if !g.hasLevel(topology.Format8) {
				t.Fatalf("from level %d: the cluster is not at level 8 while node %d holds it", from, i)
			}
			if got := g.await(i, "CLUSTER SHARED ADD users"); !strings.Contains(got, "needs format level 9") {
				t.Errorf("CLUSTER SHARED ADD at level 8: %q", got)
			}
			g.must(i, "CONFIG SET cluster-hold-upgrade no", replyOK)
		}
		g.within(10*time.Second, "the level has risen", func() bool { return g.hasLevel(topology.Format9) })
		g.expectInfo(2, fmt.Sprint("cluster_format_level:", topology.Format9))
		g.awaitOK(2, "CLUSTER SHARED ADD users")
	}
}

func TestSilentMemberHoldsTheLevel(t *testing.T) {
	g := startOldGroup(t, topology.Format8)
	g.pass(5)
	g.mute[2] = true
	for i := range g.nodes {
		g.must(i, "CONFIG SET cluster-hold-upgrade no", replyOK)
	}
	g.pass(20)
	if !g.hasLevel(topology.Format8) {
		t.Fatal("the level has risen without a member")
	}
	g.unmute(2)
	g.within(20*time.Second, "the level has risen", func() bool { return g.hasLevel(topology.Format9) })
}
