package loss

import (
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// recordForgottenImports records the open slots whose imported keys an operator's command gives up:
// CLUSTER FORGET of a target without slots, at a node that considers it failed.
func (b *boot) recordForgottenImports(words []string) {
	if len(words) != 3 || !strings.EqualFold(words[1], "FORGET") {
		return
	}
	for _, open := range b.State().OpenSlots() {
		target, _ := b.State().Shard(open.Target)
		mayBeForgotten := b.Health(target.Primary) == topology.Failed && b.State().SlotsOf(target.ID).Empty()
		if target.Primary.String() == words[2] && mayBeForgotten {
			b.cluster.forgottenImports = append(b.cluster.forgottenImports, open)
		}
	}
}

// dropForgottenImports lets the keys of such a slot go back to what its source has, once the source
// sees the slot closed and still its own.
func (b *boot) dropForgottenImports(before, state *topology.State) {
	var lost slots.Set
	b.cluster.forgottenImports = slices.DeleteFunc(b.cluster.forgottenImports, func(open topology.OpenSlot) bool {
		closed := slices.Contains(before.OpenSlots(), open) && !slices.Contains(state.OpenSlots(), open)
		if !closed || b.Shard().ID != open.Source || !state.IsPrimaryOf(open.Slot, b.ID()) {
			return false
		}
		lost.Add(open.Slot)
		return true
	})
	if !lost.Empty() {
		b.recovers(spec.Recovery{TargetForgotten: true}, &allowedLoss{Loss: facts.Loss{Slots: lost}})
	}
}
