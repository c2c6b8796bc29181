package core

import (
	"strings"
	"testing"
	"time"
)

// A write is acknowledged although no replica has it, and a failover loses it, as the user has
// chosen.
func TestAsyncWritesDoNotWait(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.expect(0, "CONFIG SET replication-ack async", replyOK)
	if info := g.do(0, "INFO replication"); !strings.Contains(info, "ember_replication_ack:async") {
		t.Errorf("INFO replication does not show it: %q", info)
	}
	g.mute[1] = true
	g.expect(0, "SET a lost", "+OK\r\n")
	g.mute[0] = true
	g.unmute(1)
	g.awaitReply(1, "GET a", "$-1")
}

// Without enough replicas, writes are refused and reads still work.
func TestWritesNeedReplicas(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.expect(0, "CONFIG SET min-replicas-to-write 1", replyOK)
	g.expect(0, "SET a 1", replyOK)
	g.mute[1] = true
	g.awaitInSync(1)
	g.awaitReply(0, "SET a 2", "-NOREPLICAS")
	for script, want := range map[string]string{ //unordered: each is a test of its own
		"return redis.call('set', KEYS[1], 2)": "-NOREPLICAS", "return redis.call('get', KEYS[1])": "$1\r\n1\r\n",
		"#!lua\nreturn redis.call('get', KEYS[1])": "-NOREPLICAS", "#!lua flags=no-writes\nreturn redis.call('get', KEYS[1])": "$1\r\n1\r\n",
	} {
		g.nodes[0].send(0, eval(script, "1", "a"))
		if got := g.nodes[0].take(0); !strings.HasPrefix(got, want) {
			t.Errorf("%q: %q, want %q", script, got, want)
		}
	}
	g.expect(0, "GET a", "$1\r\n1\r\n")
	g.unmute(1)
	g.awaitReply(0, "SET a 3", "+OK")
}

// A replica that is configured never to take over on its own still does so on an operator's
// command.
func TestReplicaWithFailoverDisabled(t *testing.T) {
	for _, setting := range []string{"cluster-replica-no-failover yes", "replica-priority 0"} {
		g := newReplicatedGroup(t, testOptions)
		g.expect(1, "CONFIG SET "+setting, replyOK)
		g.mute[0] = true
		for range 100 {
			g.advance(100 * time.Millisecond)
		}
		if info := g.do(1, "ROLE"); !strings.Contains(info, "slave") {
			t.Errorf("%s: it has taken over: %q", setting, info)
		}
		g.unmute(0)
		g.awaitReply(0, "SET a 1", "+OK")
		g.awaitInSync(2)
		g.awaitReply(1, "CLUSTER FAILOVER", "OK") // once it sees its primary as alive again
		g.awaitReply(1, "INCR a", ":2")
	}
}

// The primary answers a read only after its replica has confirmed it, even within its lease.
// Commands without data do not wait.
func TestQuorumReads(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.expect(0, "SET a 1", replyOK)
	g.expect(0, "CONFIG SET read-consistency quorum", replyOK)
	g.expect(0, "GET a", "$1\r\n1\r\n")
	g.expect(0, "INCR a", ":2\r\n")
	g.mute[1] = true
	g.expect(0, "PING", "+PONG\r\n")
	if reply := g.do(0, "GET a"); reply != "" {
		t.Errorf("got %q before the replica confirmed it", reply)
	}
	g.awaitInSync(1)
	g.settle()
	if reply := g.nodes[0].take(0); reply != "$1\r\n2\r\n" {
		t.Errorf("without the replica: %q", reply)
	}
}

// A node gets its first replica, which all later writes must reach. Its earlier data stay readable.
func TestReadsContinueDuringFirstFullSync(t *testing.T) {
	g := newUnreplicatedGroup(t, testOptions)
	g.expect(0, "CONFIG SET min-in-sync 2", replyOK)
	g.expect(0, "GET before", "$1\r\n1\r\n")
	g.nodes[1].do(0, "CLUSTER REPLICATE "+g.nodes[0].node.ID().String())
	for !g.nodes[0].node.store.Status.Replicated {
		if !g.round() {
			t.Fatal("the first node has no replica")
		}
	}
	g.mute[1] = true // it has received nothing yet
	for range 20 {
		g.expect(0, "GET before", "$1\r\n1\r\n")
		g.advance(100 * time.Millisecond)
	}
	g.awaitReply(0, "SET a 1", "-NOREPLICAS")
	g.unmute(1)
	g.awaitInSync(2)
	g.expect(0, "SET a 1", replyOK)
}

// A write waits for replicas, but by the end of the step no replica's ack is needed.
func TestRepliesDoNotWaitForADroppedReplica(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.mute[1] = true
	g.awaitInSync(1)
	h := g.nodes[0]
	h.node.store.Log().SetNeedsAcks(true) // as while a joining replica needed each write
	h.send(0, request("SET", "a", "1"))
	g.settle()
	if got := h.take(0); got != replyOK {
		t.Errorf("with no ack needed, the client got %q", got)
	}
}
