package cluster

import (
	"math"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/shard"
)

// recordPublished records a Publish as the mutations that build its value. The ledger thus never
// contains a staged value, and the checks judge the published one like any other: it must be a
// version that a command wrote.
func (d *driver) recordPublished(publish *keyspace.Mutation) {
	scratch := keyspace.New(0)
	source := d.node.Space().CopyAll()
	for !source.Done() {
		mustEachMutation(source.Page(nil, math.MaxInt32), func(m *keyspace.Mutation) {
			if m.Kind == keyspace.Stage {
				scratch.ApplyBorrowed(m)
			}
		})
	}
	source.Close()
	scratch.ApplyBorrowed(publish)
	value := scratch.CopyKeys(publish.Slot, []string{string(publish.Key)})
	for !value.Done() {
		mustEachMutation(value.Page(nil, math.MaxInt32), func(m *keyspace.Mutation) {
			d.recordExpiryTime(m.ExpireAt)
			d.recordMutation(m, 0)
		})
	}
}

func mustEachMutation(page []byte, take func(*keyspace.Mutation)) {
	if _, err := shard.EachMutation(page, take); err != nil {
		panic("cluster: decoding a page: " + err.Error())
	}
}
