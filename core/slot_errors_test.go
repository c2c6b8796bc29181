package core

import (
	"fmt"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// The errors that clients must see when a slot cannot be assigned or migrated.
const (
	errHoldersSilent        command.Error = "ERR Not every node reported whether it holds keys of the slots: nothing was changed"
	errMigrateCopy          command.Error = "ERR MIGRATE COPY would leave the key at two nodes of one cluster, which could then differ: omit COPY to move the key, or use the COPY command with another name"
	errMigrateImporting     command.Error = "ERR The keys of an importing slot can only be returned together, with CLUSTER SETSLOT STABLE"
	errMigrateReading       command.Error = "IOERR error or timeout reading to target instance"
	errMigrateSelect        command.Error = "ERR Target instance replied with error: ERR SELECT is not allowed in cluster mode"
	errMovedBefore          command.Error = "ERR Some of the slots had already migrated"
	errSetSlotInTransaction command.Error = "ERR Ending a slot migration involves another node and cannot be part of a transaction"
	errTransactionTooLarge  command.Error = "ERR The transaction makes too many configuration changes"
)

func errDeadImporter(node wire.NodeID, slot slots.Slot) error {
	return command.Error(fmt.Sprintf("ERR Node %v, which imports slot %d, has failed: CLUSTER FORGET gives up what it holds", node, slot))
}

func errDeadOwner(node wire.NodeID, slot slots.Slot) error {
	return command.Error(fmt.Sprintf("ERR Node %v, which owns slot %d, has failed: take the slot from it first with CLUSTER DELSLOTS %d", node, slot, slot))
}

func errDeadTarget(node wire.NodeID, slot slots.Slot) error {
	return command.Error(fmt.Sprintf("ERR Node %v has failed and cannot take slot %d", node, slot))
}

func errHeldElsewhere(slot slots.Slot, node wire.NodeID) error {
	return command.Error(fmt.Sprintf("ERR Node %v still holds keys of slot %d: assign the slot to that node, or delete them there with CLUSTER FLUSHSLOT %d",
		node, slot, slot))
}

func errHoldsKeys(slot slots.Slot) error {
	return command.Error(fmt.Sprintf("ERR Can't assign hashslot %d to a different node while I still hold keys for this hash slot.", slot))
}

func errScriptMakesKeys(node wire.NodeID) error {
	return command.Error(fmt.Sprintf("ERR Node %v is running a script that may still create keys in the slots", node))
}

func onlySlot(slot slots.Slot) (set slots.Set) {
	set.Add(slot)
	return set
}
