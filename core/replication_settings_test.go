package core

import (
	"strings"
	"testing"
	"time"
)

// TestAsyncWritesDoNotWait has a write answered that no replica has, and a failover that loses it, as the user has chosen.
func TestAsyncWritesDoNotWait(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.expect(0, "CONFIG SET replication-ack async", replyOK)
	if info := g.do(0, "INFO replication"); !strings.Contains(info, "ember_replication_ack:async") {
		t.Errorf("INFO replication does not say so: %q", info)
	}
	g.mute[1] = true
	g.expect(0, "SET a lost", "+OK\r\n")
	g.mute[0] = true
	g.unmute(1)
	g.awaitReply(1, "GET a", "$-1")
}

// TestWritesNeedReplicas has writes refused without them, and reads go on.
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

// TestReplicaKeepsItsPlace has a replica that is told never to take over by itself. It does so if an operator wants it.
func TestReplicaKeepsItsPlace(t *testing.T) {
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
		g.awaitReply(1, "CLUSTER FAILOVER", "OK") // once it believes its primary alive again
		g.awaitReply(1, "INCR a", ":2")
	}
}

// TestReadsAreConfirmed has a primary answer reads only when its replica has confirmed each, also within its lease. Commands without data do not wait.
func TestReadsAreConfirmed(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.expect(0, "SET a 1", replyOK)
	g.expect(0, "CONFIG SET read-consistency quorum", replyOK)
	g.expect(0, "GET a", "$1\r\n1\r\n")
	g.expect(0, "INCR a", ":2\r\n")
	g.mute[1] = true
	g.expect(0, "PING", "+PONG\r\n")
	if reply := g.do(0, "GET a"); reply != "" {
		t.Errorf("%q, and the replica has not confirmed it", reply)
	}
	g.awaitInSync(1)
	g.settle()
	if reply := g.nodes[0].take(0); reply != "$1\r\n2\r\n" {
		t.Errorf("without the replica: %q", reply)
	}
}

// TestReadsGoOnDuringFirstCopy has a node get its first replica, which a write has to reach from now on. What it had before can be read meanwhile.
func TestReadsGoOnDuringFirstCopy(t *testing.T) {
	g := newUnreplicatedGroup(t, testOptions)
	g.expect(0, "CONFIG SET min-in-sync 2", replyOK)
	g.expect(0, "GET before", "$1\r\n1\r\n")
	g.nodes[1].do(0, "CLUSTER REPLICATE "+g.nodes[0].node.ID().String())
	for !g.nodes[0].node.repl.replicated {
		if !g.round() {
			t.Fatal("the first node has no replica")
		}
	}
	g.mute[1] = true // which has got nothing yet
	for range 20 {
		g.expect(0, "GET before", "$1\r\n1\r\n")
		g.advance(100 * time.Millisecond)
	}
	g.awaitReply(0, "SET a 1", "-NOREPLICAS")
	g.unmute(1)
	g.awaitInSync(2)
	g.expect(0, "SET a 1", replyOK)
}

// TestNobodyWaitsForAReplicaThatIsGivenUp has a write wait for other members, of which none counts any more by the end of the Step.
func TestNobodyWaitsForAReplicaThatIsGivenUp(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.mute[1] = true
	g.awaitInSync(1)
	h := g.nodes[0]
	h.node.data.log.SetNeedsAcks(true) // as it was while a replica that comes had to have each write
	h.send(0, request("SET", "a", "1"))
	g.settle()
	if got := h.take(0); got != replyOK {
		t.Errorf("once nobody counts, the client is told %q", got)
	}
}
