package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/wire"
)

// sendQueue is how many bytes embernode lets wait on a stream before it closes the stream.
const sendQueue = 8 << 20

// crawl runs a network on which a round trip takes 100 ms, until the condition holds. No node may
// send more at once than a stream's queue holds.
func (g *testGroup) crawl(done func() bool) {
	g.t.Helper()
	for range 1000 {
		for i, h := range g.nodes {
			queued := 0
			for _, effect := range h.streams {
				queued += len(effect.Bytes)
			}
			if queued > sendQueue {
				g.t.Fatalf("node %d sends %d bytes at once", i, queued)
			}
			h.tick(100 * time.Millisecond)
		}
		if done() {
			return
		}
		g.round()
	}
	g.t.Fatalf("no end:\n%v\n%v", g.nodes[0].node.store.Replication(), g.nodes[1].node.store.Replication())
}

// crawlToReply crawls until the first node's replies end with a text.
func (g *testGroup) crawlToReply(end string) {
	g.t.Helper()
	g.crawl(func() bool { return strings.HasSuffix(g.nodes[0].replies[0], end) })
	g.nodes[0].take(0)
}

// largeText returns a text in which misplaced bytes show.
func largeText(size int) string { return strings.Repeat("0123456789abc", size/13+1)[:size] }

// expectSameShard returns a check that no member has left the in-sync set or taken over since.
func (g *testGroup) expectSameShard() func() {
	h := g.nodes[0]
	before, _ := h.node.State().ShardOf(h.node.ID())
	return func() {
		g.t.Helper()
		if after, _ := h.node.State().ShardOf(h.node.ID()); after.Epoch != before.Epoch || after.Revision != before.Revision {
			g.t.Fatalf("the shard was %+v and is %+v", before, after)
		}
	}
}

// A large write takes longer than the lease and is more than a replica may lag. It is acknowledged
// all the same, the replica stays in sync, and its log has the write.
func TestLargeWritesReplicate(t *testing.T) {
	t.Parallel()
	const size = 24 << 20
	multi := request("MULTI")
	for i := range 8 {
		multi += request("SET", fmt.Sprint("{k}", i), largeText(size/8))
	}
	script := "for i = 1, 24 do redis.call('set', KEYS[1] .. i, string.rep('v', 2^20 + i)) end return redis.status_reply('OK')"
	for _, c := range []struct{ name, request, reply string }{
		{"value", request("SET", "k", largeText(size)), "+OK\r\n"},
		{"transaction", multi + request("EXEC"), "*8\r\n" + strings.Repeat("+OK\r\n", 8)},
		{"script", request("EVAL", script, "1", "{k}"), "+OK\r\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := newReplicatedGroup(t, func() Options {
				options := dataOptions(settings.FsyncAlways)
				options.Replication.Lag = size / 3
				return options
			})
			unchanged := g.expectSameShard()
			g.nodes[0].send(0, c.request)
			g.crawlToReply(c.reply)
			g.advance(time.Second)
			unchanged()
			digest := g.nodes[0].node.Space().Digest()
			g.mute[0] = true
			g.kill(1)
			g.awaitReply(1, "GET before", "1")
			if g.nodes[1].node.Space().Digest() != digest {
				t.Error("the replica has other data after a restart")
			}
		})
	}
}

// A message that loses a part is sent again. A primary of an earlier release sends no size.
func TestLostPartsAreSentAgain(t *testing.T) {
	const messagePart, partFollows, lastPart, messageSize = 1, 1, 2, 3 // as on the wire
	for name, lostKind := range map[string]byte{"part": partFollows, "last part": lastPart, "size": messageSize} {
		t.Run(name, func(t *testing.T) {
			g := newReplicatedGroup(t, testOptions)
			h, unchanged, lost := g.nodes[0], g.expectSameShard(), false
			h.send(0, request("SET", "k", largeText(5<<20)))
			g.crawl(func() bool {
				for i, effect := range h.streams {
					if !lost && wire.KindOf(effect.Bytes) == wire.KindReplication && effect.Bytes[wire.Overhead] == messagePart && effect.Bytes[wire.Overhead+1] == lostKind {
						h.streams[i].Kind, lost = Log, true // which the network drops
					}
				}
				return h.replies[0] == "+OK\r\n"
			})
			if !lost {
				t.Error("nothing was lost")
			}
			g.advance(time.Second)
			unchanged()
			g.expectSameData()
		})
	}
}

