package cluster

import (
	"math"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// event is a moment at which a primary reads or changes keys on its own authority, or at which a
// loss is allowed. Mutations that only copy or purge data, for replication, migration or recovery,
// are in the ledgers but are not events.
type event struct {
	kind eventKind
	by   *driver
	// state is the node's configuration.
	state *topology.State
	// at is the event's instant. All events of one execution of a command have the same.
	at time.Duration
	// from and to delimit the event's mutations in the node's ledger.
	from, to int
	// wall is the node's wall clock, and highestWall the highest that any node has had so far.
	wall, highestWall int64
	// shard is the node's shard, and open is set if another node may have served a mutated slot.
	// Both are set only if there are mutations.
	shard topology.ShardID
	open  bool
	// spared has the keys that a flush deleted although another node may serve them.
	spared []string
	// frozen has the keys that the node deleted on its own while their slot was frozen.
	frozen []string
	loss   *allowedLoss
}

type eventKind uint8

const (
	eventCommand   eventKind = iota // a command is executed
	eventContinued                  // it makes more mutations, after others came in between
	eventExpiry
	eventEviction
	eventLoss
)

// addEvent records an event that begins at the end of the node's ledger.
func (d *driver) addEvent(kind eventKind, at time.Duration) *event {
	h, offset := d.cluster.history, len(d.ledger.bytes)
	wall := d.wall()
	h.events = append(h.events, event{kind: kind, by: d, state: d.node.State(), at: at, from: offset, to: offset, wall: wall, highestWall: h.highestWall})
	return &h.events[len(h.events)-1]
}

// wall returns the wall time by which the node must decide expiry. That is its host's, unless the
// node holds its clock: during a script, and to keep expired keys from coming back.
func (d *driver) wall() int64 {
	h := d.cluster.history
	h.highestWall = max(h.highestWall, d.host.Wall())
	if d.node.ScriptSuspended() {
		return d.node.Wall()
	}
	return min(max(d.node.Wall(), d.host.Wall()), h.highestWall)
}

// extend adds a mutation that the node is about to apply, and that ends at the offset end.
func (e *event) extend(mutation *keyspace.Mutation, end int) {
	state := e.by.node.State()
	if e.to == e.from {
		self, _ := state.Node(e.by.node.ID())
		e.shard = self.Shard
	}
	e.to = end
	_, isOpen := state.OpenSlotOf(mutation.Slot)
	e.open = e.open || isOpen || e.by.node.Space().Hides(mutation.Slot) || mutation.Kind == keyspace.FlushAll && len(state.OpenSlots()) > 0
	if e.kind == eventExpiry || e.kind == eventEviction {
		if machine := core.Inspect(e.by.node).Migration(); machine != nil && machine.Frozen.Contains(mutation.Slot) {
			e.frozen = append(e.frozen, string(mutation.Key))
		}
	}
	if mutation.Kind != keyspace.FlushAll && mutation.Kind != keyspace.FlushSlot {
		return
	}
	space := e.by.node.Space()
	occupied := space.Occupied()
	for slot, ok := occupied.Next(0); ok; slot, ok = occupied.Next(slot + 1) {
		for key := range space.Keys(slot, math.MaxInt) {
			if !e.by.servesKey(slot, key) {
				e.spared = append(e.spared, string(key))
			}
		}
	}
}

// servesKey reports whether the node's version of a key is the one that clients get: its shard owns
// the slot and is not sending the key away, or imports the slot and the source no longer has the
// key.
func (d *driver) servesKey(slot slots.Slot, key []byte) bool {
	state := d.node.State()
	if open, isOpen := state.OpenSlotOf(slot); isOpen {
		if target, _ := state.Shard(open.Target); target.Primary == d.node.ID() {
			source := d.cluster.primaryOf(open.Source)
			if source == nil || !source.hasShardsKeys() {
				return false
			}
			_, there := source.node.Space().Peek(slot, key)
			return !there && !source.node.Sends(slot, key) && !d.node.Sends(slot, key)
		}
	}
	owner, assigned := state.Owner(slot)
	return assigned && owner.Primary == d.node.ID() && !d.node.Sends(slot, key)
}

// hasShardsKeys reports whether a primary's keys are those of its shard. After a restart, a replica
// may have others and take over.
func (d *driver) hasShardsKeys() bool {
	own, _ := d.newestState().ShardOf(d.node.ID())
	repl := d.node.Replication()
	return !d.data.loading && (own.Revision == 0 || repl != nil && repl.Serves())
}

// recordMutation adds a mutation to the node's ledger, and to an event unless it only copies or
// purges data. The argument executed is the instant of the command that made it, or 0.
func (d *driver) recordMutation(mutation *keyspace.Mutation, executed time.Duration) {
	h := d.cluster.history
	var e *event
	switch {
	case d.node.MovesKeys() || d.isReplica():
	case executed == 0:
		e = d.recordNodeDeletion(mutation)
	case h.events[len(h.events)-1].at == executed && h.events[len(h.events)-1].to == len(d.ledger.bytes):
		e = &h.events[len(h.events)-1]
	default:
		e = d.addEvent(eventContinued, executed)
	}
	d.ledger.add(mutation)
	if e != nil {
		e.extend(mutation, len(d.ledger.bytes))
	}
}

// isReplica reports whether the node's mutations come from a primary. That includes the entries
// that it applies just before it is promoted.
func (d *driver) isReplica() bool {
	repl := d.node.Replication()
	return repl != nil && repl.PrimaryTerm() == 0
}
