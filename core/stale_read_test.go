package core

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

func alwaysSync() Options      { return dataOptions(settings.FsyncAlways) }
func everySecondSync() Options { return dataOptions(settings.FsyncEverySecond) }

// migrateA begins the command that migrates the slot of the key a.
const migrateA = "CLUSTER MIGRATESLOTS SLOTSRANGE 15495 15495 NODE "

// must is expect for a step without which the rest of the test means nothing.
func (g *testGroup) must(node int, words, want string) {
	g.t.Helper()
	if got := g.do(node, words); got != want {
		g.t.Fatalf("node %d: %s: got %q, want %q", node, words, got, want)
	}
}

// waitFor advances time in steps of 10 ms until cond holds.
func (g *testGroup) waitFor(what string, cond func() bool) {
	g.t.Helper()
	for range 4000 {
		if cond() {
			return
		}
		g.advance(10 * time.Millisecond)
	}
	g.t.Fatalf("timed out waiting until %s", what)
}

// stepUntil delivers one round of messages, or advances one millisecond, until cond holds.
func (g *testGroup) stepUntil(what string, cond func() bool) {
	g.t.Helper()
	for range 100_000 {
		if cond() {
			return
		}
		if !g.round() {
			for _, h := range g.nodes {
				h.clock.Now += time.Millisecond
				h.clock.Wall++
			}
		}
	}
	g.t.Fatalf("timed out waiting until %s", what)
}

// ask sends a command on a new connection and waits for the reply.
func (g *testGroup) ask(node int, client ClientID, words string) (reply string) {
	g.t.Helper()
	g.nodes[node].open(client)
	g.nodes[node].send(client, request(strings.Fields(words)...))
	g.waitFor(words+" is answered", func() bool {
		reply += g.nodes[node].take(client)
		return reply != ""
	})
	return reply
}

// A deposed primary must not answer from its data, even for a command that declares no key.
func TestDeposedPrimaryServesNoKeylessRead(t *testing.T) {
	t.Parallel()
	const library = "#!lua name=old\n" +
		"redis.register_function('read', function() return redis.call('get', 'a') end)"
	get := eval("return redis.call('get', ARGV[1])", "0", "a")
	// No reply to these requests may contain "old".
	requests := map[string]string{
		"script":                get,
		"script that scans":     eval("return redis.call('keys', '*')", "0"),
		"script in MULTI":       "MULTI\r\n" + get + "EXEC\r\n",
		"function":              request("FCALL", "read", "0"),
		"FUNCTION LIST":         "FUNCTION LIST\r\n",
		"EXEC of a watched key": "MULTI\r\nECHO old\r\nEXEC\r\n",
	}
	for name, sent := range requests {
		for _, when := range []string{"lease", "quorum", "after the node timeout"} {
			t.Run(name+"/"+when, func(t *testing.T) {
				g := newReplicatedGroup(t, testOptions)
				if when == "quorum" {
					g.must(0, "CONFIG SET read-consistency quorum", replyOK)
				}
				g.nodes[0].send(0, request("FUNCTION", "LOAD", library))
				g.do(0, "MSET a old {a}old 1")
				if strings.Contains(name, "watched") {
					g.must(0, "WATCH a", replyOK)
				}
				g.mute[0] = true
				if when == "quorum" { // the primary's clock stops, so it believes in its lease
					primary := g.nodes[0]
					for range 50 {
						primary.clock.Now -= 100 * time.Millisecond
						primary.clock.Wall -= 100
						g.advance(100 * time.Millisecond)
					}
				}
				g.awaitReply(1, "SET a new", "+OK")
				if when == "after the node timeout" {
					g.pass(10)
				}
				g.nodes[0].send(0, sent)
				g.pass(10)
				if got := g.nodes[0].take(0); strings.Contains(got, "old") {
					t.Errorf("the deposed primary replied %q", got)
				}
			})
		}
	}
}

func TestScriptThatReadsNothingNeedsNoLease(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.mute[0] = true
	g.pass(10)
	g.nodes[0].send(0, eval("return 7", "0"))
	if got := g.nodes[0].take(0); got != ":7\r\n" {
		t.Errorf("got %q", got)
	}
}

func TestScriptCannotFlushAReplica(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.nodes[1].send(0, eval("return redis.call('flushall')", "0"))
	if got := g.nodes[1].take(0); !strings.HasPrefix(got, "-READONLY") {
		t.Errorf("got %q", got)
	}
}

