package scripting

import (
	"bytes"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// A script, or a transaction with scripts, is admitted once, because it cannot be rolled back.
// Until it ends, its wall time stands still and its keys stay on this node, whatever it does to
// them and whatever happens to the configuration.

// unit is what takes effect at one instant: a script, or a transaction that contains scripts.
type unit struct {
	// changes is the node's count of mutations when the unit began.
	changes uint64
	// writes is set once a write of the unit has been admitted.
	writes bool
	// outOfMemory is set if the node had no room when the unit began.
	outOfMemory bool
	// leaseTimedOut is set if the unit began without a lease, so that it may use no data.
	leaseTimedOut bool
	// wall is the wall time that it sees. It is valid while there is an Admission.
	wall int64
}

// Begin is called before a transaction that contains a script. writes says that the transaction was
// admitted with a write command.
func (sr *Runner) Begin(writes, outOfMemory bool) {
	sr.store.EndRecord()
	sr.unit = unit{changes: sr.counters.Changes, writes: writes, outOfMemory: outOfMemory, leaseTimedOut: sr.store.Status.LeaseTimedOut}
}

// ChangedData reports whether the suspended script, or its transaction, has changed any data.
func (sr *Runner) ChangedData() bool { return sr.counters.Changes != sr.unit.changes }

// Admission is the node's place in the cluster when a unit began. It is recorded only once the unit
// is suspended, because slot sets are large, and nothing changes within the first step.
type Admission struct {
	// Shard is the node's shard, and Primary is set if it was the primary.
	Shard   topology.ShardID
	Primary bool
	// Serving is set if the cluster was up.
	Serving bool
	// Stable are the slots in which the unit may use and create any key, even after they begin to
	// migrate.
	Stable slots.Set
	// Open are the slots that migrated key by key, and Importing those of them that came to this
	// node.
	Open, Importing slots.Set
	// Used are the slots in which the unit has been given keys, besides Stable.
	Used slots.Set
	// DeferredAborts are the aborts of imports that other nodes have requested since.
	DeferredAborts []func()
}

// admittedKeys are the keys that are known to be on this node for the rest of a script, even if it
// deletes them in a slot that migrates.
type admittedKeys struct {
	// declared are the script's KEYS, which are in slot. They were routed with its command.
	declared [][]byte
	slot     slots.Slot
	// all has the declared keys and those passed to Admit. It is built on first use, which a script
	// in a stable slot never makes.
	all map[slotKey]bool
}

type slotKey struct {
	slot slots.Slot
	key  string
}

// maxCompared is the number of declared keys with which original compares a key.
const maxCompared = 4

// original returns the declared key that equals key, or else key. The keyspace has hashed and
// prefetched the declared keys, and recognizes them by their addresses.
func (k *admittedKeys) original(key []byte) []byte {
	for _, declared := range k.declared[:min(len(k.declared), maxCompared)] {
		if bytes.Equal(declared, key) {
			return declared
		}
	}
	return key
}

func (k *admittedKeys) set() map[slotKey]bool {
	if k.all == nil {
		k.all = make(map[slotKey]bool, len(k.declared))
		for _, key := range k.declared {
			k.all[slotKey{k.slot, string(key)}] = true
		}
	}
	return k.all
}

// Admitted reports whether the script has declared all keys of a command, or has used them before.
func (r *Run) Admitted(p *clients.Request) bool {
	admitted := r.keys.set()
	for key := range r.Client.KeysOf(p) {
		if !admitted[slotKey{p.Slot, string(key)}] {
			return false
		}
	}
	return true
}

// Admit records that the keys of a command are on this node.
func (r *Run) Admit(p *clients.Request) {
	admitted := r.keys.set()
	for key := range r.Client.KeysOf(p) {
		admitted[slotKey{p.Slot, string(key)}] = true
	}
}

// Slots returns the slots of the keys for which Admitted is true.
func (r *Run) Slots() (used slots.Set) {
	for key := range r.keys.set() { //unordered: the result is a set
		used.Add(key.slot)
	}
	return used
}
