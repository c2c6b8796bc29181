package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestShardGivesUpAMemberOnlyAfterTheTimeout(t *testing.T) {
	for name, options := range map[string]func() Options{"log": everySecondSync, "cache": testOptions} {
		for lost := range 2 {
			t.Run(fmt.Sprintf("%s without node %d", name, lost), func(t *testing.T) {
				g, left := newReplicatedGroup(t, options), 1-lost
				g.mute[lost] = true
				want := ":2"
				if name == "cache" {
					want = ":1"
					g.restart(left)
				} else {
					g.reload(left)
				}
				for _, timeout := range []string{"0", "60000"} {
					g.must(left, "CONFIG SET longest-log-timeout "+timeout, replyOK)
					g.pass(28)
					g.must(left, "GET before", clusterDown)
				}
				g.awaitReply(left, "INCR before", want)
				g.awaitReply(left, "INFO replication", "ember_unclean_takeovers:1")
				if log := strings.Join(g.nodes[left].logLines, "\n"); !strings.Contains(log, "longest-log-timeout") {
					t.Errorf("the log does not name the cause:\n%s", log)
				}
			})
		}
	}
}

func TestReplicasCompareLogsWithoutTheirPrimary(t *testing.T) {
	g := newReplicatedGroup(t, everySecondSync)
	g.must(2, "CLUSTER REPLICATE "+nodeName(0), replyOK)
	g.awaitInSync(3)
	shorter := slices.Clone(g.nodes[1].data)
	g.writeKeys("v")
	g.mute[0] = true
	g.nodes[1].data = shorter
	g.reload(1)
	g.reload(2)
	g.must(1, "CONFIG SET longest-log-timeout 1000", replyOK)
	g.pass(20)
	g.expect(2, "SET k99 w GET", "$1\r\nv\r\n")
}

// Its primary may be serving without it.
func TestReplicaThatIsOutOfSyncNeverGivesUpItsPrimary(t *testing.T) {
	g := newReplicatedGroup(t, everySecondSync)
	g.dropReplica()
	g.mute[0] = true
	g.reload(1)
	g.unmute(1)
	g.must(1, "CONFIG SET longest-log-timeout 1000", replyOK)
	g.pass(30)
	g.expect(1, "GET before", clusterDown)
}

func TestMemberThatWasGivenUpSavesItsLongerLog(t *testing.T) {
	g, saves := newSavingLoggedGroup(t, everySecondSync)
	shorter := slices.Clone(g.nodes[1].data)
	g.writeKeys("v")
	g.mute[0] = true
	g.nodes[1].data = shorter
	g.reload(1)
	g.must(1, "CONFIG SET longest-log-timeout 1000", replyOK)
	g.pass(20)
	g.must(1, "INCR before", ":2\r\n")
	g.reload(0)
	g.unmute(0)
	g.pass(10)
	if keys := g.nodes[0].node.Space().Len(); *saves != 1 || keys != 101 {
		t.Errorf("the former primary has %d keys and has begun %d saves", keys, *saves)
	}
}
