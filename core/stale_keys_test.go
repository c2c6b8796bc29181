package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

// slotOfA is the slot of the key a.
const slotOfA = 15495

// newGroupWithA returns four nodes. The first has all slots except slotOfA, and the last does not
// vote.
func newGroupWithA(t *testing.T, fsync string, owner int) *testGroup {
	g := newUnreplicatedGroupOf(t, 4, func() Options { return dataOptions(fsync) })
	g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 15495 15495 NODE "+nodeName(owner), replyOK)
	g.awaitReply(owner, "INCR a", ":1")
	g.pass(1)
	return g
}

// A migration is aborted, and its target fails before its replica has the purge of the staged keys.
// Meanwhile a key-by-key migration of the slot to that shard is requested.
func TestStagedKeysArePurgedOnTheNextPrimary(t *testing.T) {
	const source, replica = 2, 3
	for _, action := range []string{"MIGRATING", "NODE"} {
		t.Run(action, func(t *testing.T) {
			g := newGroupWithA(t, settings.FsyncAlways, source)
			g.expect(replica, "CLUSTER REPLICATE "+nodeName(0), replyOK)
			g.awaitInSync(2)
			for i := range 100 {
				g.expect(source, fmt.Sprintf("SET {a}%d %s", i, strings.Repeat("x", 10_000)), replyOK)
			}
			g.expect(source, "CONFIG SET cluster-slot-migration-max-bandwidth 100kb", replyOK)
			g.expect(source, "CLUSTER MIGRATESLOTS SLOTSRANGE 15495 15495 NODE "+nodeName(0), replyOK)
			g.pass(3)
			if g.nodes[replica].node.space.Count(slotOfA) == 0 {
				t.Fatal("the replica has nothing staged")
			}
			g.mute[replica] = true
			for i, words := range []string{"CLUSTER CANCELSLOTMIGRATIONS", "FLUSHALL", "CLUSTER SETSLOT 15495 " + action + " " + nodeName(0)} {
				g.nodes[source].open(ClientID(1 + i)) // a reply may wait for the replica
				g.nodes[source].send(ClientID(1+i), words+"\r\n")
				for range 10 {
					g.advance(10 * time.Millisecond)
				}
			}
			g.mute[0] = true
			g.unmute(replica)
			g.awaitReply(replica, "INCR {b}n", ":1")
			g.awaitReply(source, "CLUSTER SETSLOT 15495 NODE "+nodeName(replica), "OK")
			g.expect(replica, "CLUSTER COUNTKEYSINSLOT 15495", ":0\r\n")
		})
	}
}

// A slot migrates away and returns empty. Its former owner learns of both changes at once.
func TestMigratedKeysArePurgedOnACutOffOwner(t *testing.T) {
	const former = 3
	g := newGroupWithA(t, settings.FsyncAlways, former)
	g.nodes[former].send(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 15495 15495 NODE "+nodeName(0)+"\r\n")
	for rounds := 0; !g.nodes[0].node.slots.Owned.Contains(slotOfA); rounds++ {
		if rounds == 10_000 {
			t.Fatal("the slot does not move")
		}
		if g.uninformed = g.nodes[former].node.migration.Frozen.Contains(slotOfA); !g.round() {
			g.nodes[former].clock.Now += time.Millisecond
		}
	}
	g.mute[former] = true
	g.expect(0, "DEL a", ":1\r\n")
	g.pass(1)
	g.nodes[0].send(0, "CLUSTER SETSLOT 15495 NODE "+nodeName(former)+"\r\n")
	g.pass(2)
	if g.nodes[former].node.space.Count(slotOfA) == 0 {
		t.Fatal("the former owner has learned of the migration")
	}
	g.uninformed = false
	g.unmute(former)
	g.pass(12)
	g.nodes[0].take(0)
	g.nodes[former].take(0)
	g.awaitReply(0, "CLUSTER SETSLOT 15495 NODE "+nodeName(former), "OK")
	g.expect(former, "GET a", "$-1\r\n")
}

// A slot migrates away and returns empty, and its former owner loses power.
func TestMigratedKeysStayPurgedAfterACrash(t *testing.T) {
	const former = 3
	g := newGroupWithA(t, settings.FsyncEverySecond, former)
	g.prompt = false // the disks have only what they are asked to sync
	g.expect(former, "CLUSTER MIGRATESLOTS SLOTSRANGE 15495 15495 NODE "+nodeName(0), replyOK)
	g.awaitReply(0, "INCR a", ":2")
	g.expect(0, "DEL a", ":1\r\n")
	g.pass(1)
	g.expect(0, "CLUSTER SETSLOT 15495 NODE "+nodeName(former), replyOK)
	h := g.nodes[former]
	synced := slices.Clone(h.data[:h.node.store.Log().LastPersisted()])
	g.restart(former).load(synced)
	g.pass(3)
	g.expect(former, "GET a", "$-1\r\n")
}

// Redis opens a slot for any known node, and so did earlier releases.
func TestSlotIsOpenedForAFailedTarget(t *testing.T) {
	g := newTestGroup(t, 3)
	g.mute[2] = true
	g.nodes[0].send(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(2)+"\r\n")
	g.pass(12)
	if got := g.nodes[0].take(0); got != replyOK {
		t.Errorf("while it fails: %q", got)
	}
	g.expect(0, "CLUSTER SETSLOT 6 MIGRATING "+nodeName(2), replyOK)
}
