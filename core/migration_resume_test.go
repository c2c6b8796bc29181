package core

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/keyspace"
)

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
