package core

import (
	"fmt"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// The errors that clients must see when a slot cannot be assigned or migrated.
const (
	errHoldersSilent       command.Error = "ERR Not every node reported whether it holds keys of the slots: nothing was changed"
	errMigrateReading      command.Error = "IOERR error or timeout reading to target instance"
	errTransactionTooLarge command.Error = "ERR The transaction makes too many configuration changes"
)

func errHeldElsewhere(slot slots.Slot, node wire.NodeID) error {
	return command.Error(fmt.Sprintf("ERR Node %v still holds keys of slot %d: assign the slot to that node, or delete them there with CLUSTER FLUSHSLOT %d",
		node, slot, slot))
}

func errScriptMakesKeys(node wire.NodeID) error {
	return command.Error(fmt.Sprintf("ERR Node %v is running a script that may still create keys in the slots", node))
}

func onlySlot(slot slots.Slot) (set slots.Set) {
	set.Add(slot)
	return set
}
