package cluster

import (
	"math"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// Invariant: when a primary reports a key as expired and keeps it, the expiry floor covers the key,
// and the reply waits for the floor as it would for a write. The floor stays until no key under it
// is left, and no such key goes to another shard. No key expires while it is handed over.
//
// internal/check/history/expiry.go checks the same from the clients' side. It fires only if a
// node's clock is behind and a client reads the key at the right time. These checks need neither.

// floorAccount is the monitor's account of the expiry floor.
type floorAccount struct {
	// floor and earlier are the node's floor after this step and after the previous one.
	floor, earlier int64
	// raised locates the last write that raised the floor, and below is the floor before it.
	raised writeTime
	below  int64
	// idle has, for each open slot, the floor when the node last had no keys of it in transit.
	idle map[slots.Slot]int64
	// hiding are the commands of this step that have come upon an expired key.
	hiding []hidingCommand
}

type hidingCommand struct {
	client  core.ClientID
	ordinal uint64
}

// plainReads are commands whose reply always shows whether their key has expired.
var plainReads = []string{"get", "exists", "strlen", "ttl", "pttl", "type", "hgetall", "smembers", "lrange"}

// recordHiding is called when a primary is about to execute a command.
func (m *monitor) recordHiding(r *request, client core.ClientID, ordinal uint64) {
	if slices.Contains(plainReads, r.name()) && m.d.node.Space().MayHaveExpired(m.d.node.Wall()) {
		m.floor.hiding = append(m.floor.hiding, hidingCommand{client, ordinal})
	}
}

// checkFloor is called after each step, before its replies are checked.
func (m *monitor) checkFloor() {
	a, node := &m.floor, m.d.node
	before, hiding := a.floor, a.hiding
	a.earlier = before
	a.floor = node.Space().Floor()
	a.hiding = hiding[:0]
	if node.Loading() {
		a.floor = 0
	}
	unchanged := a.floor == before && len(hiding) == 0
	if unchanged || m.now.term != m.before.term || m.d.facts.IsReplica() || !node.State().Labeled() {
		return
	}
	if a.floor > before {
		a.raised = m.firstWriteOfStep()
		a.below = before
	}
	if a.floor < before && node.Space().MayHaveExpired(before) {
		m.fail("expiry floor", "lowered its expiry floor from %d to %d, but still has a key under it", before, a.floor)
	}
	for _, command := range hiding {
		r := m.clients.request(command.client, command.ordinal)
		if r == nil {
			continue
		}
		for _, key := range r.keys {
			value, _ := node.Space().Peek(r.slot, []byte(key))
			if value.Expired(node.Wall()) && m.writes.of(r.slot, key).count <= r.shows.count {
				r.revivable = r.revivable || !value.Expired(a.floor)
				if !value.Expired(a.below) {
					r.hidden = a.raised
				}
			}
		}
	}
}

// firstWriteOfStep returns a lower bound for where this step has logged a change that core.Observer
// does not report, such as one of the expiry floor or of the function libraries.
func (m *monitor) firstWriteOfStep() writeTime {
	at := writeTime{count: m.writes.last.count}
	if m.logOpen() {
		at.record = m.disk.log.Written.Record + 1
		at.gaps = m.disk.log.Gaps
	}
	if m.before.epoch > 0 && m.before.epoch == m.now.epoch {
		// The epoch is the node's own, and not that of the log's end: after CLUSTER BUMPEPOCH, the
		// log ends in the earlier epoch until the next write.
		at.entry = replication.Position{Epoch: m.now.epoch, Number: m.before.end.Number + 1}
		at.term = m.now.term
	}
	return at
}

// checkHidden checks the reply to a command that has only hidden an expired key.
func (m *monitor) checkHidden(r *request) {
	if r.revivable {
		m.fail("expiry floor", "answered %s %q as expired, but neither deleted the key nor raised the expiry floor",
			r.name(), r.keys)
	}
	if r.hidden.count > 0 {
		m.checkShown(&request{spec: r.spec, keys: r.keys, shows: r.hidden})
	}
}

// checkSwept checks the keys that a node hands over to another shard in this step.
func (m *monitor) checkSwept() {
	a, node := &m.floor, m.d.node
	if a.floor == 0 {
		clear(a.idle)
		return
	}
	if a.idle == nil {
		a.idle = map[slots.Slot]int64{}
	}
	machine := core.Inspect(node).Migration()
	for _, open := range node.State().OpenSlots() {
		if !machine.HeldKeys.Contains(open.Slot) && !node.ReturnsKeys(open.Slot) {
			a.idle[open.Slot] = a.floor
		}
	}
	for i := range m.sent {
		if keys := &m.sent[i]; keys.Kind == tap.Keys && keys.Code != tap.Purging && keys.Offset > 0 {
			m.checkSlotSwept(keys.Slot, min(a.idle[keys.Slot], a.floor))
		}
	}
	if m.hit(marks.MigrationFrozen) && len(node.State().Migrations()) == 1 {
		frozen := machine.Frozen.Intersect(node.Space().Occupied())
		for slot, ok := frozen.Next(0); ok; slot, ok = frozen.Next(slot + 1) {
			m.checkSlotSwept(slot, min(a.earlier, a.floor))
		}
	}
}

func (m *monitor) checkSlotSwept(slot slots.Slot, floor int64) {
	space := m.d.node.Space()
	for key := range space.Keys(slot, math.MaxInt) {
		if value, _ := space.Peek(slot, key); value.AnyExpired(floor) && !m.writes.of(slot, string(key)).arrived {
			m.fail("expiry floor", "hands over slot %d, whose key %q it has reported as expired but not deleted",
				slot, key)
		}
	}
}

// checkPinned checks that a source lets no key expire that its target may already own. Eviction may
// still take such a key.
func (m *monitor) checkPinned(mutation *keyspace.Mutation, at writeTime) {
	if at.expired && !at.moved && m.settings.MaxMemory == 0 && m.mayHaveLeft(mutation.Slot, true) {
		m.fail("expiry floor", "lets the key %q expire, although its migration can commit at any moment", mutation.Key)
	}
}
