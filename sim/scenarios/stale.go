package scenarios

import "github.com/ember-cluster/ember/core/random"

// drawStaleMessages draws how often nodes miss a message or receive an old one again, and how often
// clients go to the target of an open slot without having been sent there.
func (s *builder) drawStaleMessages() {
	source := random.Derive(s.options.Seed, "stale messages")
	if source.Chance(400_000) {
		s.config.RepeatedFrames = 5_000 + source.IntN(45_000)
	}
	if source.Chance(500_000) {
		s.config.Askers = source.IntN(500_000)
	}
	if source.Chance(250_000) {
		s.config.LostFrames = 2_000 + source.IntN(30_000)
	}
}
