package cluster

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
)

// The check finds any key that a migration has changed.
func TestKeysChangedByAMigrationAreFound(t *testing.T) {
	slot := slots.Of([]byte("{x}a"))
	var moved slots.Set
	moved.Add(slot)
	set := func(key, value string, end int64) keyspace.Mutation {
		return keyspace.Mutation{Kind: keyspace.Set, Slot: slot, Key: []byte(key), Value: []byte(value), ExpireAt: end}
	}
	const later = 1 << 50
	for _, test := range []struct {
		name, want string
		arrived    []keyspace.Mutation
	}{
		{"the same", "", []keyspace.Mutation{set("{x}b", "2", later), set("{x}a", "1", 0)}},
		{"lost", `"{x}b" was lost`, []keyspace.Mutation{set("{x}a", "1", 0)}},
		{"another value", `"{x}a" changed`, []keyspace.Mutation{set("{x}a", "2", 0), set("{x}b", "2", later)}},
		{"another expiry time", `"{x}b" changed from 1125899906842624 to 1125899906842625`, []keyspace.Mutation{set("{x}a", "1", 0), set("{x}b", "2", later+1)}},
		{"expired at the source alone", "", []keyspace.Mutation{set("{x}a", "1", 0), set("{x}b", "2", later), set("{x}c", "3", 1)}},
		{"resurrected with a TTL", `"{x}c" was not on the source`, []keyspace.Mutation{set("{x}a", "1", 0), set("{x}b", "2", later), set("{x}c", "3", later)}},
		{"resurrected", `"{x}c" was not on the source`, []keyspace.Mutation{set("{x}a", "1", 0), set("{x}b", "2", later), set("{x}c", "3", 0)}},
	} {
		config, plan := smallRun(3)
		c, err := New(config, plan)
		if err != nil {
			t.Fatal(err)
		}
		c.World.Run(c.World.Now())
		source, target := c.nodes[0], c.nodes[1]
		for _, mutation := range []keyspace.Mutation{set("{x}a", "1", 0), set("{x}b", "2", later)} {
			source.node.Space().Apply(mutation)
		}
		c.handovers.leave(source, moved)
		for _, mutation := range test.arrived {
			target.node.Space().Apply(mutation)
		}
		switch err := c.handovers.arrive(target, moved); {
		case test.want == "" && err != nil:
			t.Errorf("%s: %v", test.name, err)
		case test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)):
			t.Errorf("%s: %v", test.name, err)
		}
	}
}

// During a migration the source may delete a key that has expired by its own clock but not by the
// target's. It may delete no other key.
func TestTheSourceExpiresKeysByItsOwnClock(t *testing.T) {
	slot := slots.Of([]byte("{x}a"))
	for name, ahead := range map[string]int64{"expired": 1, "not expired": -1} {
		config, plan := smallRun(3)
		c, err := New(config, plan)
		if err != nil {
			t.Fatal(err)
		}
		c.World.Run(c.World.Now())
		source, target := c.nodes[0], c.nodes[1]
		c.handovers.vacated.Add(slot)
		kept := map[string]keySummary{"{x}a": {expireAt: source.node.Wall() - ahead}}
		c.handovers.left = map[slots.Slot]handover{slot: {by: source, keys: kept}}
		c.handovers.deletes(target, slot, []byte("{x}a")) // not the source
		if kept["{x}a"].expired {
			t.Error("a deletion on the target marked the key as expired")
		}
		source.conns.logs = append(source.conns.logs, c.history.log("client"))
		// within a command
		source.Applied(0, 1, &keyspace.Mutation{Kind: keyspace.Delete, Slot: slot, Key: []byte("{x}a")})
		if kept["{x}a"].expired != (ahead > 0) {
			t.Errorf("%s: marked as expired: %t", name, kept["{x}a"].expired)
		}
	}
}
