package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/settings"
)

// A migration of 20 s is interrupted after 15, and clients change keys meanwhile. The rest takes no
// more than 5 s plus the pauses between attempts.
func TestMigrationResumesFromStagedKeys(t *testing.T) {
	t.Parallel()
	restart := func(g *testGroup, node int) {
		data := slices.Clone(g.nodes[node].data)
		g.restart(node).load(data)
	}
	for name, interrupt := range map[string]func(*testGroup){
		"the target starts again": func(g *testGroup) { restart(g, 1) },
		"the source starts again": func(g *testGroup) { restart(g, 0) },
		"the target is cut off": func(g *testGroup) {
			g.mute[1] = true
			g.pass(8)
			g.unmute(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := newTestGroupOf(t, 3, func() Options { return dataOptions(settings.FsyncEverySecond) })
			tag, value := slotKey(5), strings.Repeat("x", 10_000)
			for i := range 200 {
				g.expect(0, fmt.Sprintf("SET %s%d %s", tag, i, value), replyOK)
			}
			const slowly = "CONFIG SET cluster-slot-migration-max-bandwidth 100kb"
			g.expect(0, slowly, replyOK)
			g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(1), replyOK)
			g.pass(15)
			interrupt(g)
			g.expect(0, slowly, replyOK)
			g.pass(1)
			for i := range 10 {
				g.expect(0, fmt.Sprintf("SET %s%d new", tag, i), replyOK)
				g.expect(0, fmt.Sprintf("DEL %s%d", tag, 10+i), ":1\r\n")
			}
			g.expect(1, "DBSIZE", ":0\r\n")
			g.pass(10)
			if got := g.owners(5); got != "111" {
				t.Fatalf("owners %s: %s", got, g.do(0, "CLUSTER GETSLOTMIGRATIONS"))
			}
			if got := g.nodes[0].node.SlotMigrations()[0].Retries; got == 0 {
				t.Error("the migration was not interrupted")
			}
			g.expect(1, "CLUSTER COUNTKEYSINSLOT 5", ":190\r\n")
			for i := range 200 {
				want := "$10000\r\n" + value + "\r\n"
				if i < 20 {
					want = []string{"$3\r\nnew\r\n", "$-1\r\n"}[i/10]
				}
				g.expect(1, fmt.Sprintf("GET %s%d", tag, i), want)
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
	if job := g.nodes[0].node.SlotMigrations()[0]; job.Retries != 1 || job.State != "snapshotting" || strings.Contains(job.Message, "kept") {
		t.Errorf("after 15 s: %+v", job)
	}
	if got := g.migrate(0); got != "success" {
		t.Fatal(got)
	}
	g.expect(1, "DBSIZE", ":100\r\n")
}

func TestRaisedBandwidthTakesEffectAtOnce(t *testing.T) {
	g := newUnreplicatedGroup(t, testOptions)
	for i := range 20 {
		g.must(0, fmt.Sprintf("SET {a}%d %s", i, strings.Repeat("x", 10_000)), replyOK)
	}
	g.must(0, "CONFIG SET cluster-slot-migration-max-bandwidth 100", replyOK)
	g.must(0, migrateA+nodeName(2), replyOK)
	g.pass(1)
	g.must(0, "CONFIG SET cluster-slot-migration-max-bandwidth 0", replyOK)
	g.pass(1)
	g.expect(2, "DBSIZE", ":20\r\n")
}
