package migration

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// The target ignores keys that were sent before an end's epoch changed, because another primary may
// have moved them meanwhile. A transfer that is still live succeeds with its retransmission.
func TestKeysFromAnEarlierEpochAreIgnored(test *testing.T) {
	rapid.Check(test, func(t *rapid.T) {
		w := newWorld(t)
		from, to, key := w.nodes[wire.NodeID(source)], w.nodes[wire.NodeID(target)], []byte("{k}a")
		from.Apply(&keyspace.Mutation{Kind: keyspace.Set, Slot: testSlot, Key: key, Value: []byte("1")})
		w.toggle()
		bump := func(id topology.ShardID) {
			shard, _ := w.state.Shard(id)
			w.change(topology.BumpEpoch{Shard: id, Epoch: shard.Epoch})
		}
		changed := rapid.SampledFrom([]topology.ShardID{source, target}).Draw(t, "shard")
		if changed == target {
			bump(source) // the highest epoch does not rise
		}
		deliver := func() {
			for ; len(w.mail) > 0; w.mail = w.mail[1:] {
				if m := w.mail[0]; w.nodes[m.to].Receive(Clock{Now: w.now}, m.from, m.boot, m.payload) != nil {
					t.Fatal("a message is invalid")
				}
			}
		}
		openSlot, _ := w.state.OpenSlotOf(testSlot)
		from.responders = append(from.responders, to.id)
		from.MigrateKeys(Clock{Now: w.now}, openSlot, [][]byte{key}, 0, func(error) {})
		from.Advance(Clock{Now: w.now})
		bump(changed)
		if deliver(); to.has(string(key)) {
			t.Fatal("the target has accepted the delayed message")
		}
		w.now += firstWait
		from.Advance(Clock{Now: w.now})
		if deliver(); !to.has(string(key)) {
			t.Fatal("the target has not accepted the retransmission")
		}
	})
}