// No time passes in this test, so no periodic beacon carries the commit point.
func TestReplicaShowsAWriteWithinARoundTrip(t *testing.T) {
	eachLog(t, func(t *testing.T, options func() Options) {
		g := newReplicatedGroup(t, options)
		g.must(1, "READONLY", replyOK)
		g.must(0, "SET a 1", replyOK)
		g.expect(1, "GET a", "$1\r\n1\r\n")
	})
}

func TestReplicaCountedByWaitShowsTheWrite(t *testing.T) {
	for _, ack := range []string{"in-sync", "async"} {
		t.Run(ack, func(t *testing.T) {
			g := newReplicatedGroup(t, testOptions)
			g.must(0, "CONFIG SET replication-ack "+ack, replyOK)
			g.must(1, "READONLY", replyOK)
			g.nodes[0].send(0, "SET a 1\r\nWAIT 1 0\r\n")
			for g.nodes[0].replies[0] != "+OK\r\n:1\r\n" {
				if !g.round() {
					t.Fatalf("WAIT waits for a timer: %q", g.nodes[0].replies[0])
				}
			}
			g.nodes[1].expect(0, "GET a", "$1\r\n1\r\n")
		})
	}
}

// A key that exists throughout must never be reported missing by a replica of either shard.
func TestReplicaRedirectsForAMigratedKey(t *testing.T) {
	expectRedirect := func(g *testGroup, replica int) {
		g.t.Helper()
		if got := g.do(replica, "GET a"); !strings.HasPrefix(got, "-MOVED") {
			g.t.Errorf("the replica replied %q", got)
		}
	}
	t.Run("key by key", func(t *testing.T) {
		g := newReplicatedGroup(t, alwaysSync)
		g.must(0, "SET a 1", replyOK)
		g.must(2, "CLUSTER SETSLOT 15495 IMPORTING "+nodeName(0), replyOK)
		g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
		g.must(0, "MIGRATE 127.0.0.1 7003 a 0 1000", replyOK)
		g.pass(1)
		g.must(1, "READONLY", replyOK)
		expectRedirect(g, 1)
	})
	const replica = 3 // does not vote, so it learns configurations only from its peers
	t.Run("the source's replica lacks the configuration", func(t *testing.T) {
		g := newUnreplicatedGroupOf(t, 4, alwaysSync)
		g.must(replica, "CLUSTER REPLICATE "+nodeName(0), replyOK)
		g.awaitInSync(2)
		g.must(0, "SET a 1", replyOK)
		g.must(replica, "READONLY", replyOK)
		g.pass(1)
		g.uninformed = true
		g.awaitReply(0, migrateA+nodeName(2), "OK")
		g.waitFor("the replica deletes the key", func() bool { return g.nodes[replica].node.space.Count(slotOfA) == 0 })
		expectRedirect(g, replica)
		g.expect(replica, "GET before", "$1\r\n1\r\n")
	})
	t.Run("the replica has missed that the key left and returned", func(t *testing.T) {
		g := newUnreplicatedGroupOf(t, 4, alwaysSync)
		g.must(replica, "CLUSTER REPLICATE "+nodeName(0), replyOK)
		g.awaitInSync(2)
		g.must(0, "SET a 1", replyOK)
		g.must(replica, "READONLY", replyOK)
		g.pass(1)
		g.uninformed = true
		g.awaitReply(2, "CLUSTER SETSLOT 15495 IMPORTING "+nodeName(0), replyOK)
		g.awaitReply(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
		g.awaitReply(0, "MIGRATE 127.0.0.1 7003 a 0 1000", replyOK)
		g.waitFor("the replica deletes the key", func() bool { return g.nodes[replica].node.space.Count(slotOfA) == 0 })
		g.unreplicated = true
		g.awaitReply(2, "CLUSTER SETSLOT 15495 STABLE", replyOK)
		g.uninformed = false
		g.waitFor("the replica has the configuration", func() bool { return g.nodes[replica].node.State().Version == g.nodes[0].node.State().Version })
		expectRedirect(g, replica)
	})
	t.Run("the target's replica lacks the keys", func(t *testing.T) {
		g := newGroupWithA(t, settings.FsyncAlways, 2)
		g.must(replica, "CLUSTER REPLICATE "+nodeName(0), replyOK)
		g.awaitInSync(2)
		g.must(replica, "READONLY", replyOK)
		g.unreplicated = true
		g.awaitInSync(1)
		g.awaitReply(2, migrateA+nodeName(0), "OK")
		g.waitFor("the replica learns of the migration", func() bool { return g.nodes[replica].node.slots.InShardOf(slotOfA) })
		expectRedirect(g, replica)
		g.unreplicated = false
		g.awaitInSync(2)
		g.expect(replica, "GET a", "$1\r\n1\r\n")
	})
}
