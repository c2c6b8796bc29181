package core

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// A replica gets a slot's keys from its primary's log. It may learn of the slot only from the
// configuration that promotes it.
func TestReplicaThatMissedAMigrationKeepsItsKeys(t *testing.T) {
	for name, move := range map[string]func(*testGroup){
		"at once": func(g *testGroup) {
			g.awaitReply(2, "CLUSTER MIGRATESLOTS SLOTSRANGE 15495 15495 NODE "+nodeName(0), "OK")
		},
		"key by key": func(g *testGroup) {
			g.awaitReply(0, "CLUSTER SETSLOT 15495 IMPORTING "+nodeName(2), "OK")
			g.awaitReply(2, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(0), "OK")
			g.awaitReply(2, "MIGRATE 127.0.0.1 7001 a 0 1000", "OK")
			g.awaitReply(0, "CLUSTER SETSLOT 15495 NODE "+nodeName(0), "OK")
		},
	} {
		for _, restarts := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", starts again ", restarts), func(t *testing.T) {
				const replica = 3 // which does not vote
				g := newUnreplicatedGroupOf(t, 4, func() Options { return dataOptions("always") })
				g.prompt = true
				g.expect(replica, "CLUSTER REPLICATE "+nodeName(0), replyOK)
				g.awaitInSync(2)
				g.expect(0, "SET a 1", replyOK)
				g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 15495 15495 NODE "+nodeName(2), replyOK)
				g.awaitReply(2, "INCR a", ":2")
				g.pass(1)
				g.uninformed = true
				move(g)
				g.awaitReply(0, "INCR a", ":3")
				g.pass(1)
				g.mute[0] = true
				g.until("the replica is made the primary", func() bool {
					g.pass(1)
					own, _ := g.nodes[2].node.State().ShardOf(g.nodes[0].node.ID())
					return own.Primary == g.nodes[replica].node.ID()
				})
				if owner, _ := g.nodes[replica].node.State().Owner(15495); owner.Primary != g.nodes[2].node.ID() {
					t.Fatal("the replica has learned of the migration")
				}
				g.uninformed = false
				if restarts { // when the node log has that configuration and the data log does not
					data := slices.Clone(g.nodes[replica].data)
					g.prompt, g.slow = false, true
					g.until("the replica hears of it", func() bool {
						g.advance(100 * time.Millisecond)
						return g.nodes[replica].node.store.Status.Primary
					})
					g.restart(replica).load(data)
					g.prompt, g.slow = true, false
				}
				g.awaitReply(replica, "INCR a", ":4")
			})
		}
	}
}
