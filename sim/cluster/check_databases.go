package cluster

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
func (d *driver) currentDatabaseSlots() databaseSlots {
	now := databaseSlots{from: d.ledger.Len()}
	for database := range now.slots {
		now.slots[database] = d.node.Space().DatabaseSlot(database)
	}
	return now
}

// recordDatabaseSlots is called after each step in standalone mode.
func (d *driver) recordDatabaseSlots() {
	if now, last := d.currentDatabaseSlots(), len(d.swaps)-1; last < 0 || d.swaps[last].slots != now.slots {
		d.swaps = append(d.swaps, now)
	}
}

// compareDatabaseSlots checks that a replica's databases use the slots that its primary's did at an
// offset of that node's ledger. The offset may lie within the step that made a swap.
func (d *driver) compareDatabaseSlots(primary *driver, offset int) error {
	own := d.currentDatabaseSlots().slots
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
		d.host.Name(), own, primary.host.Name())
}
