package core

import (
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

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
