package core

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

// hangDisks stops the data logs of the given nodes. pass advances time while the others work.
func (g *testGroup) hangDisks(hung ...int) (pass func(time.Duration)) {
	g.prompt, g.slow = false, true
	return func(d time.Duration) {
		for range d / (50 * time.Millisecond) {
			g.advance(50 * time.Millisecond)
			for i, h := range g.nodes {
				if !slices.Contains(hung, i) {
					h.persistData()
				}
			}
		}
		g.settle()
	}
}

// overdueAfter is when a sync is overdue under each policy that acknowledges unsynced writes.
var overdueAfter = map[string]time.Duration{settings.FsyncEverySecond: 2 * time.Second, settings.FsyncNever: 6 * time.Second}

func TestReplicaWhoseSyncIsOverdueLeavesAndQueuesNoMore(t *testing.T) {
	const unpersisted, size = 100_000, 10_000
	for policy, limit := range overdueAfter {
		g := newReplicatedGroup(t, func() Options {
			options := dataOptions(policy)
			options.Limits.Unpersisted = unpersisted
			return options
		})
		pass := g.hangDisks(1)
		g.expect(0, "SET a 1", replyOK)
		pass(limit)
		g.expect(0, "SET a 2", "")
		// The last replica gets three leases.
		if pass(3500 * time.Millisecond); g.nodes[0].take(0) != replyOK || len(g.ownShard(0).InSync) != 1 {
			t.Fatalf("%s: the shard is %+v", policy, g.ownShard(0))
		}
		for range 30 {
			g.expect(0, "SET a "+strings.Repeat("x", size), replyOK)
			pass(50 * time.Millisecond)
		}
		if kept := g.nodes[1].node.DataLog().Kept(); kept > unpersisted+2*size {
			t.Errorf("%s: %d bytes queue for the replica's disk", policy, kept)
		}
		g.prompt = true
		g.awaitInSync(2)
	}
}

// Writes wait for the primary's disk most of the time, so they would gain nothing.
func TestReplicaStaysInSyncWhileBothDisksAreSlow(t *testing.T) {
	const tick, syncTime, replicaOffset = 50 * time.Millisecond, 1800 * time.Millisecond, 300 * time.Millisecond
	g := newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncEverySecond) })
	g.prompt, g.slow = false, true
	primary := g.nodes[0]
	syncing := make([]uint64, len(g.nodes))
	writes := 0
	primary.send(0, request("SET", "a", "1"))
	for now := time.Duration(0); now < 20*time.Second; now += tick {
		for i, h := range g.nodes {
			if now%syncTime != time.Duration(i)*replicaOffset {
				continue
			}
			if syncing[i] > 0 {
				h.step(&Persisted{Log: DataLog, Position: syncing[i]})
			}
			syncing[i] = uint64(len(h.data))
		}
		g.advance(tick)
		if primary.take(0) == replyOK {
			writes++
			primary.send(0, request("SET", "a", "1"))
		}
		if shard := g.ownShard(0); !g.isPrimary(0) || len(shard.InSync) != 2 {
			t.Fatalf("after %v the shard is %+v", now, shard)
		}
	}
	if writes < 10 {
		t.Errorf("only %d writes were acknowledged", writes)
	}
}
