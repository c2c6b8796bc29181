package core

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// slowShard is a shard of two or three nodes, some of whose disks are slow, with one client that writes.
type slowShard struct {
	*testGroup
	// waited is how long the client has waited in all.
	waited time.Duration
	// changes counts the changes of the primary or of the in-sync set.
	changes int
}

func newSlowShard(t *testing.T, policy string, members int) *slowShard {
	s := &slowShard{testGroup: newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncEverySecond) })}
	s.prompt = true
	if members == 3 {
		s.must(2, "CLUSTER REPLICATE "+nodeName(0), replyOK)
		s.awaitInSync(3)
	}
	s.pass(12) // forgets the syncs that were overdue while the shard formed
	for i, h := range s.nodes[:members] {
		s.must(i, "CONFIG SET appendfsync "+policy, replyOK)
		h.logLines = nil
	}
	return s
}

// run lets the client write for a time, while each sync of the slow nodes takes syncTime.
func (s *slowShard) run(length, syncTime time.Duration, slow ...int) {
	const tick, offset = 50 * time.Millisecond, 300 * time.Millisecond
	s.prompt, s.slow = false, true
	syncing := make([]uint64, len(s.nodes))
	var writer *harness
	for now := time.Duration(0); now < length; now += tick {
		before := s.ownShard(0)
		if writer == nil {
			writer = s.nodes[s.primary()]
			writer.send(0, request("SET", "a", "1"))
		}
		s.settle()
		for i, h := range s.nodes {
			if !slices.Contains(slow, i) {
				h.persistData()
			} else if now%syncTime == time.Duration(i)*offset%syncTime {
				if syncing[i] > 0 {
					h.step(&Persisted{Log: DataLog, Position: syncing[i]})
				}
				syncing[i] = uint64(len(h.data))
			}
		}
		s.advance(tick)
		if writer.take(0) == "" {
			s.waited += tick
		} else {
			writer = nil
		}
		if s.ownShard(0).Revision != before.Revision {
			s.changes++
		}
	}
}

func TestShardGoesOnWithoutASlowMember(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	const length = time.Minute
	syncTimes := map[string]time.Duration{settings.FsyncEverySecond: 1400 * time.Millisecond, settings.FsyncAlways: 450 * time.Millisecond}
	for policy, syncTime := range syncTimes {
		for _, test := range []struct {
			name, setting string
			members       int
			slow          []int
			// The shard ends with this primary and this many in-sync members, after so many
			// changes.
			primary, inSync, changes int
		}{
			{"replica", "", 3, []int{1}, 0, 2, 1},
			{"primary", "", 3, []int{0}, 1, 2, 2},
			{"all", "", 3, []int{0, 1, 2}, 0, 3, 0},
			{"both replicas", "", 3, []int{1, 2}, 0, 3, 0},
			{"only replica", "", 2, []int{1}, 0, 2, 0},
			{"primary with one replica", "", 2, []int{0}, 0, 2, 0},
			{"needed replica", "min-replicas-to-write 2", 3, []int{1}, 0, 3, 0},
			{"needed primary", "min-in-sync 3", 3, []int{0}, 0, 3, 0},
			{"replica that no write waits for", "replication-ack async", 3, []int{1}, 0, 3, 0},
		} {
			t.Run(policy+"/"+test.name, func(t *testing.T) {
				s := newSlowShard(t, policy, test.members)
				if test.setting != "" {
					s.must(0, "CONFIG SET "+test.setting, replyOK)
				}
				s.run(length, syncTime, test.slow...)
				if shard := s.ownShard(0); s.primary() != test.primary || len(shard.InSync) != test.inSync || s.changes != test.changes {
					t.Fatalf("after %d changes the shard is %+v\n%s", s.changes, shard, strings.Join(s.nodes[0].logLines, "\n"))
				}
				if test.changes == 0 {
					return
				}
				if s.waited > length/8 {
					t.Errorf("writes have waited for %v", s.waited)
				}
				if s.run(length, syncTime); len(s.ownShard(0).InSync) != test.members {
					t.Error("the member has not rejoined, although its disk has recovered")
				}
			})
		}
	}
}

// The members' syncs end at different times, so each is ahead of the other for a while.
func TestShardStaysAsItIsIfAllDisksAreSlow(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{settings.FsyncEverySecond, settings.FsyncAlways} {
		for _, syncTime := range []time.Duration{1400 * time.Millisecond, 1900 * time.Millisecond, 3 * time.Second} {
			t.Run(policy+"/"+syncTime.String(), func(t *testing.T) {
				s := newSlowShard(t, policy, 2)
				if s.run(time.Minute, syncTime, 0, 1); s.changes != 0 {
					t.Errorf("the shard has changed %d times\n%s", s.changes, strings.Join(s.nodes[0].logLines, "\n"))
				}
				s.nodes[0].open(7)
				if !strings.Contains(s.nodes[0].do(7, "INFO replication"), "slow=1") {
					t.Error("the primary does not report that a member is slow")
				}
			})
		}
	}
}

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
