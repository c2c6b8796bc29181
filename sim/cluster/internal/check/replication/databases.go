package replication

import (
	"fmt"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// Invariant: in standalone mode, a replica's databases use the same slots as its primary's.

// databaseSlots maps the first databases of a node to their slots. The mapping holds from the end
// of the step after which the ledger had the length from. SWAPDB changes only this mapping and no
// key, so the ledger does not show it.
type databaseSlots struct {
	slots [1 + workload.Databases]slots.Slot
	from  int
}

// currentDatabaseSlots returns the node's present state.
func (b *replicaData) currentDatabaseSlots() databaseSlots {
	now := databaseSlots{from: b.Ledger.Len()}
	for database := range now.slots {
		now.slots[database] = b.Space().DatabaseSlot(database)
	}
	return now
}

// recordDatabaseSlots is called after each step in standalone mode.
func (b *replicaData) recordDatabaseSlots() {
	if now, last := b.currentDatabaseSlots(), len(b.swaps)-1; last < 0 || b.swaps[last].slots != now.slots {
		b.swaps = append(b.swaps, now)
	}
}

// compareDatabaseSlots checks that a replica's databases use the slots that its primary's did at an
// offset of that node's ledger. The offset may lie within the step that made a swap.
func (b *replicaData) compareDatabaseSlots(primary *replicaData, offset int) error {
	own := b.currentDatabaseSlots().slots
	for i, then := range primary.swaps {
		ended := i+1 < len(primary.swaps) && primary.swaps[i+1].from < offset
		if !ended && then.slots == own {
			return nil
		}
		if then.from > offset {
			break
		}
	}
	if len(primary.swaps) == 0 {
		return nil
	}
	return fmt.Errorf("the databases of %s use the slots %v, unlike those of %s",
		b.Name, own, primary.Name)
}
