package cluster

import "testing"

// A node may delete only expired keys, and evictable ones while memory is short.
func TestUnjustifiedDeletionsAreFound(t *testing.T) {
	for name, test := range map[string]struct {
		policy string
		gone   deletion
		may    bool
	}{
		"expired":                {"noeviction", deletion{expireAt: 10, wall: 11}, true},
		"not expired yet":        {"noeviction", deletion{expireAt: 10, wall: 10, used: 101}, false},
		"without a TTL":          {"noeviction", deletion{wall: 11, used: 101}, false},
		"evicted":                {"allkeys-lru", deletion{wall: 11, used: 101}, true},
		"evicted with room left": {"allkeys-lru", deletion{wall: 11, used: 100}, false},
		"evicted with a TTL":     {"volatile-lru", deletion{expireAt: 10, wall: 9, used: 101}, true},
		"evicted without a TTL":  {"volatile-lru", deletion{wall: 11, used: 101}, false},
	} {
		if err := test.gone.check(100, test.policy); (err == nil) != test.may {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// During a pause a node may delete only an expired key that another shard may come to serve.
func TestDeletionsInAPause(t *testing.T) {
	pause := &singleCommand{args: []string{"CLIENT", "PAUSE", "100", "WRITE"}, ordinal: 1}
	pause.log = &connectionLog{by: &driver{}, commands: []commandLog{{executed: 1}}}
	for name, test := range map[string]struct {
		gone deletion
		may  bool
	}{
		"evicted":                    {deletion{wall: 11}, false},
		"expired":                    {deletion{expireAt: 10, wall: 11}, false},
		"expired during a migration": {deletion{expireAt: 10, wall: 11, urgent: true}, true},
	} {
		test.gone.by, test.gone.at = pause.log.by, 2
		h := History{sideTasks: []startedSideTask{{sideTask: pause}}, deletions: []deletion{test.gone}}
		if gone, _ := h.deletionInPause(); (gone == nil) != test.may {
			t.Errorf("%s: found %v", name, gone)
		}
	}
}
