package core

import (
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
)

// Keys make room when the node uses more memory than it may (maxmemory). Which, is the keyspace's choice; when, is decided
// here: ahead of every command, so that the one that would use more finds the room. Keys whose time has passed go first. The work for one command is bounded.
// What it leaves over is done between the Steps, and the node is above its bound until then.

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
	// evictionsPerTenacity is how many keys make room for a command, for each point of maxmemory-eviction-tenacity: 160 by
	// default, some hundred microseconds. At 100 there is no bound but all keys.
	evictionsPerTenacity = 16
	unboundedTenacity    = 100
)

// usedMemory returns the bytes that count against maxmemory: the data, and what is kept for clients. It is a function of what
// the node was told, like everything else that decides, and not of what the process takes.
func (n *Node) usedMemory() int64 {
	used := n.space.Memory().Used() + int64(n.clientMemory())
	n.peakMemory = max(n.peakMemory, used)
	return used
}

// HeldMemory returns the bytes that the node holds: what usedMemory counts, and the free room between the keys.
func (n *Node) HeldMemory() int64 { return n.space.Memory().Total() + int64(n.clientMemory()) }

// PurgeMemory implements command.Purger.
func (n *Node) PurgeMemory() {
	if n.options.PurgeMemory != nil {
		n.options.PurgeMemory()
	}
}

// boundMemory takes on a change of maxmemory.
func (n *Node) boundMemory() {
	n.memoryBound = n.settings.MaxMemory
	if limit := n.options.MemoryLimit; limit > 0 && (n.memoryBound == 0 || limit < n.memoryBound) {
		n.memoryBound = limit
	}
	n.evictionPending = n.memoryBound > 0
	n.refreshDuties()
}

// emptyNode is less than what a node without keys and clients takes. Who sets a bound below it wants no key to be written, as maxmemory 1 has it in Redis.
const emptyNode = 64

// overMemory reports whether the node uses more than it may.
func (n *Node) overMemory() bool {
	return n.memoryBound > 0 && (n.memoryBound < emptyNode || n.usedMemory() > n.memoryBound)
}

// makeRoom evicts keys until the node uses no more than it may, or has done its share for one command. It reports false if
// there is no key to evict. While the data stay as they are, that is nothing.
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
		if n.space.Working() { // what is gone already comes before what is not
			n.space.Work()
			continue
		}
		if n.hasDead() { // nobody misses them
			n.expire(1)
			continue
		}
		slot, key, ok := n.victim()
		if !ok {
			return false
		}
		n.evict(keyspace.Effect{Kind: keyspace.Delete, Slot: slot, Key: key})
	}
	n.evictionPending = true
	return true
}

// evict applies a deletion. Its key is the space's own, and whoever is told of it gets a copy.
func (n *Node) evict(effect keyspace.Effect) {
	effect.Key = n.at.Lend(effect.Key)
	if n.space.Hides(effect.Slot) {
		n.migration.Evicting(effect.Slot)
	}
	n.applyAs(command.EventEvicted, &effect)
	n.counters.EvictedKeys++
}

// admitMemory makes room and refuses what would need memory if there is none. What is queued needs some, whatever it is.
func (n *Node) admitMemory(c *client, row *command.Row) error {
	if n.makeRoom() {
		return nil
	}
	if c.session.Transaction.Open && !endsTransaction(row) || n.mayGrow(c, row) {
		return command.OutOfMemory()
	}
	return nil
}

// endsTransaction reports whether a command is executed behind MULTI and needs no memory by itself.
func endsTransaction(row *command.Row) bool {
	return row == execRow || row == discardRow || row == resetRow || row == quitRow
}

var (
	discardRow = command.Lookup([]byte("discard"))
	quitRow    = command.Lookup([]byte("quit"))
)

// mayGrow reports whether a command, or one of those that EXEC would run, may need more memory.
func (n *Node) mayGrow(c *client, row *command.Row) bool {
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

// tidy does a piece of what large changes, evictions and commands have left to be done.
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

// untidy reports whether tidy has something to do.
func (n *Node) untidy() bool {
	return n.space.Working() || n.evictionPending && !n.still || len(n.continued) > 0 && !n.standsStill()
}
