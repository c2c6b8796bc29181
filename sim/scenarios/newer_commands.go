package scenarios

import "github.com/ember-cluster/ember/core/random"

// drawNewerCommands draws how often clients send the commands of Redis 8 and Valkey 9.
func (s *builder) drawNewerCommands() {
	source, extras := random.Derive(s.options.Seed, "newer commands"), &s.workload.Extras
	for _, weight := range []*int{&extras.Conditional, &extras.References} {
		if source.Chance(400_000) {
			*weight = 5 + source.IntN(40)
		}
	}
}
