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
	for _, n := range c.facts.Nodes {
		keys := model.KeyTable{}
		for rest := n.Ledger.Bytes; len(rest) > 0; {
			mutation, size, err := keyspace.DecodeMutation(rest)
			if err != nil {
				t.Fatal(err)
			}
			keys.Apply(&mutation)
			rest = rest[size:]
		}
		if total += len(keys); len(keys) != n.Space().Len() {
			t.Errorf("%s: %d keys, the node has %d", n.Host.Name(), len(keys), n.Space().Len())
		}
		n.Space().Scan(0, 1<<20, func(key []byte, value keyspace.Value) {
			if end, there := keys[string(key)]; !there || end != value.ExpireAt() {
				t.Errorf("%s: %q exists %v and expires at %d, the node says %d", n.Host.Name(), key, there, end, value.ExpireAt())
			}
		})
	}
	if total == 0 {
		t.Error("no node has a key")
	}
}
