package core

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/internal/ownership"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// This file implements CLUSTER SETSLOT. A key-by-key migration is ended by the node whose keys are
// at stake:
//
//	SETSLOT NODE     the source, once it has no key of the slot and can get no more
//	SETSLOT STABLE   the target, once it accepts no more keys and has returned those it had
//
// Any other node forwards the command to that one (membership.SlotRequest). If that node has
// failed, an operator must give up its keys explicitly: with DELSLOTS for a source, or FORGET for a
// target.

const (
	errSetSlotInTransaction command.Error = "ERR Ending a slot migration involves another node and cannot be part of a transaction"
)

func errHoldsKeys(slot slots.Slot) error {
	return command.Error(fmt.Sprintf("ERR Can't assign hashslot %d to a different node while I still hold keys for this hash slot.", slot))
}

func errDeadTarget(node wire.NodeID, slot slots.Slot) error {
	return command.Error(fmt.Sprintf("ERR Node %v has failed and cannot take slot %d", node, slot))
}

func errDeadOwner(node wire.NodeID, slot slots.Slot) error {
	return command.Error(fmt.Sprintf("ERR Node %v, which owns slot %d, has failed: take the slot from it first with CLUSTER DELSLOTS %d", node, slot, slot))
}

func errDeadImporter(node wire.NodeID, slot slots.Slot) error {
	return command.Error(fmt.Sprintf("ERR Node %v, which imports slot %d, has failed: CLUSTER FORGET gives up what it holds", node, slot))
}

// Import implements command.Server. IMPORTING is only a local intent until the source opens the
// slot.
func (n *Node) Import(slot slots.Slot, source topology.ShardID) {
	own, _ := n.State().ShardOf(n.ID())
	n.slots.dropIntent(slot)
	if open, opened := n.State().OpenSlotOf(slot); source.IsZero() || opened && open.Target == own.ID {
		return // the configuration already shows the import
	}
	at, _ := slices.BinarySearchFunc(n.slots.intents, slot, func(m topology.OpenSlot, slot slots.Slot) int { return int(m.Slot) - int(slot) })
	n.slots.intents = slices.Insert(n.slots.intents, at, topology.OpenSlot{Slot: slot, Source: source, Target: own.ID})
	n.view.Intents = n.slots.intents
}

// Assign implements command.Server.
func (n *Node) Assign(ctx *command.Context, slot slots.Slot, target topology.ShardID) {
	owner, _ := n.proposer.seenBy(n.clients.Current).Owner(slot)
	switch err := n.cluster.Fenced(); {
	case err != nil:
		ctx.Reply.Error(err.Error())
	case ctx.InTransaction:
		ctx.Reply.Error(errSetSlotInTransaction.Error())
	case owner.Primary == n.ID():
		n.assign(slot, target, false, n.promiseReply())
	case n.view.HasFailed(owner.Primary):
		ctx.Reply.Error(errDeadOwner(owner.Primary, slot).Error())
	default:
		n.cluster.Request(owner.Primary, membership.SlotRequest{Action: membership.Assignment, Slot: slot, Target: target}, n.promiseReply())
	}
}

// Stabilize implements command.Server. It does nothing on a node that is neither source nor target.
func (n *Node) Stabilize(ctx *command.Context, slot slots.Slot) {
	n.slots.dropIntent(slot)
	own, _ := n.State().ShardOf(n.ID())
	open, opened := n.proposer.seenBy(n.clients.Current).OpenSlotOf(slot)
	target, _ := n.State().Shard(open.Target)
	switch err := n.cluster.Fenced(); {
	case err != nil:
		ctx.Reply.Error(err.Error())
	case !opened || open.Source != own.ID && open.Target != own.ID:
		ctx.Reply.Simple("OK")
	case ctx.InTransaction:
		ctx.Reply.Error(errSetSlotInTransaction.Error())
	case target.Primary == n.ID():
		n.stabilize(slot, n.promiseReply())
	case n.view.HasFailed(target.Primary):
		ctx.Reply.Error(errDeadImporter(target.Primary, slot).Error())
	default:
		n.cluster.Request(target.Primary, membership.SlotRequest{Action: membership.Stabilization, Slot: slot, Target: target.ID}, n.promiseReply())
	}
}

