package settings

import (
	"errors"
	"strings"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// evictionPolicies are the values of maxmemory-policy, in the order of Redis's error message.
var evictionPolicies = []struct {
	name   string
	policy keyspace.EvictionPolicy
}{
	{"volatile-lru", keyspace.VolatileLRU},
	{"volatile-lfu", keyspace.VolatileLFU},
	{"volatile-random", keyspace.VolatileRandom},
	{"volatile-ttl", keyspace.VolatileTTL},
	{"volatile-lrm", keyspace.VolatileLRM},
	{"allkeys-lru", keyspace.AllKeysLRU},
	{"allkeys-lfu", keyspace.AllKeysLFU},
	{"allkeys-random", keyspace.AllKeysRandom},
	{"allkeys-lrm", keyspace.AllKeysLRM},
	{"noeviction", keyspace.NoEviction},
}

var evictionPolicy = kind{
	syntax: "POLICY",
	format: (*Settings).PolicyName,
	set: func(s *Settings, value string) error {
		names := make([]string, len(evictionPolicies))
		for i, known := range evictionPolicies {
			if isWord(value, known.name) {
				s.Eviction.Policy = known.policy
				return nil
			}
			names[i] = known.name
		}
		return errors.New("argument(s) must be one of the following: " + strings.Join(names, ", "))
	},
}

// PolicyName returns the name of the eviction policy.
func (s *Settings) PolicyName() string {
	for _, known := range evictionPolicies {
		if known.policy == s.Eviction.Policy {
			return known.name
		}
	}
	panic("settings: unknown eviction policy")
}
