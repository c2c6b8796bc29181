package node

import (
	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/transport"
)

// CLUSTER DELSLOTS may reach a node that does not own the slot, for example because it has lost the
// slot since. If that node considers the owner failed, the command takes the slot away from it, and an
// ADDSLOTS may follow. The guarantees require an operator to stop the owner before that, because it would
// go on serving the slot. So while the owner runs, the driver closes the connection of the DELSLOTS, and
// the operator tries again.

// deletions has the slot of each connection on which an operator sends DELSLOTS.
type deletions map[transport.StreamID]slots.Slot

// dropsDeletion reports whether an event has such a command, and if so closes its connection.
func (d *driver) dropsDeletion(e *sim.Event) bool {
	if e.Kind == sim.EventStreamOpened && layout.IsOperatorAddress(e.From.Addr()) {
		if slot, deletes := d.group.hooks.DeletedSlot(e.From.Addr()); deletes {
			d.deletions[e.Stream] = slot
		}
	}
	slot, deletes := d.deletions[e.Stream]
	if !deletes || e.Kind != sim.EventStreamData {
		return false
	}
	shard, _ := d.node.State().Owner(slot)
	owner := d.group.driverOf(shard.Primary)
	if owner == nil || owner == d || d.node.Health(shard.Primary) != topology.Failed {
		return false
	}
	d.wake()
	if client, ok := d.conns.close(e.Stream); ok {
		d.forgetDrain(client)
		d.clients.CloseStream(e.Stream)
		d.step(&core.ClientClosed{Client: client})
	}
	return true
}
