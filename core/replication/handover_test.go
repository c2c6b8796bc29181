package replication

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

type droppingNode struct{ Node }

func (droppingNode) Send(wire.NodeID, []byte) {}

// A primary that has yielded may still make an entry of its own, such as a purge, and the answer to
// it renews the lease. The successor serves as soon as it gets a yield, so each one must revoke it.
func TestEachYieldGivesUpTheLease(t *testing.T) {
	m, successor := primaryWithOneReplica(true)
	m.node = droppingNode{}
	m.primary.successor = successor.id
	m.primary.giveUpAt = time.Second
	for stamp := time.Duration(1); stamp <= 2; stamp++ {
		m.primary.stamp = stamp
		successor.confirmed = stamp
		if m.Confirmed() != stamp {
			t.Fatalf("the answer to stamp %d has not renewed the lease", stamp)
		}
		m.advanceHandOver()
		if m.Confirmed() != longAgo {
			t.Errorf("the primary keeps its lease after yield %d", stamp)
		}
	}
}
