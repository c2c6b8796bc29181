package cluster

import (
	"slices"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// Invariant: in an open slot, the source executes a command only if it has all of its keys, and the
// target only if it has them all or there is just one. The target asks about keys only the boot of
// the source that its configuration names. The source gives the slot away only once no crash can
// bring a key back.

// checkRouting checks a command that the node is about to execute for the first time.
func (m *monitor) checkRouting(r *request) {
	node := m.d.node
	open, isOpen := node.State().OpenSlotOf(r.slot)
	own, _ := node.State().ShardOf(node.ID())
	exempt := r.name() == "migrate" || r.name() == "exec"
	if !isOpen || len(r.keys) == 0 || own.Primary != node.ID() || exempt {
		return
	}
	if own.ID == open.Target && !slices.ContainsFunc(r.keys, func(key string) bool { return key != r.keys[0] }) {
		return
	}
	for _, key := range r.keys {
		// The node makes room after it has routed the command, and may evict one of its keys.
		evicted := m.settings.MaxMemory > 0 && m.writes.of(r.slot, key).count > m.writes.beforeStep
		if _, found := node.Space().Peek(r.slot, []byte(key)); !found && !evicted {
			m.fail("absent key", "executes %s on %q in the open slot %d, but lacks %q", r.name(), r.keys, r.slot, key)
		}
	}
}

// checkAsk checks an ASK for keys of an open slot. It ignores the keys that have changed since the
// command arrived, because the reply may have been decided before that.
func (m *monitor) checkAsk(r *request) {
	node := m.d.node
	own, _ := node.State().ShardOf(node.ID())
	open, ok := node.State().OpenSlotOf(r.slot)
	isSource := ok && open.Source == own.ID && own.Primary == node.ID()
	if !isSource || r.after < m.writes.beforeStep || r.executions > 0 || r.name() == "exec" {
		return
	}
	for _, key := range r.keys {
		w := m.writes.of(r.slot, key)
		switch value, found := node.Space().Peek(r.slot, []byte(key)); {
		case w.count > r.after || w.expired:
		case found && !value.Expired(node.Wall()) && !w.moved:
			m.fail("absent key", "answered %s with ASK, but has the key %q", r.name(), key)
		case !found && w.count > 0 && !m.durableRemoval(w):
			m.fail("durable keys", "answered %s with ASK for the key %q, but %s", r.name(), key, m.whyNotDurable(w))
		}
	}
}

// checkLookup checks a question to the source of an open slot, unless the configuration has changed
// in this step.
func (m *monitor) checkLookup(to wire.NodeID, lookup *tap.Message) {
	state := m.d.node.State()
	open, _ := state.OpenSlotOf(lookup.Slot)
	shard, _ := state.Shard(open.Source)
	source, _ := state.Node(shard.Primary)
	// The monitor knows the receiver only by its address, which proves nothing if hosts move.
	misaddressed := to != source.ID && !to.IsZero() && !m.d.cluster.facts.HostsMove
	if state == m.d.facts.Configured && (misaddressed || lookup.ToBoot != source.Boot) {
		m.fail("key lookup", "asks boot %d of %s about a key of slot %d, but the source is boot %d of %s",
			lookup.ToBoot, m.nameOf(to), lookup.Slot, source.Boot, m.nameOf(source.ID))
	}
}

// checkSlotsTransferred checks the source of each open slot that a change gives to its target.
func (c *Cluster) checkSlotsTransferred(change topology.Command, before *topology.State) {
	transfer, ok := change.(topology.TransferSlots)
	if !ok {
		return
	}
	shard, _ := before.Shard(transfer.Source)
	d := c.driverOf(shard.Primary)
	if _, result := before.Apply(change); d == nil || !result.Changed || !d.monitor.trusted() {
		return
	}
	for _, open := range d.node.State().OpenSlots() {
		gone := d.monitor.migrations.removed[open.Slot]
		same, _ := before.OpenSlotOf(open.Slot)
		if same == open && transfer.Slots.Contains(open.Slot) && gone.count > 0 && !d.monitor.durableRemoval(gone) {
			d.monitor.fail("durable keys", "has given the open slot %d away, but %s",
				open.Slot, d.monitor.whyNotDurable(gone))
		}
	}
}
