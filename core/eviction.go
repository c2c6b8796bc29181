package core

import (
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
)

// This file enforces maxmemory. The keyspace chooses which key to evict; this file decides when.
// Eviction runs before each command, and removes expired keys first. The work per command is
// limited. The rest is done at the end of later steps, and until then the node exceeds its limit.

// evicting is the node's side of the bound on memory.
type evicting struct {
	// evictionPending says that the bound is passed and nobody's command is there to make room.
	evictionPending bool
	// memoryBound is how much the node may use in bytes, 0 if there is no bound: maxmemory, or Options.MemoryLimit if that is less.
	memoryBound int64
	// peakMemory is the most memory that was in use when somebody asked or the bound was looked at.
	peakMemory int64
}

const (
	// evictionsPerTenacity is how many keys one command may evict per point of
	// maxmemory-eviction-tenacity. The default of 160 keys takes a few hundred microseconds.
	evictionsPerTenacity = 16
	unboundedTenacity    = 100
)

// used returns the bytes that count toward maxmemory: data and client memory. It is computed from
// the node's state and not measured, because decisions must be deterministic.
func (n *Node) usedMemory() int64 {
	used := n.space.Memory().Used() + int64(n.clientMemory())
	n.peakMemory = max(n.peakMemory, used)
	return used
}

// HeldMemory returns the bytes that count toward maxmemory, plus the free space between keys.
func (n *Node) HeldMemory() int64 { return n.space.Memory().Total() + int64(n.clientMemory()) }

// PurgeMemory implements command.Purger.
func (n *Node) PurgeMemory() {
	if n.options.PurgeMemory != nil {
		n.options.PurgeMemory()
	}
}

// updateMemoryLimit applies a change of maxmemory.
func (n *Node) boundMemory() {
	n.memoryBound = n.settings.MaxMemory
	if limit := n.options.MemoryLimit; limit > 0 && (n.memoryBound == 0 || limit < n.memoryBound) {
		n.memoryBound = limit
	}
	n.evictionPending = n.memoryBound > 0
	n.refreshDuties()
}

// emptyNode is less than an empty node uses. A lower limit refuses every write, as maxmemory 1 does
// in Redis.
const emptyNode = 64

// exceeded reports whether the node uses more memory than its limit.
func (n *Node) overMemory() bool {
	return n.memoryBound > 0 && (n.memoryBound < emptyNode || n.usedMemory() > n.memoryBound)
}

// makeRoom evicts keys until the node is within its limit or has done one command's share. It
// returns false if there is no key to evict. It does nothing while gates.noActiveExpiry is set.
func (n *Node) makeRoom() bool {
	if !n.overMemory() || n.still {
		return true
	}
	defer n.resumeCommand(n.interruptCommand())
	return n.evictDown()
}

// makeRoomForImport is makeRoom for keys that arrive from another node. They also arrive while the
// node may not evict, so then only a policy that can evict later lets them pass the limit.
func (n *Node) makeRoomForImport() bool {
	if n.still && n.overMemory() && !n.space.Working() {
		_, _, found := n.space.Victim()
		return found
	}
	return n.makeRoom()
}

// victimDraws is how often victim draws before it settles for a key of a migration.
const victimDraws = 64

// victim returns the next key to evict. It avoids the keys that a migration has brought so far,
// because evicting one fails the migration.
func (n *Node) victim() (slot slots.Slot, key []byte, found bool) {
	for range victimDraws {
		if slot, key, found = n.space.Victim(); !found || !n.migration.Needs(slot, key) {
			break
		}
	}
	return slot, key, found
}

// evictDown is makeRoom's loop.
func (n *Node) evictDown() bool {
	tenacity := n.settings.EvictionTenacity
	for done := int64(0); done <= tenacity*evictionsPerTenacity || tenacity == unboundedTenacity; done++ {
		if !n.overMemory() {
			return true
		}
		if n.space.Working() { // free the memory of deleted keys before evicting live ones
			n.space.Work()
			continue
		}
		if n.hasDead() { // then expired keys
			n.expire(1)
			continue
		}
		slot, key, ok := n.victim()
		if !ok {
			return false
		}
		n.evict(keyspace.Mutation{Kind: keyspace.Delete, Slot: slot, Key: key})
	}
	n.evictionPending = true
	return true
}

// evict applies a deletion. It copies the key first, because the deletion frees the key's memory.
func (n *Node) evict(effect keyspace.Mutation) {
	effect.Key = n.at.CopyToArena(effect.Key)
	if n.space.Hides(effect.Slot) {
		n.migration.Evicting(effect.Slot)
	}
	n.applyAs(command.EventEvicted, &effect)
	n.counters.EvictedKeys++
}

// admitMemory makes room, and if there is none refuses a command that needs memory. Queuing any
// command needs memory.
func (n *Node) admitMemory(c *client, row *command.Spec) error {
	if n.makeRoom() {
		return nil
	}
	if c.session.Transaction.Open && !endsTransaction(row) || n.mayGrow(c, row) {
		return command.OutOfMemory()
	}
	return nil
}

// endsTransaction reports whether a command ends MULTI instead of being queued.
func endsTransaction(row *command.Spec) bool {
	return row == execRow || row == discardRow || row == resetRow || row == quitRow
}

var (
	discardRow = command.Lookup([]byte("discard"))
	quitRow    = command.Lookup([]byte("quit"))
)

// mayGrow reports whether a command, or a command that EXEC would run, may need more memory.
func (n *Node) mayGrow(c *client, row *command.Spec) bool {
	if row != execRow {
		return row.Flags.Has(command.DenyOOM)
	}
	for i := range c.queue {
		if c.queue[i].row.Flags.Has(command.DenyOOM) {
			return true
		}
	}
	return false
}

// doBackgroundWork does one piece each of lazy freeing, eviction and long-running commands.
func (n *Node) tidy() {
	if n.space.Working() {
		n.space.Work()
	}
	if n.evictionPending && !n.still {
		n.evictionPending = false
		n.makeRoom()
	}
	n.continueCommands()
}

// hasBackgroundWork reports whether doBackgroundWork has something to do.
func (n *Node) untidy() bool {
	return n.space.Working() || n.evictionPending && !n.still || len(n.continued) > 0 && !n.standsStill()
}
