package core

import (
	"net/netip"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/topology"
)

// Propose implements command.Server.
func (n commandHost) Propose(ctx *command.Context, change topology.Command) {
	n.proposer.Propose(ctx, change)
}

const errNoBus command.Error = "ERR This node has no cluster bus: restart it with port or cluster-port"

// Meet implements command.Server.
func (n commandHost) Meet(ctx *command.Context, host netip.Addr, _, busPort uint16) {
	if n.options.NoBus {
		ctx.Reply.Error(errNoBus.Error())
		return
	}
	n.proposer.Meet(ctx, host, busPort)
}

// ResetCluster implements command.Server.
func (n commandHost) ResetCluster(ctx *command.Context, hard bool) {
	n.proposer.ResetCluster(ctx, hard, n.updateGates)
}

// Import implements command.Server.
func (n commandHost) Import(slot slots.Slot, source topology.ShardID) { n.slots.Intend(slot, source) }

// Assign implements command.Server.
func (n commandHost) Assign(ctx *command.Context, slot slots.Slot, target topology.ShardID) {
	n.reshard.Assign(ctx, slot, target)
}

// Stabilize implements command.Server.
func (n commandHost) Stabilize(ctx *command.Context, slot slots.Slot) { n.reshard.Stabilize(ctx, slot) }

// MigrateKeys implements command.Server.
func (n commandHost) MigrateKeys(ctx *command.Context, m *command.KeyMigration) {
	n.reshard.MigrateKeys(ctx, m)
}

// SlotMigrations implements command.Server.
func (n *Node) SlotMigrations() []command.SlotMigration { return n.reshard.SlotMigrations() }

// CancelSlotMigrations implements command.Server.
func (n commandHost) CancelSlotMigrations() bool { return n.reshard.CancelSlotMigrations() }

// CancelTasks implements command.Server.
func (n commandHost) CancelTasks(name string) bool { return n.reshard.CancelTasks(name) }

// Disclaim implements command.Server.
func (n commandHost) Disclaim(set slots.Set) { n.Node.disclaimed = n.disclaimed.Union(set) }

// Disclaimed implements command.Server.
func (n commandHost) Disclaimed() slots.Set { return n.disclaimed }

// TakeSlots implements command.Server.
func (n commandHost) TakeSlots(set slots.Set) { n.reshard.TakeSlots(set) }
