package cluster

import (
	"testing"

	"github.com/ember-cluster/ember/core/keyspace"
)

// A node may delete only expired or evictable keys, and normally none during a pause.
func TestUnjustifiedDeletionsAreFound(t *testing.T) {
	pause := &singleCommand{args: []string{"CLIENT", "PAUSE", "100", "WRITE"}}
	for name, test := range map[string]struct {
		policy string
		end    int64
		gone   deletion
		may    bool
	}{
		"expired":                               {"noeviction", 10, deletion{wall: 11}, true},
		"not expired yet":                       {"noeviction", 10, deletion{wall: 9}, false},
		"without a TTL":                         {"noeviction", 0, deletion{wall: 11}, false},
		"evicted":                               {"allkeys-lru", 0, deletion{wall: 11}, true},
		"evicted with a TTL":                    {"volatile-lru", 10, deletion{wall: 9}, true},
		"evicted without a TTL":                 {"volatile-lru", 0, deletion{wall: 11}, false},
		"evicted in a pause":                    {"allkeys-lru", 0, deletion{wall: 11, paused: pause}, false},
		"expired in a pause":                    {"noeviction", 10, deletion{wall: 11, paused: pause}, false},
		"expired in a pause during a migration": {"noeviction", 10, deletion{wall: 11, paused: pause, shared: true}, true},
		"evicted in a pause during a migration": {"allkeys-lru", 0, deletion{wall: 11, paused: pause, shared: true}, false},
	} {
		l := &ledger{}
		set := setMutation("k", "v")
		set.ExpireAt = test.end
		l.add(&set)
		l.add(&keyspace.Mutation{Kind: keyspace.Delete, Slot: set.Slot, Key: set.Key})
		test.gone.offset = l.latest
		if err := l.checkDeletions(test.policy, []deletion{test.gone}); (err == nil) != test.may {
			t.Errorf("%s: %v", name, err)
		}
	}
}
