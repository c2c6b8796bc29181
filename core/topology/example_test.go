package topology_test

import (
	"fmt"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// A replica takes over its shard. A command that was made before that is refused.
func Example() {
	a := topology.Node{ID: topology.NodeID{1}, Host: "10.0.0.1", ClientPort: 6379, BusPort: 16379}
	b := topology.Node{ID: topology.NodeID{2}, Host: "10.0.0.2", ClientPort: 6379, BusPort: 16379}
	shard := topology.ShardSpec{ID: topology.ShardID{1}, Epoch: 1, Nodes: []topology.Node{a, b}, Slots: slots.All()}
	before, err := topology.Build(topology.ClusterID{1}, shard)
	if err != nil {
		panic(err)
	}

	after, result := before.Apply(topology.Promote{Shard: shard.ID, Epoch: 1, Node: b.ID})
	for _, state := range []*topology.State{before, after} {
		primary, _ := state.PrimaryOf(slots.Of([]byte("mykey")))
		fmt.Println("version", state.Version, "has the key at", primary.Host)
	}
	_, late := after.Apply(topology.Promote{Shard: shard.ID, Epoch: 1, Node: a.ID})
	fmt.Println("refused:", result.Err != nil, late.Err != nil)
	// Output:
	// version 1 has the key at 10.0.0.1
	// version 2 has the key at 10.0.0.2
	// refused: false true
}
