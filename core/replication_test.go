package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/wire"
)

// newTimedGroup returns a replicated group whose primary has measured a round trip, and a counter
// of the replication messages that it sends from then on.
func newTimedGroup(t *testing.T, roundTrip time.Duration) (g *testGroup, sent *int) {
	g, sent = newReplicatedGroup(t, testOptions), new(int)
	g.must(1, "READONLY", replyOK)
	g.nodes[0].open(1)
	g.nodes[0].do(0, "SET a 0")
	g.advance(roundTrip)
	g.expect(0, "PING", replyOK+"+PONG\r\n")
	g.heard = func(from, _ int, bytes []byte) {
		if from == 0 && wire.KindOf(bytes) == wire.KindReplication {
			*sent++
		}
	}
	return g, sent
}

func TestEntriesWaitOnlyForANearbyReplica(t *testing.T) {
	for roundTrip, want := range map[time.Duration]int{100 * time.Microsecond: 1, time.Millisecond: 3} {
		g, _ := newTimedGroup(t, roundTrip)
		primary := g.nodes[0]
		primary.do(0, "SET a 1")
		primary.do(1, "SET a 2")
		primary.do(1, "SET a 3")
		if len(primary.streams) != want {
			t.Errorf("round trip %v: %d messages for three writes, want %d", roundTrip, len(primary.streams), want)
		}
		g.settle()
		if got := primary.take(0) + primary.take(1); got != replyOK+replyOK+replyOK {
			t.Errorf("round trip %v: the replies are %q", roundTrip, got)
		}
	}
}

func TestBackToBackWritesShareOneCommitNotice(t *testing.T) {
	const roundTrip = 100 * time.Microsecond
	g, sent := newTimedGroup(t, roundTrip)
	for _, write := range []string{"SET a 1", "SET a 2", "SET a 3"} {
		g.nodes[0].do(0, write)
		g.advance(roundTrip)
	}
	if *sent != 3 {
		t.Errorf("%d messages for three writes", *sent)
	}
	g.advance(roundTrip)
	g.expect(1, "GET a", "$1\r\n3\r\n")

	// After a pause the primary expects no further write, and sends the notice at once.
	g.nodes[0].do(0, "SET a 4")
	g.advance(roundTrip)
	g.expect(1, "GET a", "$1\r\n4\r\n")
}

// A cut-off replica rewrites its log and restarts again. It must still have its unapplied entries.
func TestReplicaRewritesItsLogWhileCutOff(t *testing.T) {
	g := newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncAlways) })
	g.advance(300 * time.Millisecond)
	g.nodes[0].send(0, "SET a 1\r\n")
	g.stepUntil("the replica has the entry on disk", func() bool {
		h := g.nodes[1]
		return h.node.store.Replication().End() == g.nodes[0].node.store.Replication().End() &&
			h.node.store.Replication().End() != h.node.store.Replication().Applied() && h.node.store.AllSynced()
	})
	if value, applied := g.nodes[1].node.Space().Peek(slots.Of([]byte("a")), []byte("a")); applied {
		t.Fatalf("the replica applied %v before it could know that it was committed", value)
	}
	data := g.nodes[1].data
	g.mute[0], g.mute[2] = true, true
	h := g.restart(1)
	h.load(data)
	h.do(0, "BGREWRITEAOF")
	for range 20 {
		g.advance(100 * time.Millisecond)
	}
	g.unmute(2)
	for range 50 { // it learns of its shard long before that
		g.advance(100 * time.Millisecond)
	}
	g.restart(1).loadFrom(h.data, h.dataReleased)
	g.awaitReply(1, "GET a", "$1\r\n1\r\n")
}

// A member's disk fails a write, and its process is then killed while the system keeps running. The
// other member has the longer log, so its data must win.
func TestKilledMemberWithFailedLogHasLostItsTail(t *testing.T) {
	for failing, name := range []string{"primary", "replica"} {
		t.Run(name, func(t *testing.T) {
			g := newReplicatedGroup(t, everySecondSync)
			g.expect(0, "SET a 1", "+OK\r\n")
			g.advance(300 * time.Millisecond)
			h, other := g.nodes[failing], 1-failing
			written := slices.Clone(h.data)
			g.prompt = false
			if failing == 1 {
				h.step(&LogFailed{Log: DataLog, Reason: "no space left on device"})
			}
			g.nodes[0].send(0, "INCR a\r\n")
			if failing == 0 {
				h.step(&LogFailed{Log: DataLog, Reason: "no space left on device"})
			}
			g.settle()
			if got := g.nodes[0].take(0); got != "" && len(g.ownShard(0).InSync) > 1 {
				t.Fatalf("a write that an in-sync member's log lacks is answered %q", got)
			}
			h.data, g.prompt = written, true
			g.mute[other] = failing == 1 // so that the replica would take over
			g.kill(failing)
			for range 50 {
				g.advance(100 * time.Millisecond)
			}
			g.unmute(other)
			for range 50 {
				g.advance(100 * time.Millisecond)
			}
			g.expect(g.primary(), "GET a", "$1\r\n2\r\n")
		})
	}
}

