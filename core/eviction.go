package core

import (
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// This file decides when the node may evict keys (package eviction), and refuses commands when it
// cannot.

// evictionHost adapts Node to eviction.Host.
type evictionHost struct{ node *Node }

// ExpireOne implements eviction.Host.
func (h evictionHost) ExpireOne() bool {
	due := h.node.expiry.mayExpireNow()
	if due {
		h.node.expire(h.node.at.Wall, 1, false)
	}
	return due
}

// Evict implements eviction.Host.
func (h evictionHost) Evict(mutation *keyspace.Mutation) {
	h.node.applyAs(command.EventEvicted, mutation)
}

// SnapshotBehind implements eviction.Host.
func (h evictionHost) SnapshotBehind() bool { return h.node.exports.Behind }

// HeldMemory returns the bytes that count toward maxmemory, plus the free space between keys and
// the buffers of snapshots.
func (n *Node) HeldMemory() int64 {
	return n.space.Memory().Total() + int64(n.clients.Memory()) + n.exports.Memory()
}

// memoryMeasured handles the MemoryMeasured event.
func (n *Node) memoryMeasured(e *MemoryMeasured) {
	n.memory.SetCeiling(max(e.Limit, 0), e.System)
	n.info.SetSystemMemory(e.System)
	n.updateGates()
}

// PurgeMemory implements command.Server.
func (n commandHost) PurgeMemory() {
	if n.options.PurgeMemory != nil {
		n.options.PurgeMemory()
	}
}

// makeRoom evicts keys until the node is within its limit or has done one command's share. It
// returns false if there is no key to evict. It does nothing while gates.noActiveExpiry is set.
func (n *Node) makeRoom() bool {
	if !n.memory.Exceeded() || n.gates.noActiveExpiry {
		return true
	}
	defer n.clients.ResumeCommand(n.clients.InterruptCommand(n.context.InTransaction))
	found := n.memory.EvictDown()
	n.gates.mayBlock = n.gates.mayBlock || n.memory.Behind
	return found
}

// continueEviction does one piece of pending eviction.
func (n *Node) continueEviction() {
	n.memory.EvictionPending = false
	n.makeRoom()
	if n.memory.CaughtUp() {
		n.updateGates()
	}
}

// makeRoomForImport is makeRoom for keys that arrive from another node. makeRoom may leave its work
// for later, and an import cannot be refused then, so they pass the limit only if that work can
// help.
func (n *Node) makeRoomForImport() bool {
	if n.store.Status.ReserveReached {
		return false // the keys would use up the room for a rewrite
	}
	if limit := n.memory.Limit; limit > 0 && n.memory.Used() > limit && !n.State().EvictsForSlots() {
		return false
	}
	return n.makeRoom() && !n.memory.Full()
}

// admitMemory makes room, and if there is none refuses a command that needs memory. Other
// commands may be queued, as in Redis 8, because client-query-buffer-limit bounds the queue.
func (n *Node) admitMemory(c *clients.Client, spec *command.Spec) error {
	if len(c.Queue) > 0 && !spec.Immediate && !n.clients.QueueFits(c) {
		return command.OutOfMemory()
	}
	if n.makeRoom() {
		return nil
	}
	if c.MayGrow(spec) {
		return command.OutOfMemory()
	}
	return nil
}
