package core

import (
	"fmt"
	"strings"
	"testing"
)

// fill writes keys of 1,000 bytes into one slot of a node, and returns their names.
func (g *testGroup) fill(node int, tag string, count int) (keys []string) {
	for i := range count {
		keys = append(keys, fmt.Sprint(tag, i))
		g.expect(node, "SET "+keys[i]+" "+strings.Repeat("x", 1000), replyOK)
	}
	return keys
}

// limit lets a node use some bytes more than it does now.
func (g *testGroup) limit(node int, policy string, room int64) {
	g.expect(node, fmt.Sprint("CONFIG SET maxmemory-policy ", policy, " maxmemory ", g.nodes[node].node.memory.Used()+room), replyOK)
}

func TestMigrationFailsAtTheTargetsMaxmemory(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"noeviction", "volatile-lru", "allkeys-lru", "allkeys-random"} {
		t.Run(policy, func(t *testing.T) {
			g := newTestGroup(t, 3)
			g.fill(0, slotKey(5), 900)
			g.limit(2, policy, 600_000)
			g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(2), replyOK)
			state := g.migrate(0)
			g.pass(1)
			for _, node := range []int{0, 2} {
				if job := g.do(node, "CLUSTER GETSLOTMIGRATIONS"); state != "failed" || !strings.Contains(job, "target's maxmemory") {
					t.Fatalf("node %d: %q", node, job)
				}
			}
			if owners := g.owners(5); owners != "000" {
				t.Errorf("owners %s", owners)
			}
			g.expect(0, "DBSIZE", ":900\r\n")
			g.expect(0, "SET "+slotKey(5)+" 1", replyOK)
			g.expect(2, "SET foo 1", replyOK)

			g.limit(2, policy, 2_000_000)
			g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(2), replyOK)
			if state := g.migrate(0); state != "success" {
				t.Errorf("with enough memory: %s", state)
			}
		})
	}
}

// The target deletes only one expired key at a time, and the keys that arrive may be the last.
func TestImportIsRefusedWhileTheTargetMakesRoom(t *testing.T) {
	t.Parallel()
	g := newTestGroup(t, 3)
	target := g.nodes[2].node
	target.expiry.off = true
	for i := range 20 {
		g.expect(2, fmt.Sprint("SET {foo}", i, " 1 PX 1"), replyOK)
	}
	g.pass(1)
	g.expect(2, "CONFIG SET maxmemory-eviction-tenacity 0", replyOK)
	target.expiry.off = false
	target.memory.Limit = target.space.Bytes() / 2
	if target.makeRoomForImport() {
		t.Errorf("it accepts keys with %d bytes in use and a limit of %d", target.memory.Used(), target.memory.Limit)
	}
}

// A full cache makes room for a migration with its own keys.
func TestMigrationEvictsTheTargetsOwnKeys(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"allkeys-lru", "allkeys-random", "allkeys-lfu", "volatile-lfu", "volatile-ttl"} {
		g := newTestGroup(t, 3)
		g.expect(2, "CONFIG SET maxmemory-policy "+policy, replyOK)
		for _, key := range g.fill(0, slotKey(5), 400) {
			g.do(0, "EXPIRE "+key+" 1000")
		}
		for _, key := range g.fill(2, "{foo}", 900) { // these are used more, and expire later
			g.do(2, "EXPIRE "+key+" 2000")
		}
		g.limit(2, policy, 0)
		g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(2), replyOK)
		if state := g.migrate(0); state != "success" || g.nodes[2].node.memory.Exceeded() {
			t.Errorf("%s: %q", policy, g.do(0, "CLUSTER GETSLOTMIGRATIONS"))
		}
	}
}

func TestMigrateIsRefusedAtTheTargetsMaxmemory(t *testing.T) {
	for _, test := range []struct {
		policy string
		count  int
	}{{"noeviction", 40}, {"noeviction", 900}, {"allkeys-random", 900}} { // 40 keys are one message
		count := test.count
		g := newTestGroup(t, 3)
		keys := g.fill(0, slotKey(5), count)
		g.expect(2, "CLUSTER SETSLOT 5 IMPORTING "+nodeName(0), replyOK)
		g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(2), replyOK)
		g.limit(2, test.policy, int64(count)*500)
		g.nodes[0].send(0, request(append([]string{"MIGRATE", "127.0.0.1", "7003", "", "0", "5000", "KEYS"}, keys...)...))
		g.settle()
		if got := g.nodes[0].take(0); !strings.Contains(got, "OOM") {
			t.Errorf("%d keys: %q", count, got)
		}
		g.expect(0, "DBSIZE", fmt.Sprintf(":%d\r\n", count))
		g.expect(2, "DBSIZE", ":0\r\n")
		g.expect(2, "SET foo 1", replyOK)
	}
}
