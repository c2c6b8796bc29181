package core

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/wire"
)

// A target reports that it is ready and restarts before it learns of the commit. A delayed message
// of the stream must not make it delete the staged keys, which are the only copy by then.
func TestRestartedTargetKeepsStagedKeys(t *testing.T) {
	for _, test := range []struct {
		name    string
		delayed int
		full    bool
	}{{"the first message", 0, false}, {"a later message, over maxmemory", 1, true}} {
		t.Run(test.name, func(t *testing.T) {
			g := newTestGroupOf(t, 3, func() Options { return dataOptions(settings.FsyncEverySecond) })
			g.fill(0, slotKey(5), 300)
			var messages [][]byte
			g.heard = func(from, to int, bytes []byte) {
				if from == 0 && to == 2 && wire.KindOf(bytes) == wire.KindMigration {
					messages = append(messages, slices.Clone(bytes))
				}
			}
			g.nodes[0].send(0, request("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "5", "5", "NODE", nodeName(2)))
			for range 1000 {
				g.round()
				jobs := g.nodes[0].node.SlotMigrations()
				g.mute[2] = g.mute[2] || len(jobs) > 0 && jobs[0].State == "failover-granted"
				for _, h := range g.nodes {
					h.clock.Now += 100 * time.Microsecond
				}
			}
			g.pass(5) // the other two commit the migration
			if owners := g.owners(5); owners != "220" {
				t.Fatalf("owners before the restart: %s", owners)
			}

			data := slices.Clone(g.nodes[2].data)
			target := g.restart(2)
			target.load(data)
			if test.full {
				g.limit(2, "noeviction", -100_000)
			}
			const stream = InboundStream | 1<<40
			target.step(&StreamOpened{Stream: stream, Peer: netip.MustParseAddrPort("127.0.0.1:17001")})
			target.step(&StreamData{Stream: stream, Bytes: messages[test.delayed]})
			target.step(&StreamClosed{Stream: stream})

			g.heard = nil
			g.unmute(2)
			g.pass(10)
			if owners := g.owners(5); owners != "222" {
				t.Fatalf("owners: %s", owners)
			}
			g.expect(2, "CLUSTER COUNTKEYSINSLOT 5", ":300\r\n")
		})
	}
}

// One of several migrated slots is unassigned before the target's disk has the migration's commit.
// However the target restarts or learns of both changes, it keeps the keys of the other slots, and
// has those of that slot if it gets it back.
func TestMigratedKeysSurviveTheLossOfOneSlot(t *testing.T) {
	for _, test := range []struct {
		name         string
		cutOff, down bool
	}{
		{name: "the target gives it away and crashes"}, {name: "the target is cut off", cutOff: true},
		{name: "the target is down", cutOff: true, down: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			g := newTestGroupOf(t, 3, func() Options {
				options := dataOptions(settings.FsyncEverySecond)
				options.Consensus.CheckpointEntries = 1
				options.RequireFullCoverage = false
				return options
			})
			g.slow = true
			source, target := g.nodes[0], g.nodes[1]
			g.expect(0, "SET "+slotKey(5)+" 1", replyOK)
			g.expect(0, "SET "+slotKey(6)+" 2", replyOK)
			g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 6 NODE "+nodeName(1), replyOK)
			g.until("the source proposes the commit", func() bool {
				target.persistData()
				return source.node.SlotMigrations()[0].State == "failover-granted"
			})
			durable := slices.Clone(target.data[:target.node.store.Log().LastPersisted()])
			taker := 1
			if test.cutOff {
				g.mute[1], taker = true, 2
			}
			for range 100 {
				g.advance(100 * time.Millisecond)
			}
			if got := g.owners(5); got[0] != '1' || got[2] != '1' {
				t.Fatalf("owners %s", got)
			}
			g.expect(taker, "CLUSTER DELSLOTS 6", replyOK)
			if !test.cutOff || test.down {
				g.restart(1).load(durable)
			}
			if test.cutOff {
				g.unmute(1)
			}
			for range 100 {
				g.advance(100 * time.Millisecond)
			}
			g.expect(1, "GET "+slotKey(5), "$1\r\n1\r\n")
			g.expect(1, "CLUSTER ADDSLOTS 6", replyOK)
			g.expect(1, "GET "+slotKey(6), "$1\r\n2\r\n")
			g.persistData()
			for range 10 {
				g.advance(100 * time.Millisecond)
			}
			if left := g.nodes[0].node.State().Migrations(); len(left) > 0 {
				t.Errorf("the configuration still has %v", left)
			}
		})
	}
}

// If the target's keys turn out to differ from the source's, the next attempt copies everything
// again.
func TestMigrationRestartsAfterADigestMismatch(t *testing.T) {
	g := newTestGroup(t, 3)
	tag := slotKey(5)
	for i := range 100 {
		g.expect(0, fmt.Sprintf("SET %s%d %s", tag, i, strings.Repeat("x", 10_000)), replyOK)
	}
	g.expect(0, "CONFIG SET cluster-slot-migration-max-bandwidth 100kb", replyOK)
	g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(1), replyOK)
	g.pass(1)
	g.nodes[1].node.Apply(&keyspace.Mutation{Kind: keyspace.FlushSlot, Slot: 5})
	g.pass(14)
	if job := g.nodes[0].node.SlotMigrations()[0]; job.Retries != 1 || job.State != "snapshotting" ||
		strings.Contains(job.Message, "kept") {
		t.Errorf("after 15 s: %+v", job)
	}
	if got := g.migrate(0); got != "success" {
		t.Fatal(got)
	}
	g.expect(1, "DBSIZE", ":100\r\n")
}

