package scenarios

import "github.com/ember-cluster/ember/core/random"

// drawExtras draws the workload's further command families, and how clients call scripts.
func (s *builder) drawExtras() {
	source, extras := random.Derive(s.options.Seed, "extras"), &s.workload.Extras
	for _, weight := range []*int{&extras.Rearrange, &extras.FieldExpiry, &extras.ReplicaReads, &extras.Keyless} {
		if source.Chance(500_000) {
			*weight = 2 + source.IntN(15)
		}
	}
	if source.Chance(300_000) {
		extras.LargeMessages = 1 + source.IntN(5)
	}
	for _, share := range []*int{&s.config.Functions, &s.config.UndeclaredKeys} {
		if source.Chance(300_000) {
			*share = 10_000 + source.IntN(300_000)
		}
	}
}
