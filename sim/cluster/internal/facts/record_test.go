package facts_test

import (
	"testing"

	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

// The target may serve a frozen slot already, so a timeout at the source says nothing about its keys.
func TestTimeoutInAFrozenSlotCountsFromWhenTheCommandBlocked(t *testing.T) {
	for _, frozen := range []bool{false, true} {
		n := factstest.New(t, 1).Start().Fakes[0]
		conn := &facts.Connection{}
		n.Facts.Execute(0, 1, conn)
		blockedAt := conn.Record(1).Executed
		if frozen {
			n.Migrating.Frozen.Add(0)
		}
		n.Facts.Execute(0, 1, conn)
		if got := conn.Record(1).BlockedAt; (got == blockedAt) != frozen {
			t.Errorf("frozen: %t; it blocked at %v, and BlockedAt is %v", frozen, blockedAt, got)
		}
	}
}
