package cluster

import (
	"testing"

	"github.com/ember-cluster/ember/core/keyspace"
)

// What a node deletes by itself must have ended or be named by maxmemory-policy, and stays in a
// pause.
func TestDeletionsThatNobodyAskedForAreFound(t *testing.T) {
	pause := &aside{args: []string{"CLIENT", "PAUSE", "100", "WRITE"}}
	for name, test := range map[string]struct {
		policy string
		end    int64
		gone   deletion
		may    bool
	}{
		"ended":                               {"noeviction", 10, deletion{wall: 11}, true},
		"not ended yet":                       {"noeviction", 10, deletion{wall: 9}, false},
		"without an end":                      {"noeviction", 0, deletion{wall: 11}, false},
		"evicted":                             {"allkeys-lru", 0, deletion{wall: 11}, true},
		"evicted for its end":                 {"volatile-lru", 10, deletion{wall: 9}, true},
		"evicted though it has no end":        {"volatile-lru", 0, deletion{wall: 11}, false},
		"evicted in a pause":                  {"allkeys-lru", 0, deletion{wall: 11, paused: pause}, false},
		"ended in a pause":                    {"noeviction", 10, deletion{wall: 11, paused: pause}, false},
		"ended in a pause on its way":         {"noeviction", 10, deletion{wall: 11, paused: pause, shared: true}, true},
		"evicted in a pause while on its way": {"allkeys-lru", 0, deletion{wall: 11, paused: pause, shared: true}, false},
	} {
		l := &ledger{}
		set := setting("k", "v")
		set.ExpireAt = test.end
		l.add(&set)
		l.add(&keyspace.Effect{Kind: keyspace.Delete, Slot: set.Slot, Key: set.Key})
		test.gone.effect = l.latest
		if err := l.checkDeletions(test.policy, []deletion{test.gone}); (err == nil) != test.may {
			t.Errorf("%s: %v", name, err)
		}
	}
}
