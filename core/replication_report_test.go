package core

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestOffsetsReachOtherShards(t *testing.T) {
	g := newReplicatedGroup(t, func() Options {
		options := testOptions()
		options.ShareOffsets = true
		return options
	})
	g.expect(0, "SET a 1", "+OK\r\n")
	g.advance(time.Second)
	g.advance(time.Second)
	offset := fmt.Sprintf("replication-offset\r\n:%d\r", g.nodes[0].node.Replication().Committed())
	if reply := g.do(2, "CLUSTER SHARDS"); strings.Count(reply, offset) != 2 {
		t.Errorf("want %q twice:\n%s", offset, reply)
	}
}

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