// primary returns which of the first two nodes is the primary of their shard.
func (g *testGroup) primary() int {
	if shard, _ := g.nodes[0].node.State().ShardOf(g.nodes[0].node.ID()); shard.Primary != g.nodes[0].node.ID() {
		return 1
	}
	return 0
}

// expectSameData checks that the first two nodes have the same data once replication is idle.
func (g *testGroup) expectSameData() {
	g.t.Helper()
	g.advance(300 * time.Millisecond)
	if one, other := g.nodes[0].node.Space(), g.nodes[1].node.Space(); one.Digest() != other.Digest() || one.Len() == 0 {
		g.t.Errorf("the primary has %d keys and the replica %d, or different ones", one.Len(), other.Len())
	}
}

// The disk persists, or loses, what a script wrote before it was suspended. The replica gets those
// writes later than the disk.
func TestReplicaGetsAWholeScript(t *testing.T) {
	for _, test := range []struct {
		name      string
		reply     string
		meanwhile func(*harness)
	}{
		{"persisted", "$-1\r\n", (*harness).persistData},
		// The primary hands over during the repair, and closes the connection without a reply.
		{"lost", "", func(h *harness) {
			h.step(&LogFailed{Log: DataLog, Reason: "Input/output error"})
			h.data = nil
			h.step(&LogReopened{Log: DataLog})
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			g := newReplicatedGroup(t, func() Options {
				options := dataOptions(settings.FsyncEverySecond)
				options.RecordBytes = 1
				return options
			})
			h := g.nodes[0]
			h.open(1)
			script := "redis.call('set', KEYS[1], 1) redis.call('set', KEYS[2], 1) " + counting + "redis.call('set', KEYS[3], 1)"
			h.send(1, eval(script, "3", "{k}a", "{k}b", "{k}c"))
			if !h.node.scripts.Suspended() {
				t.Fatal("the script is not suspended")
			}
			test.meanwhile(h)
			for range 1000 {
				g.advance(time.Millisecond)
			}
			if got := h.take(1); got != test.reply || h.closed[1] != (got == "") {
				t.Errorf("the script returns %q, and its connection is closed: %t", got, h.closed[1])
			}
			g.expect(g.primary(), "EXISTS {k}a {k}b {k}c", ":3\r\n")
			g.expectSameData()
		})
	}
}

// A replica with a stalled disk must not accumulate the whole full sync in memory.
func TestFullSyncWaitsForTheReplicasDisk(t *testing.T) {
	t.Parallel()
	const unpersisted = 256 << 10
	g := newUnreplicatedGroup(t, func() Options {
		options := dataOptions(settings.FsyncEverySecond)
		options.Limits.Unpersisted = unpersisted
		return options
	})
	for i := range 800 {
		g.expect(0, fmt.Sprintf("SET %d %s", i, strings.Repeat("x", 10_000)), "+OK\r\n")
	}
	g.prompt, g.slow = false, true
	g.expect(1, "CLUSTER REPLICATE "+g.nodes[0].node.ID().String(), "+OK\r\n")
	for range 100 {
		g.advance(10 * time.Millisecond)
	}
	if replica := g.nodes[1].node; replica.store.Log().Kept() > 3<<20 || !replica.store.Replication().Incomplete() {
		t.Errorf("%d bytes wait for the disk: %v", replica.store.Log().Kept(), replica.store.Replication())
	}
	g.prompt, g.slow = true, false
	g.awaitInSync(2)
}

// The first messages after a partition may be older than the replica's removal from the in-sync
// set.
func TestReplicaIsNotReadyOnTheFirstMessagesAfterASilence(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	replica := g.nodes[1].node
	isReady := func() bool { return replica.WhyNotReady() == "" }
	g.waitFor("the replica is ready", isReady)

	g.unreplicated, g.uninformed = true, true
	g.stuck[0] = true // so that the removal does not commit
	g.waitFor("the replica misses its primary", func() bool { return !replica.Replication().Hears() })
	g.unreplicated = false
	g.stepUntil("it hears the primary", func() bool { return replica.Replication().Hears() })
	if isReady() {
		t.Error("the replica is ready after one beacon")
	}
	g.stuck[0], g.uninformed = false, false
	g.waitFor("the replica is ready again", isReady)
}
