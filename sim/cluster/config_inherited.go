package cluster

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// inheritMigrations adds the migrations that an earlier release has left running. Each goes to the
// owner of the last slot, or from there to the owner of the first.
func (c *Config) inheritMigrations(state *topology.State) *topology.State {
	for i, number := range [...]int{c.InheritedOpenSlot, c.InheritedMigration} {
		slot := slots.Slot(number)
		source, _ := state.Owner(slot)
		target, _ := state.Owner(slots.Count - 1)
		if target.ID == source.ID {
			target, _ = state.Owner(0)
		}
		var set slots.Set
		set.Add(slot)
		from, _ := state.Node(source.Primary)
		var change topology.Command = topology.MarkMigrating{
			Source: source.ID, Epoch: source.Epoch, Target: target.ID, Slots: set,
		}
		if i > 0 {
			change = topology.BeginMigration{
				Attempt: 1, Source: source.ID, SourceEpoch: source.Epoch, SourceBoot: from.Boot,
				Target: target.ID, TargetEpoch: target.Epoch, Slots: set,
			}
		}
		if number > 0 {
			state, _ = state.Apply(change) // refused if there is only one shard
		}
	}
	return state
}
