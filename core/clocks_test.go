package core

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

func sharedClocks() Options {
	options := everySecondSync()
	options.News = true
	options.ShareClocks = true
	return options
}

const anHour = int64(time.Hour / time.Millisecond)

func TestBothNodesWarnOfAClockThatIsAhead(t *testing.T) {
	g := newUnreplicatedGroup(t, sharedClocks)
	g.nodes[2].clock.Wall += 3000
	g.pass(15)
	tells(t, g.nodes[0].logLines, "over 2s ahead of that of 127.0.0.1:7001")
	g.expectInfo(0, "10s ahead: 127.0.0.1:7003.")
	g.awaitReply(2, "INFO cluster", "over 2s behind that of 127.0.0.1:7003")
	g.must(0, migrateA+nodeName(2), replyOK)
	g.awaitReply(2, "SET a 1", "OK")

	g.nodes[2].clock.Wall -= 3000
	g.pass(15)
	for node := range g.nodes {
		if info := g.do(node, "INFO cluster"); strings.Contains(info, "clocks") {
			t.Errorf("node %d still warns: %s", node, info)
		}
	}
}

// The clock jumps just before the migration, so the source has had no datagram with it.
func TestNoSlotMigratesToAClockThatIsAhead(t *testing.T) {
	g := newUnreplicatedGroup(t, sharedClocks)
	g.must(0, "SET a 1 EX 1800", replyOK)
	g.nodes[2].clock.Wall += anHour
	g.must(0, migrateA+nodeName(2), replyOK)
	g.awaitReply(0, "CLUSTER GETSLOTMIGRATIONS", "ahead of the source's")
	g.pass(1)
	g.expect(0, "GET a", "$1\r\n1\r\n")

	g.nodes[2].clock.Wall -= anHour
	g.must(0, migrateA+nodeName(2), replyOK)
	g.awaitReply(2, "GET a", "$1\r\n1\r\n")
}

func TestNoKeyMigratesToAClockThatIsAhead(t *testing.T) {
	g := newUnreplicatedGroup(t, sharedClocks)
	g.must(0, "SET a 1 EX 1800", replyOK)
	g.nodes[2].clock.Wall += anHour
	g.pass(3)
	g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
	if got := g.do(0, toNode2+"a 0 1000"); !strings.HasPrefix(got, "-ERR The target's clock is") {
		t.Errorf("MIGRATE returned %q", got)
	}
	g.expect(0, "GET a", "$1\r\n1\r\n")
}

func TestSlotWithoutTTLsMigratesToAClockThatIsAhead(t *testing.T) {
	for _, commands := range [][]string{
		{migrateA + nodeName(2)},
		{"CLUSTER SETSLOT 15495 MIGRATING " + nodeName(2), toNode2 + "a 0 1000", "CLUSTER SETSLOT 15495 NODE " + nodeName(2)},
	} {
		g := newUnreplicatedGroup(t, sharedClocks)
		g.must(0, "SET a 1", replyOK)
		g.must(0, "SET foo 1 EX 1800", replyOK) // in another slot
		g.nodes[2].clock.Wall += anHour
		g.pass(3)
		for _, command := range commands {
			g.must(0, command, replyOK)
		}
		g.awaitReply(2, "GET a", "$1\r\n1\r\n")
	}
}

func TestFieldTTLSetDuringAMigrationStopsIt(t *testing.T) {
	g := newUnreplicatedGroup(t, sharedClocks)
	g.must(0, "HSET a field 1", ":1\r\n")
	g.nodes[2].clock.Wall += anHour
	g.pass(3)
	g.mute[2] = true
	g.do(0, migrateA+nodeName(2))
	g.pass(2)
	g.awaitReply(0, "HEXPIRE a 1800 FIELDS 1 field", ":1")
	g.unmute(2)
	g.awaitReply(0, "CLUSTER GETSLOTMIGRATIONS", "ahead of the source's")
	g.awaitReply(0, "HGET a field", "$1\r\n1\r\n")
}

func TestSlotsLeaveAClockThatIsAhead(t *testing.T) {
	g := newUnreplicatedGroup(t, sharedClocks)
	g.nodes[0].clock.Wall += anHour
	g.pass(3)
	g.must(0, migrateA+nodeName(2), replyOK)
	g.awaitReply(2, "SET a 1", "OK")
}

func TestClocksAreNotSentToEarlierReleases(t *testing.T) {
	g := newUnreplicatedGroup(t, func() Options {
		options := heldOptions()
		options.ShareClocks = true
		return options
	})
	h := g.nodes[0]
	for range 20 {
		h.clock.Now += 100 * time.Millisecond
		h.step(&DeadlineReached{})
		for _, datagram := range h.datagrams {
			if wire.KindOf(datagram.Bytes) == wire.KindClock {
				t.Fatal("the node has sent its time below format level 7")
			}
		}
	}
}

// newShardWithAClockAhead returns a shard with a key that has expired by the clock of node 1, a replica.
func newShardWithAClockAhead(t *testing.T, members int) *testGroup {
	g := newReplicatedGroup(t, sharedClocks)
	g.prompt = true
	if members == 3 {
		g.must(2, "CLUSTER REPLICATE "+nodeName(0), replyOK)
		g.awaitInSync(3)
	}
	g.must(0, "SET a 1 EX 1800", replyOK)
	g.nodes[1].clock.Wall += anHour
	g.pass(10)
	return g
}

func TestReplicaWhoseClockIsAheadIsTheLastChoice(t *testing.T) {
	for name, stop := range map[string]func(*testGroup){
		"shutdown": func(g *testGroup) { g.expect(0, "SHUTDOWN", "") },
		"crash":    func(g *testGroup) { g.mute[0] = true },
	} {
		t.Run(name, func(t *testing.T) {
			g := newShardWithAClockAhead(t, 3)
			g.watchStops()
			g.must(2, "CONFIG SET replica-priority 300", replyOK)
			stop(g)
			g.within(5*time.Second, "the other replica takes over", func() bool { return g.isPrimary(2) })
			g.awaitReply(2, "INCR a", ":2")
		})
	}
}

func TestOnlyReplicaWhoseClockIsAheadWaitsForARestart(t *testing.T) {
	g := newShardWithAClockAhead(t, 2)
	stopped, stopNodes := g.watchStops()
	g.expect(0, "SHUTDOWN", "")
	g.within(5*time.Second, "the primary stops", func() bool { return stopped[0] })
	stopNodes()
	if g.pass(25); g.isPrimary(1) {
		t.Fatal("the replica has taken over")
	}
	g.within(10*time.Second, "the replica takes over", func() bool { return g.isPrimary(1) })
}
