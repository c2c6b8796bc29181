package cluster

import (
	"testing"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// The model's key table agrees with a correct keyspace.
func TestTheKeyTableFollowsTheMutations(t *testing.T) {
	config, plan := smallRun(5)
	c, err := New(config, plan)
	if err != nil {
		t.Fatal(err)
	}
	c.chaos()
	total := 0
	for _, d := range c.nodes {
		keys := model.KeyTable{}
		for rest := d.facts.Ledger.Bytes; len(rest) > 0; {
			mutation, size, err := keyspace.DecodeMutation(rest)
			if err != nil {
				t.Fatal(err)
			}
			keys.Apply(&mutation)
			rest = rest[size:]
		}
		if total += len(keys); len(keys) != d.node.Space().Len() {
			t.Errorf("%s: %d keys, the node has %d", d.host.Name(), len(keys), d.node.Space().Len())
		}
		d.node.Space().Scan(0, 1<<20, func(key []byte, value keyspace.Value) {
			if end, there := keys[string(key)]; !there || end != value.ExpireAt() {
				t.Errorf("%s: %q exists %v and expires at %d, the node says %d", d.host.Name(), key, there, end, value.ExpireAt())
			}
		})
	}
	if total == 0 {
		t.Error("no node has a key")
	}
}
