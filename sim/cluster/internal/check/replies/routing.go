package replies

import (
	"slices"

	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: in an open slot, the source executes a command only if it has all of its keys, and the
// target only if it has them all or there is just one.

// checkRouting checks a command that the node is about to execute for the first time.
func (b *boot) checkRouting(r *request) {
	open, isOpen := b.State().OpenSlotOf(r.slot)
	own := b.Shard()
	exempt := r.name() == "migrate" || r.name() == "exec"
	if !isOpen || len(r.keys) == 0 || own.Primary != b.ID() || exempt {
		return
	}
	if own.ID == open.Target && !slices.ContainsFunc(r.keys, func(key string) bool { return key != r.keys[0] }) {
		return
	}
	for _, key := range r.keys {
		// The node makes room after it has routed the command, and may evict one of its keys.
		evicted := b.Settings.MaxMemory > 0 && b.Writes.Of(r.slot, key).Count > b.Writes.BeforeStep
		_, found := b.Space().Peek(r.slot, []byte(key))
		if !b.ExcusesUnder(spec.Routing, spec.OutOfMemory.If(evicted)) && !found {
			b.Failf("absent key", "executes %s on %q in the open slot %d, but lacks %q", r.name(), r.keys, r.slot, key)
		}
	}
}

// checkAsk checks an ASK for keys of an open slot. It ignores the keys that have changed since the
// command arrived, because the reply may have been decided before that.
func (b *boot) checkAsk(r *request) {
	own := b.Shard()
	open, ok := b.State().OpenSlotOf(r.slot)
	isSource := ok && open.Source == own.ID && own.Primary == b.ID()
	if !isSource || r.after < b.Writes.BeforeStep || r.executions > 0 || r.name() == "exec" {
		return
	}
	for _, key := range r.keys {
		w := b.Writes.Of(r.slot, key)
		switch value, found := b.Space().Peek(r.slot, []byte(key)); {
		case w.Count > r.after || w.Expired:
		case found && !value.Expired(b.Wall()) && !w.Moved:
			b.Failf("absent key", "answered %s with ASK, but has the key %q", r.name(), key)
		case !found && w.Count > 0 && !b.DurableRemoval(w):
			b.Failf("durable keys", "answered %s with ASK for the key %q, but %s", r.name(), key, b.WhyNotDurable(w))
		}
	}
}
