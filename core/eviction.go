package core

import (
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
)

// This file enforces maxmemory. The keyspace chooses which key to evict; this file decides when.
// Eviction runs before each command, and removes expired keys first. The work per command is
// limited. The rest is done at the end of later steps, and until then the node exceeds its limit.

// memoryLimit owns the memory limit and the accounting against it.
type memoryLimit struct {
	// limit is the smaller of maxmemory and Options.MemoryLimit, or 0 if neither is set.
	limit int64
	// peak is the highest usage that has been computed.
	peak int64
	// evictionPending is set when eviction must continue without a command that triggers it.
	evictionPending bool

	options  *Options
	settings *settings.Settings
	space    *keyspace.Space
	clients  *clientTable
}

const (
	// evictionsPerTenacity is how many keys one command may evict per point of
	// maxmemory-eviction-tenacity. The default of 160 keys takes a few hundred microseconds.
	evictionsPerTenacity = 16
	unboundedTenacity    = 100
)

// used returns the bytes that count toward maxmemory: data and client memory. It is computed from
// the node's state and not measured, because decisions must be deterministic.
func (m *memoryLimit) used() int64 {
	used := m.space.Memory().Used() + int64(m.clients.memory())
	m.peak = max(m.peak, used)
	return used
}

// HeldMemory returns the bytes that count toward maxmemory, plus the free space between keys.
func (n *Node) HeldMemory() int64 { return n.space.Memory().Total() + int64(n.clients.memory()) }

// PurgeMemory implements command.Purger.
func (n *Node) PurgeMemory() {
	if n.options.PurgeMemory != nil {
		n.options.PurgeMemory()
	}
}

// updateMemoryLimit applies a change of maxmemory.
func (n *Node) updateMemoryLimit() {
	n.memory.limit = n.settings.MaxMemory
	if limit := n.options.MemoryLimit; limit > 0 && (n.memory.limit == 0 || limit < n.memory.limit) {
		n.memory.limit = limit
	}
	n.memory.evictionPending = n.memory.limit > 0
	n.updateGates()
}

// emptyNode is less than an empty node uses. A lower limit refuses every write, as maxmemory 1 does
// in Redis.
const emptyNode = 64

// exceeded reports whether the node uses more memory than its limit.
func (m *memoryLimit) exceeded() bool {
	return m.limit > 0 && (m.limit < emptyNode || m.used() > m.limit)
}

// makeRoom evicts keys until the node is within its limit or has done one command's share. It
// returns false if there is no key to evict. It does nothing while gates.noActiveExpiry is set.
func (n *Node) makeRoom() bool {
	if !n.memory.exceeded() || n.gates.noActiveExpiry {
		return true
	}
	defer n.resumeCommand(n.interruptCommand())
	return n.evictDown()
}

// makeRoomForImport is makeRoom for keys that arrive from another node. They also arrive while the
// node may not evict, so then only a policy that can evict later lets them pass the limit.
func (n *Node) makeRoomForImport() bool {
	if n.gates.noActiveExpiry && n.memory.exceeded() && !n.space.Working() {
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
		if !n.memory.exceeded() {
			return true
		}
		if n.space.Working() { // free the memory of deleted keys before evicting live ones
			n.space.Work()
			continue
		}
		if n.expiry.mayExpireNow() { // then expired keys
			n.expire(1)
			continue
		}
		slot, key, ok := n.victim()
		if !ok {
			return false
		}
		n.evict(keyspace.Mutation{Kind: keyspace.Delete, Slot: slot, Key: key})
	}
	n.memory.evictionPending = true
	return true
}

// evict applies a deletion. It copies the key first, because the deletion frees the key's memory.
func (n *Node) evict(mutation keyspace.Mutation) {
	mutation.Key = n.at.CopyToArena(mutation.Key)
	if n.space.Hides(mutation.Slot) {
		n.migration.Evicting(mutation.Slot)
	}
	n.applyAs(command.EventEvicted, &mutation)
	n.counters.EvictedKeys++
}

// admitMemory makes room, and if there is none refuses a command that needs memory. Queuing any
// command needs memory.
func (n *Node) admitMemory(c *client, spec *command.Spec) error {
	if n.makeRoom() {
		return nil
	}
	if c.session.Transaction.Open && !endsTransaction(spec) || c.mayGrow(spec) {
		return command.OutOfMemory()
	}
	return nil
}

// endsTransaction reports whether a command ends MULTI instead of being queued.
func endsTransaction(spec *command.Spec) bool {
	return spec == execSpec || spec == discardSpec || spec == resetSpec || spec == quitSpec
}

var (
	discardSpec = command.Lookup([]byte("discard"))
	quitSpec    = command.Lookup([]byte("quit"))
)

// mayGrow reports whether a command, or a command that EXEC would run, may need more memory.
func (c *client) mayGrow(spec *command.Spec) bool {
	if spec != execSpec {
		return spec.Flags.Has(command.DenyOOM)
	}
	for i := range c.queue {
		if c.queue[i].spec.Flags.Has(command.DenyOOM) {
			return true
		}
	}
	return false
}
