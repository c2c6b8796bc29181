package cluster

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
)

// Of a slot that comes to another node, any key that is not what it was shows.
func TestKeysArriveAsTheyHaveLeft(t *testing.T) {
	slot := slots.Of([]byte("{x}a"))
	var moved slots.Set
	moved.Add(slot)
	set := func(key, value string, end int64) keyspace.Effect {
		return keyspace.Effect{Kind: keyspace.Set, Slot: slot, Key: []byte(key), Value: []byte(value), ExpireAt: end}
	}
	const later = 1 << 50
	for _, test := range []struct {
		name, want string
		arrived    []keyspace.Effect
	}{
		{"the same", "", []keyspace.Effect{set("{x}b", "2", later), set("{x}a", "1", 0)}},
		{"lost", `"{x}b" is lost`, []keyspace.Effect{set("{x}a", "1", 0)}},
		{"another value", `"{x}a" has another value`, []keyspace.Effect{set("{x}a", "2", 0), set("{x}b", "2", later)}},
		{"another end", `"{x}b", which was to end at 1125899906842624, ends at 1125899906842625`, []keyspace.Effect{set("{x}a", "1", 0), set("{x}b", "2", later+1)}},
		{"expired at the source alone", "", []keyspace.Effect{set("{x}a", "1", 0), set("{x}b", "2", later), set("{x}c", "3", 1)}},
		{"back, and yet to end", `"{x}c" was not there`, []keyspace.Effect{set("{x}a", "1", 0), set("{x}b", "2", later), set("{x}c", "3", later)}},
		{"back again", `"{x}c" was not there`, []keyspace.Effect{set("{x}a", "1", 0), set("{x}b", "2", later), set("{x}c", "3", 0)}},
	} {
		config, plan := small(3)
		c, err := New(config, plan)
		if err != nil {
			t.Fatal(err)
		}
		c.World.Run(c.World.Now())
		source, target := c.nodes[0], c.nodes[1]
		for _, effect := range []keyspace.Effect{set("{x}a", "1", 0), set("{x}b", "2", later)} {
			source.node.Space().Apply(effect)
		}
		c.handovers.leave(source, moved)
		for _, effect := range test.arrived {
			target.node.Space().Apply(effect)
		}
		switch err := c.handovers.arrive(target, moved); {
		case test.want == "" && err != nil:
			t.Errorf("%s: %v", test.name, err)
		case test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)):
			t.Errorf("%s: %v", test.name, err)
		}
	}
}

// TestTheFormerOwnerEndsKeysByItsClock has the owner of a slot that is on its way delete a key
// whose end has come there, and not at the next owner yet. Another key may not go so.
func TestTheFormerOwnerEndsKeysByItsClock(t *testing.T) {
	slot := slots.Of([]byte("{x}a"))
	for name, ahead := range map[string]int64{"ended": 1, "not ended": -1} {
		config, plan := small(3)
		c, err := New(config, plan)
		if err != nil {
			t.Fatal(err)
		}
		c.World.Run(c.World.Now())
		source, target := c.nodes[0], c.nodes[1]
		c.handovers.vacated.Add(slot)
		kept := map[string]keptKey{"{x}a": {end: source.node.Wall() - ahead}}
		c.handovers.left = map[slots.Slot]handover{slot: {by: source, keys: kept}}
		c.handovers.deletes(target, slot, []byte("{x}a")) // it is not the owner
		if kept["{x}a"].over {
			t.Error("a key has ended since another node says so")
		}
		source.conns.logs = append(source.conns.logs, c.history.log("client"))
		// within a command
		source.Applied(0, 1, &keyspace.Effect{Kind: keyspace.Delete, Slot: slot, Key: []byte("{x}a")})
		if kept["{x}a"].over != (ahead > 0) {
			t.Errorf("%s: the key is over: %t", name, kept["{x}a"].over)
		}
	}
}
