package scenarios

import (
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim/cluster"
)

// cache uses the nodes as a cache, with all related features in every run: eviction, expiry,
// client-side caching and CLIENT PAUSE. The swarm scenario enables each of them only in some runs.
var cache = clusterScenario("cache", "eviction, expiry, client-side caching and CLIENT PAUSE, all at once",
	defaults{nodes: 3, clients: 8, duration: 20 * time.Second},
	func(s *builder) {
		source := random.Derive(s.options.Seed, "cache")
		policies := []string{"allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"}
		s.config.Eviction = policies[source.IntN(len(policies))]
		s.config.MaxMemory = source.Between(1_000, 3_000) << source.IntN(4)
		if strings.HasPrefix(s.config.Eviction, "volatile-") { // leave room for keys without a TTL
			s.config.MaxMemory *= 2
			s.workload.Cache = true
		}
		if source.Chance(500_000) {
			s.config.TrackedKeys = source.Between(1, 6)
		}
		if source.Chance(500_000) { // expired keys linger and use memory
			s.config.ExpiryInterval = source.Duration(100*time.Millisecond, 2*time.Second)
		}
		s.workload.Crowd, s.workload.Pause = 100+source.IntN(600), 20*time.Millisecond
		w := &s.workload.Weights
		w[cluster.FamilyCrowd], w[cluster.FamilyExpiry], w[cluster.FamilyTransaction], w[cluster.FamilyWatch] = 120, 20, 15, 10
		w[cluster.FamilyCache], w[cluster.FamilyPause] = 20, 20
		w[cluster.FamilyLarge], w[cluster.FamilyFlush], w[cluster.FamilyQuit] = 0, 0, 0
	})
