package layout

import (
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
)

// Founding has the parts of the initial configuration that do not follow from the nodes.
type Founding struct {
	Policy core.Policy
	Format topology.Format
	// Databases is their number in standalone mode, or 0.
	Databases int
	// Described puts each node's first boot into the configuration.
	Described bool
}

// Found draws the IDs and builds the initial configuration: a shard for each primary, with its
// slots and replicas. It must follow AddHosts.
func (l *Layout) Found(world *sim.World, founding Founding) error {
	var cluster wire.ClusterID
	world.Random("identity").Fill(cluster[:])
	var specs []topology.ShardSpec
	for i, host := range l.Hosts {
		if l.Planned[i].Empty {
			continue
		}
		var spec topology.ShardSpec
		spec.Epoch = uint64(l.Planned[i].Number)
		identity := host.Random("identity")
		identity.Fill(spec.ID[:])
		identity.Fill(l.IDs[i][:])
		bus := l.Announced(i, BusPort)
		spec.Nodes = []topology.Node{{
			ID: l.IDs[i], Host: bus.Addr().String(), ClientPort: l.Addresses[i].Port(), BusPort: bus.Port(),
		}}
		if founding.Described {
			spec.Nodes[0].Boot = 1
		}
		spec.Slots = l.share(i)
		specs = append(specs, spec)
	}
	if len(specs) == 0 {
		return nil
	}
	state, err := topology.Build(cluster, specs...)
	if err != nil {
		return err
	}
	state, err = l.addReplicas(state)
	if err != nil {
		return err
	}
	if founding.Policy != (core.Policy{}) {
		for _, set := range founding.Policy.Settings() {
			state, _ = state.Apply(topology.SetSetting(set))
		}
	}
	everyone := func(topology.NodeID) topology.Fitness { return topology.Fit }
	state, result := state.Apply(topology.SetVoters{Voters: topology.ChooseVoters(state, everyone)})
	if result.Err != nil {
		return result.Err
	}
	l.Initial = state.WithFormat(founding.Format).WithDatabases(founding.Databases)
	for i, id := range l.IDs {
		shard, _ := l.Initial.ShardOf(id)
		l.InitialShards[i] = shard.ID
	}
	return nil
}

// share returns a node's range of slots, in proportion to its Share.
func (l *Layout) share(index int) (set slots.Set) {
	total, before := 0, 0
	for i, node := range l.Planned {
		total += node.Share
		if i < index {
			before += node.Share
		}
	}
	share := l.Planned[index].Share
	if share == 0 {
		return set
	}
	if first, last := before*slots.Count/total, (before+share)*slots.Count/total-1; first <= last {
		set.AddRange(slots.Range{First: slots.Slot(first), Last: slots.Slot(last)})
	}
	return set
}

// addReplicas adds the replicas to their primaries' shards.
func (l *Layout) addReplicas(state *topology.State) (*topology.State, error) {
	for i, node := range l.Planned {
		if node.Follows == 0 {
			continue
		}
		of := l.Numbered(node.Follows)
		if of < 0 || node.Share > 0 || node.Empty {
			return nil, fmt.Errorf("cluster: node %d cannot be a replica of node %d", node.Number, node.Follows)
		}
		shard, _ := state.ShardOf(l.IDs[of])
		own, _ := state.ShardOf(l.IDs[i])
		next, result := state.Apply(topology.AddMember{
			Shard: shard.ID, Epoch: shard.Epoch, Node: l.IDs[i], NodeEpoch: own.Epoch,
		})
		if result.Err != nil {
			return nil, result.Err
		}
		state = next
	}
	return state, nil
}
