package core

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

// One of several migrated slots is unassigned before the target's disk has the migration's commit.
// However the target restarts or learns of both changes, it keeps the keys of the other slots, and
// has those of that slot if it gets it back.
func TestMigratedKeysSurviveTheLossOfOneSlot(t *testing.T) {
	for _, test := range []struct {
		name         string
		cutOff, down bool
	}{{name: "the target gives it away and crashes"}, {name: "the target is cut off", cutOff: true}, {name: "the target is down", cutOff: true, down: true}} {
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