// A full sync carries large elements, and survives a write that is more than a replica may lag.
func TestLargeValuesInFullSync(t *testing.T) {
	t.Parallel()
	g := newUnreplicatedGroup(t, func() Options {
		options := testOptions()
		options.Replication.Lag, options.Replication.Backlog = 8<<20, 1<<20
		return options
	})
	h := g.nodes[0]
	h.send(0, request("HSET", "hash", "field", largeText(12<<20)))
	h.send(0, request("RPUSH", "list", "first", largeText(1<<20+1), "last"))
	for i := range 24 {
		h.send(0, request("HSET", "hash", fmt.Sprint(i), largeText(512<<10)))
	}
	h.take(0)
	g.nodes[1].send(0, request("CLUSTER", "REPLICATE", h.node.ID().String()))
	g.crawl(func() bool {
		return g.nodes[1].node.store.Replication() != nil && strings.Contains(g.nodes[1].node.store.Replication().String(), "full sync 1 ")
	})
	h.send(0, request("SET", "k", largeText(12<<20)))
	g.crawl(func() bool {
		own, _ := h.node.State().ShardOf(h.node.ID())
		return len(own.InSync) == 2
	})
	g.expectSameData()
	if got := g.nodes[1].node.store.Replication().String(); !strings.Contains(got, "full sync 1 ") {
		t.Errorf("the full sync has started again:\n%s", got)
	}
}

// The keyspace keeps the input buffer of a large value, which later input must not overwrite.
func TestLargeValueKeepsItsInputBuffer(t *testing.T) {
	value := largeText(2 * clients.LargeInput)
	for name, input := range map[string]string{
		"alone":       request("SET", "k", value),
		"transaction": request("MULTI") + request("SET", "k", value) + request("EXEC"),
	} {
		t.Run(name, func(t *testing.T) {
			h := openHarness(t, testOptions())
			next := request("SET", "other", strings.Repeat("x", 1000))
			input += next[:500]
			h.send(0, input[:1000])
			h.send(0, input[1000:len(input)/2])
			buffer := h.node.clients.Get(0).Pending
			h.send(0, input[len(input)/2:])
			h.send(0, next[500:])
			h.take(0)
			if h.do(0, "GETRANGE k 0 -1") != bulkOf(value) { // after GET, a change would copy it
				t.Error("the value has changed")
			}
			h.open(1)
			h.do(1, "SETRANGE k 0 changed")
			if name == "alone" && !strings.Contains(string(buffer[:100]), "changed") {
				t.Error("the value was copied")
			}
		})
	}
}

// A replica's keyspace keeps no element in memory that the backlog reuses.
func TestElementsOutliveTheBacklog(t *testing.T) {
	t.Parallel()
	g := newReplicatedGroup(t, func() Options {
		options := testOptions()
		options.Replication.Backlog = 1
		return options
	})
	for i := range 40 {
		g.nodes[0].send(0, request("HSET", "k", fmt.Sprint(i), fmt.Sprint(i)+largeText(100<<10<<(i%3))))
		g.crawlToReply(":1\r\n")
	}
	g.advance(time.Second)
	if g.nodes[1].node.Space().Digest() != g.nodes[0].node.Space().Digest() {
		t.Error("the replica has other data")
	}
}

// An element that is larger than a migration's backlog moves although the target's answers are
// late.
func TestLargeElementMigrates(t *testing.T) {
	t.Parallel()
	g := newUnreplicatedGroup(t, testOptions)
	h, target := g.nodes[0], g.nodes[1].node
	h.send(0, request("HSET", "hash", "field", largeText(36<<20)))
	slot := slots.Of([]byte("hash"))
	h.send(0, request("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", fmt.Sprint(slot), fmt.Sprint(slot), "NODE", target.ID().String()))
	g.crawl(func() bool {
		h.step(&DeadlineReached{}) // before the answers arrive
		if record := h.node.State().Migrations(); len(record) > 0 && record[0].Attempt > 1 {
			t.Fatal("the migration has started again")
		}
		owner, _ := target.State().PrimaryOf(slot)
		return owner.ID == target.ID()
	})
	g.expect(1, "HSTRLEN hash field", fmt.Sprintf(":%d\r\n", 36<<20))
}
