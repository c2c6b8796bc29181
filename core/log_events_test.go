package core

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
)

// tells checks that the log has lines with these words, in this order, and returns the lines after
// them.
func tells(t *testing.T, news []string, wanted ...string) []string {
	t.Helper()
	rest := news
	for _, words := range wanted {
		i := slices.IndexFunc(rest, func(line string) bool {
			for word := range strings.FieldsSeq(words) {
				if !strings.Contains(line, word) {
					return false
				}
			}
			return true
		})
		if i < 0 {
			t.Fatalf("no line with %q at this point of:\n%s", words, strings.Join(news, "\n"))
		}
		rest = rest[i+1:]
	}
	return rest
}

// A silent member is suspected and then fails, which takes its slots down. Later it returns.
func TestLogOfAMemberThatFails(t *testing.T) {
	g := newTestGroup(t, 3)
	witness, silent := g.nodes[0], g.nodes[2].node.ID().String()
	witness.logLines = nil
	g.mute[2] = true
	for range 300 {
		g.advance(100 * time.Millisecond)
	}
	tells(t, witness.logLines,
		"suspected node="+silent+" address=127.0.0.1:7003@17003 slots=10922-16383",
		"failed node="+silent,
		"fail slots_of_failed_nodes=10922-16383 such_as="+silent)
	witness.logLines = nil
	delete(g.mute, 2)
	for range 300 {
		g.advance(100 * time.Millisecond)
	}
	tells(t, witness.logLines, "back node="+silent, "ok after=")
	tells(t, g.nodes[2].logLines, "new leader node=", "no leads voters=", "new leader node=")
	if lines := len(witness.logLines); lines > 6 {
		t.Errorf("%d lines about one node:\n%s", lines, strings.Join(witness.logLines, "\n"))
	}
}

// A removed voter waits until every voter has confirmed its removal, and hears from no leader meanwhile.
func TestARemovedVoterDoesNotReportAMissingLeader(t *testing.T) {
	g := newJoinedGroup(t, 4, hostOptions)
	g.eventually("three nodes vote", func() bool { return len(g.raftVoters(0)) == 3 })
	followers := slices.DeleteFunc(g.raftVoters(0), func(i int) bool { return i == g.leader() })
	failed, removed := followers[0], followers[1]
	g.mute[failed] = true
	g.expect(removed, "CONFIG SET cluster-voter no", replyOK)
	isLeaving := func() bool { return g.nodes[removed].node.cluster.Consensus().Role() == consensus.Leaving }
	g.eventually("the voter is removed", isLeaving)
	g.pass(30)
	if !isLeaving() {
		t.Fatal("the node has left without the failed voter's confirmation")
	}
	if g.logged(removed, "no node leads") {
		t.Errorf("the node has missed a leader:\n%s", strings.Join(g.nodes[removed].logLines, "\n"))
	}
}

// The time before a start does not count as time without a leader.
func TestLogAtTheStart(t *testing.T) {
	h := newTestGroup(t, 3).nodes[0]
	var records [][]byte
	for _, record := range h.records {
		records = append(records, []byte(record))
	}
	node, err := New(testOptions(), Recovered{Position: h.base + uint64(len(records)), Records: records})
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, effect := range node.Step(Clock{Now: time.Hour, Wall: wallStart}, &Start{}) {
		if effect.Kind == Log {
			lines = append(lines, effect.News.String())
		}
	}
	if len(node.State().Nodes()) != 3 || len(lines) != 0 {
		t.Errorf("a node of %d starts with %q", len(node.State().Nodes()), lines)
	}
}

// Every member logs each join, address change and departure once.
func TestLogOfMembership(t *testing.T) {
	g := newSeparateGroup(t, 3, hostOptions)
	g.advance(time.Second)
	for i := 1; i < 3; i++ {
		g.nodes[i].send(0, request("CLUSTER", "MEET", "10.0.0.1", "7000"))
		g.advance(3 * time.Second)
	}
	newest := g.nodes[2].node.ID().String()
	tells(t, g.nodes[0].logLines, "joined node="+newest+" address=10.0.0.3:7000@17000")
	tells(t, g.nodes[1].logLines, "this joined cluster= nodes=2", "joined node="+newest)
	tells(t, g.nodes[2].logLines, "this joined cluster= nodes=3")

	g.nodes[2].send(0, request("CONFIG", "SET", "cluster-announce-hostname", "c.example"))
	g.advance(3 * time.Second)
	tells(t, g.nodes[0].logLines, "moved node="+newest+" from=10.0.0.3:7000@17000 to=10.0.0.3:7000@17000,c.example")

	g.nodes[0].send(0, request("CLUSTER", "FORGET", newest))
	g.advance(5 * time.Second)
	tells(t, g.nodes[1].logLines, "forgotten node="+newest)
	tells(t, g.nodes[2].logLines, "this node no member cluster=")
	for i, h := range g.nodes {
		lines := slices.Clone(h.logLines)
		slices.Sort(lines)
		if once := slices.Compact(slices.Clone(lines)); len(once) != len(lines) {
			t.Errorf("node %d logged something twice:\n%s", i, strings.Join(lines, "\n"))
		}
	}
}