// A restarted primary learns that it lost a slot before it can replicate. The replica must still
// delete the keys, without a full sync.
func TestRestartedPrimaryReplicatesItsPurge(t *testing.T) {
	g := newUnreplicatedGroupOf(t, 5, func() Options {
		options := dataOptions(settings.FsyncEverySecond)
		return options
	})
	g.expect(1, "CLUSTER REPLICATE "+nodeName(0), replyOK)
	g.awaitInSync(2)
	g.expect(0, "SET "+slotKey(5)+" 1", replyOK)
	g.advance(300 * time.Millisecond)
	g.fail(1)
	g.mute[0] = true // so that another node leads raft and sees the change first
	g.pass(5)
	g.unmute(0)
	g.pass(5)
	g.nodes[0].do(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(2))
	g.until("the slot has gone, and its source does not know", func() bool {
		return g.owners(5)[0] == '0' && strings.Contains(g.owners(5), "2")
	})
	g.mute[0] = true
	g.kill(0)
	g.unmute(0)
	g.awaitReply(0, "GET "+slotKey(5), "-MOVED 5 127.0.0.1:7003")
	g.unmute(1)
	g.awaitInSync(2)
	g.pass(1)
	g.expectSameData()
	if got := g.nodes[1].node.Replication().String(); !strings.Contains(got, "full sync 0 page 0") {
		t.Errorf("the replica needed a full sync:\n%s", got)
	}
}

// missedMigration returns a group whose replica, node 3, has received the key a from its primary,
// node 0, but not the configuration in which its shard owns the slot.
func missedMigration(t *testing.T) *testGroup {
	g := newGroupWithA(t, settings.FsyncAlways, 2)
	g.must(3, "CLUSTER REPLICATE "+nodeName(0), replyOK)
	g.awaitInSync(2)
	g.pass(1)
	g.uninformed = true
	g.awaitReply(2, migrateA+nodeName(0), "OK")
	g.awaitReply(0, "INCR a", ":2")
	g.pass(1)
	return g
}

// promoteUninformed cuts off node 0, and waits until node 2 knows that node 3 has replaced it.
func (g *testGroup) promoteUninformed() {
	g.mute[0] = true
	g.waitFor("the replica is promoted", func() bool {
		shard, _ := g.nodes[2].node.State().ShardOf(g.nodes[3].node.ID())
		return shard.Primary == g.nodes[3].node.ID()
	})
}

func TestTakeoverKeepsKeysAfterACrashAtAnyRecord(t *testing.T) {
	t.Parallel()
	for extra, more := 0, true; more; extra++ {
		g := missedMigration(t)
		g.promoteUninformed()
		before := len(g.nodes[3].data)
		g.uninformed, g.prompt, g.slow = false, false, true
		g.waitFor("the replica learns of it", func() bool { return g.nodes[3].node.store.Status.Primary })
		data := g.nodes[3].data
		more = before+extra < len(data)
		g.restart(3).load(slices.Clone(data[:before+extra]))
		g.prompt, g.slow = true, false
		g.awaitReply(3, "INCR {b}n", ":1")
		g.expect(3, "GET a", "$1\r\n2\r\n")
	}
}
