package scenarios

import (
	"cmp"

	"github.com/ember-cluster/ember/core/random"
)

// drawScale makes the nodes' size thresholds small in some runs, so that the workload's small
// values are copied in parts and count as large.
func (s *builder) drawScale() {
	source := random.Derive(s.options.Seed, "scale")
	if source.Chance(400_000) {
		s.shrinkThresholds(source)
	}
}

// shrinkThresholds makes the size thresholds small, unless they are.
func (s *builder) shrinkThresholds(source *random.Stream) {
	s.config.Scale = cmp.Or(s.config.Scale, 35+source.IntN(31))
	// A megabyte would take longer than the run to pass through such small windows.
	s.workload.Largest = 2<<10 + 1
}
