package replies

import (
	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// reportRedirects passes the redirects in a reply on to package routing.
func (b *boot) reportRedirects(client core.ClientID, ordinal uint64, r *request, reply *resp.Value) {
	if reply.IsError() && spec.RedirectKind(string(reply.Str)) >= 0 {
		b.Redirects.Emit(monitor.Redirect{Client: client, Ordinal: ordinal, Command: r.name(), Text: string(reply.Str)})
	}
	if r.name() == "exec" {
		for i := range reply.Array {
			b.reportRedirects(client, ordinal, r, &reply.Array[i])
		}
	}
}

// checkAsk checks that the keys for which the source of an open slot replies ASK stay away after a
// crash. It ignores those that have changed since the command arrived, because the reply may have
// been decided before that.
func (b *boot) checkAsk(r *request) {
	own := b.Shard()
	open, ok := b.State().OpenSlotOf(r.slot)
	isSource := ok && open.Source == own.ID && own.Primary == b.ID()
	if !isSource || r.after < b.Writes.BeforeStep || r.executions > 0 || r.name() == "exec" {
		return
	}
	for _, key := range r.keys {
		w := b.Writes.Of(r.slot, key)
		if w.Count == 0 || w.Count > r.after || w.Expired {
			continue
		}
		if _, found := b.Space().Peek(r.slot, []byte(key)); !found && !b.DurableRemoval(w) {
			b.Failf("durable keys", "answered %s with ASK for the key %q, but %s", r.name(), key, b.WhyNotDurable(w))
		}
	}
}