// assign gives a slot to the target. It runs on the source. A slot that is not open toward that
// target is opened first, so that no key is created meanwhile; opened says that this was just done.
func (n *Node) assign(slot slots.Slot, target topology.ShardID, opened bool, done membership.Outcome) {
	own, _ := n.State().ShardOf(n.ID())
	owner, _ := n.State().Owner(slot)
	to, known := n.State().Shard(target)
	open, isOpen := n.State().OpenSlotOf(slot)
	switch {
	case owner.ID == target:
		done(n.State().Version, nil)
		return
	case owner.ID != own.ID || own.Primary != n.ID():
		done(0, &topology.Refusal{Reason: topology.SlotNotOwned, Slot: slot})
		return
	case !known:
		done(0, &topology.Refusal{Reason: topology.UnknownShard, Shard: target})
		return
	case n.store.Status.LacksKeys():
		done(0, command.ErrLoading)
		return
	case n.space.Count(slot) > 0 || n.migration.Unresolved(slot):
		done(0, errHoldsKeys(slot))
		return
	case n.Health(to.Primary) == topology.Failed:
		done(0, errDeadTarget(to.Primary, slot))
		return
	case isOpen && open.Target == target && !n.mayAssign(slot):
		n.finisher.deferred = append(n.finisher.deferred, deferredAssign{slot, target, done})
		return
	case isOpen && open.Target == target:
		n.finisher.proposeTransfer(open, done)
		return
	case isOpen && !opened: // open toward another target: abort that first
		former, _ := n.State().Shard(open.Target)
		n.cluster.Request(former.Primary, membership.SlotRequest{Action: membership.Stabilization, Slot: slot, Target: open.Target}, func(_ uint64, err error) {
			if err != nil {
				done(0, err)
				return
			}
			n.assign(slot, target, false, done)
		})
		return
	case opened:
		done(0, &topology.Refusal{Reason: topology.SlotNotMigrating, Slot: slot})
		return
	}
	change := topology.MarkMigrating{Source: own.ID, Epoch: own.Epoch, Target: target, Slots: onlySlot(slot)}
	decided := func(_ uint64, err error) {
		if err != nil {
			done(0, err)
			return
		}
		// Wait until the target knows the current owner. Otherwise it could redirect to an earlier
		// owner, which would redirect back once the target owns the slot.
		n.cluster.AfterPropagation(func() { n.assign(slot, target, true, done) })
	}
	n.upgrade.Require(func(err error) {
		if err != nil {
			done(0, err)
			return
		}
		n.cluster.ProposeWithOutcome(change, decided)
	})
}

// stabilize aborts a migration, so that the source keeps the slot. It runs on the target.
func (n *Node) stabilize(slot slots.Slot, done membership.Outcome) {
	own, _ := n.State().ShardOf(n.ID())
	self, _ := n.State().Node(n.ID())
	open, opened := n.State().OpenSlotOf(slot)
	switch {
	case !opened || open.Target != own.ID:
		done(n.State().Version, nil)
		return
	case own.Primary != n.ID():
		done(0, &topology.Refusal{Reason: topology.NotMember, Node: n.ID(), Shard: own.ID})
		return
	case n.store.Status.LacksKeys():
		done(0, command.ErrLoading)
		return
	case self.Boot != n.Boot(): // it accepts no keys until then anyway
		done(0, &topology.Refusal{Reason: topology.StaleBoot, Node: n.ID(), Expected: n.Boot(), Actual: self.Boot})
		return
	}
	n.abortImport(open, done)
}

func onlySlot(slot slots.Slot) (set slots.Set) {
	set.Add(slot)
	return set
}

// handleSlotRequest handles a SETSLOT that another node forwarded.
func (n *Node) handleSlotRequest(r membership.SlotRequest, done membership.Outcome) {
	switch {
	case r.Action == membership.Assignment:
		n.assign(r.Slot, r.Target, false, done)
	case r.Target.IsZero():
		done(0, ownership.ErrUpgrading) // an earlier release asks this before it opens a slot
	case n.scripts.Suspended(): // the script may have been admitted after ASKING
		n.scripts.Running.DeferredAborts = append(n.scripts.Running.DeferredAborts, func() { n.stabilize(r.Slot, done) })
	default:
		n.stabilize(r.Slot, done)
	}
}

// objection returns why this node objects to a change that another node wants to propose, or nil.
func (n *Node) objection(change topology.Command) error {
	if err := n.upgrade.Objection(change); err != nil {
		return err
	}
	own, _ := n.State().ShardOf(n.ID())
	return n.holdsNone(wantedSlots(change, own.ID))
}
