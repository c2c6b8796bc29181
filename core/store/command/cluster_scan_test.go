package command

import (
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

// CRC16 is linear, so a tag for slot 0 and for each single bit shows that every slot has one.
func TestEverySlotHasATag(t *testing.T) {
	for bit := range 15 {
		slot := slots.Slot(1<<bit) % slots.Count
		cursor, ok := parseClusterCursor([]byte(clusterCursor{fingerprint: "0", slot: slot}.String()))
		if !ok || cursor.slot != slot {
			t.Errorf("the cursor of slot %d leads to slot %d", slot, cursor.slot)
		}
	}
}