func TestLogOfTheDisk(t *testing.T) {
	h := openHarness(t, testOptions())
	tells(t, h.logLines, "Cluster state changed: ok")
	h.logLines = nil
	h.send(0, request("CLUSTER", "BUMPEPOCH"))
	if deadline := h.node.NextDeadline(); deadline > h.clock.Now+slowDisk {
		t.Errorf("the next deadline is %v, and the time is %v", deadline, h.clock.Now)
	}
	h.clock.Now += slowDisk
	h.step(&DeadlineReached{})
	h.clock.Now += slowDisk
	h.step(&DeadlineReached{})
	h.persist()
	h.send(0, request("CLUSTER", "BUMPEPOCH"))
	h.step(&LogFailed{Reason: "No space left on device"})
	h.clock.Now += time.Minute
	h.step(&DeadlineReached{})
	if rest := tells(t, h.logLines, "slow waiting=1s", "caught up took=2s", `failed error="No space left on device"`); len(rest) > 0 || len(h.logLines) != 3 {
		t.Errorf("unexpected further lines:\n%s", strings.Join(h.logLines, "\n"))
	}
}

// A node emits no Log effects unless Options.News is set.
func TestLogEventsAreOptional(t *testing.T) {
	options := testOptions()
	options.News = false
	h := openHarness(t, options)
	h.step(&LogFailed{Reason: "No space left on device"})
	if len(h.logLines) > 0 || h.node.at.LogDeadline() != Never {
		t.Errorf("%q", h.logLines)
	}
}

// slowDisk is how long a record may take before the node logs a warning.
const slowDisk = time.Second

// The log and INFO explain a full sync, a silent replica, a handover and a failover.
func TestReplicationIsReported(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	first, second := " node="+g.nodes[0].node.ID().String(), " node="+g.nodes[1].node.ID().String()
	shows := func(node int, request string, parts ...string) {
		t.Helper()
		reply := g.do(node, request)
		for _, part := range parts {
			if !strings.Contains(reply, part) {
				t.Errorf("node %d: %s lacks %q:\n%s", node, request, part, reply)
			}
		}
	}
	g.advance(time.Second)
	shows(0, "INFO", "sync_full:1\r", "sync_partial_err:0\r", "repl_backlog_active:1\r")
	shows(1, "INFO", "sync_full:0\r", "ember_in_sync:1\r", "ember_replica_lag:0\r", "master_last_io_seconds_ago:0\r")
	for node := range 2 {
		// The third node is in a shard of its own.
		if reply := g.do(node, "CLUSTER SHARDS"); strings.Count(reply, "replication-offset\r\n:0\r") != 1 {
			t.Errorf("node %d does not know the offsets of its shard:\n%s", node, reply)
		}
	}

	g.mute[1] = true
	g.awaitInSync(1)
	delete(g.mute, 1)
	g.awaitInSync(2)
	g.advance(time.Second)
	g.expect(1, "CLUSTER FAILOVER", "+OK\r\n")
	g.awaitReply(1, "SET a 1", "+OK")
	g.advance(time.Second)
	shows(1, "INFO", "ember_promotions:1\r", "sync_partial_ok:1\r", "sync_full:0\r")
	g.mute[1] = true
	g.awaitReply(0, "SET a 2", "+OK")
	shows(0, "INFO", "ember_promotions:1\r", "ember_in_sync_removals:2\r")

	tells(t, g.nodes[0].logLines,
		"full sync begins no complete copy"+second, "full sync complete took="+second, "joined in-sync in_sync_replicas=1 caught up"+second,
		"left in-sync in_sync_replicas=0 did not answer"+second, "joined in-sync"+second,
		"demoted handed over"+second, "promoted silent for"+second, "left in-sync replaced"+second)
	tells(t, g.nodes[1].logLines,
		"replicates"+first, "full sync from begins keys_discarded=0", "full sync from complete keys=1", "joined in-sync"+second,
		"promoted handed over"+first, "continues backlog"+first)
}
