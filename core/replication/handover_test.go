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
	m.primary.handover = handover{phase: handoverDraining, successor: successor.id, giveUpAt: time.Second}
	for stamp := time.Duration(1); stamp <= 2; stamp++ {
		m.primary.stamp = stamp
		successor.confirmed = stamp
		if m.confirmed() != stamp {
			t.Fatalf("the answer to stamp %d has not renewed the lease", stamp)
		}
		m.advanceHandOver()
		if m.confirmed() != longAgo {
			t.Errorf("the primary keeps its lease after yield %d", stamp)
		}
	}
}

// A replica in a long step is not silent, but cannot repeat its standing.
func TestBusyReplicaStaysUnwillingToTakeOver(t *testing.T) {
	m, replicas := primaryWithReplicas(t, 1)
	f := replicas[0]
	m.handleStanding(f, f.boot, standing{rank: unranked})
	for range 2 * beats {
		m.Busy(m.now, f.id, f.boot)
		beatWithReport(m)
	}
	if m.canSucceed(f) {
		t.Error("the busy replica could be chosen as the successor")
	}
	for range beats + 1 {
		m.handleState(f.id, f.boot, &message{stamp: m.now - time.Millisecond, matched: true})
		beatWithReport(m)
	}
	if !m.canSucceed(f) {
		t.Error("the replica answers without repeating its rank, but the primary still goes by it")
	}
}

// A short full sync ends before the replica repeats its standing.
func TestReplicaStaysUnwillingToTakeOverInAFullSync(t *testing.T) {
	m, replicas := primaryWithReplicas(t, 1)
	f := replicas[0]
	m.shard.InSync = m.shard.InSync[:1]
	m.handleStanding(f, f.boot, standing{rank: unranked})
	m.beginFullSync(f)
	if f.fullSync == nil {
		t.Fatal("no full sync has begun")
	}
	if f.heard.rank != unranked {
		t.Errorf("the replica has the rank %d", f.heard.rank)
	}
}
