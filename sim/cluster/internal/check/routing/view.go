package routing

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// viewOf returns what the node knows now about the slot of a request.
func (b *boot) viewOf(r *spec.Request) (view spec.View) {
	if len(r.Keys) == 0 {
		return view
	}
	slot, state, own := r.Slot(), b.State(), b.Shard()
	owner, assigned := state.Owner(slot)
	if !assigned {
		return view
	}
	open, isOpen := state.OpenSlotOf(slot)
	switch {
	case owner.ID == own.ID && !b.IsPrimary():
		view.Role = spec.Replica
		view.Readable = b.ServesMisses(slot)
	case owner.ID == own.ID && !isOpen:
		return spec.View{Role: spec.Owner}
	case owner.ID == own.ID:
		view.Role = spec.Source
		target, _ := state.Shard(open.Target)
		view.Target = b.addressOf(target.Primary)
		b.countKeys(&view, slot, r.Keys)
	case isOpen && open.Target == own.ID && b.IsPrimary():
		view.Role = spec.Target
		view.Closing = !b.Imports(slot)
		b.countKeys(&view, slot, r.Keys)
	}
	view.Owner = b.addressOf(owner.Primary)
	view.HandsOver = b.handovers.includes(slot)
	return view
}

// countKeys fills in what the source or the target of an open slot knows about some keys.
func (b *boot) countKeys(view *spec.View, slot slots.Slot, keys []string) {
	view.Loading = b.LacksKeys()
	for _, key := range keys {
		if _, found := b.Space().Peek(slot, []byte(key)); found {
			view.Present++
		} else {
			view.Absent++
		}
		view.Unconfirmed = view.Unconfirmed || (view.Role == spec.Target && b.Migration().Elsewhere(slot, []byte(key)))
	}
}

// addressOf returns the address that a redirect gives for a member, or "" if a client would come
// back to this node.
func (b *boot) addressOf(id topology.NodeID) string {
	node, _ := b.State().Node(id)
	self, _ := b.State().Node(b.ID())
	endpoint, isOwnHost := node.Host, node.Host == self.Host
	switch b.Settings.Endpoint {
	case "hostname":
		endpoint = cmp.Or(node.Hostname, "?")
		isOwnHost = cmp.Or(node.Hostname, node.Host) == cmp.Or(self.Hostname, self.Host)
	case "unknown-endpoint":
		endpoint = ""
	}
	if isOwnHost && node.ClientPort == self.ClientPort {
		return ""
	}
	return endpoint + ":" + strconv.Itoa(int(node.ClientPort))
}

// mayHaveEvicted reports whether the node may have evicted a key of an open slot since it has
// routed a command, because it makes room only then.
func (b *boot) mayHaveEvicted(r *spec.Request, view *spec.View) bool {
	if view.Role != spec.Source && view.Role != spec.Target {
		return false
	}
	changed := func(key string) bool { return b.Writes.Of(r.Slot(), key).Count > b.Writes.BeforeStep }
	evicted := view.Absent > 0 && b.Settings.MaxMemory > 0 && slices.ContainsFunc(r.Keys, changed)
	return b.ExcusesUnder(spec.Routing, spec.OutOfMemory.If(evicted))
}
