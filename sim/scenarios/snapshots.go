package scenarios

import (
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
)

// drawSnapshots makes clients ask for the snapshots of which a backup of the cluster consists.
func (s *builder) drawSnapshots() {
	source, clients := random.Derive(s.options.Seed, "snapshots"), s.config.ClientNames()
	if !source.Chance(400_000) {
		return
	}
	for range 5 + source.IntN(40) {
		s.plan.Inputs = append(s.plan.Inputs, sim.Input{At: source.Duration(0, s.config.Chaos), Host: oneOf(source, clients...), Args: []string{"snapshot"}})
	}
}
