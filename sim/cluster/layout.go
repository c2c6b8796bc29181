package cluster

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
)

// layOut builds the initial configuration: a shard for each primary, with its slots and replicas.
func (c *Cluster) layOut() error {
	var cluster wire.ClusterID
	c.World.Random("identity").Fill(cluster[:])
	var specs []topology.ShardSpec
	c.ids = make([]wire.NodeID, len(c.hosts))
	for i, host := range c.hosts {
		if c.Config.Nodes[i].Empty {
			continue
		}
		var spec topology.ShardSpec
		spec.Epoch = uint64(c.Config.Nodes[i].Number)
		identity := host.Random("identity")
		identity.Fill(spec.ID[:])
		identity.Fill(c.ids[i][:])
		bus := c.announced(i, BusPort)
		spec.Nodes = []topology.Node{{
			ID: c.ids[i], Host: bus.Addr().String(), ClientPort: c.addresses[i].Port(), BusPort: bus.Port(),
		}}
		if c.Config.Described {
			spec.Nodes[0].Boot = 1
		}
		spec.Slots = c.share(i)
		specs = append(specs, spec)
	}
	if len(specs) == 0 {
		return nil
	}
	state, err := topology.Build(cluster, specs...)
	if err != nil {
		return err
	}
	state, err = c.addReplicas(state)
	if err != nil {
		return err
	}
	state = c.Config.withPolicy(state)
	everyone := func(topology.NodeID) topology.Fitness { return topology.Fit }
	state, result := state.Apply(topology.SetVoters{Voters: topology.ChooseVoters(state, everyone)})
	if result.Err != nil {
		return result.Err
	}
	c.initial = state.WithFormat(topology.NewestFormat()).WithDatabases(c.Config.Databases)
	if c.Config.HoldUpgrade > 0 {
		c.initial = c.Config.inheritMigrations(state.WithFormat(topology.Format(c.Config.HeldFormat)))
	}
	return nil
}

// Voters returns the names of the initial raft voters, in order of their numbers. It returns an
// error if the configuration is invalid.
func (c *Config) Voters() ([]string, error) {
	plain := *c
	plain.Watch = Watch{}
	laidOut, err := New(plain, sim.Plan{})
	if err != nil {
		return nil, err
	}
	var names []string
	if laidOut.initial == nil {
		return nil, nil // all nodes are empty
	}
	for i, id := range laidOut.ids {
		if slices.Contains(laidOut.initial.Voters(), id) {
			names = append(names, laidOut.hosts[i].Name())
		}
	}
	return names, nil
}

// share returns a node's range of slots, in proportion to its Share.
func (c *Cluster) share(index int) (set slots.Set) {
	total, before := 0, 0
	for i, node := range c.Config.Nodes {
		total += node.Share
		if i < index {
			before += node.Share
		}
	}
	share := c.Config.Nodes[index].Share
	if share == 0 {
		return set
	}
	if first, last := before*slots.Count/total, (before+share)*slots.Count/total-1; first <= last {
		set.AddRange(slots.Range{First: slots.Slot(first), Last: slots.Slot(last)})
	}
	return set
}

// format writes the initial configuration to a node's disk, as an earlier boot would have.
func (c *Cluster) format(index int, host *sim.Host) error {
	return c.appendToLog(host, core.FoundingLog(c.ids[index], 0, c.initial))
}

// appendToLog appends records to the node log of a host that is down.
func (c *Cluster) appendToLog(host *sim.Host, records [][]byte) error {
	_, log, err := recoverLog(host.Disk(), c.Config.LogSegment, 0)
	if err != nil {
		return err
	}
	for _, record := range records {
		if _, err := log.Append(record); err != nil {
			return fmt.Errorf("formatting the disk of %s: %w", host.Name(), err)
		}
	}
	if _, err := log.Sync(); err != nil {
		return fmt.Errorf("formatting the disk of %s: %w", host.Name(), err)
	}
	return log.Close()
}

// addReplicas adds the replicas to their primaries' shards.
func (c *Cluster) addReplicas(state *topology.State) (*topology.State, error) {
	for i, node := range c.Config.Nodes {
		if node.Follows == 0 {
			continue
		}
		of := slices.IndexFunc(c.Config.Nodes, func(other NodeConfig) bool { return other.Number == node.Follows })
		if of < 0 || node.Share > 0 || node.Empty {
			return nil, fmt.Errorf("cluster: node %d cannot be a replica of node %d", node.Number, node.Follows)
		}
		shard, _ := state.ShardOf(c.ids[of])
		own, _ := state.ShardOf(c.ids[i])
		next, result := state.Apply(topology.AddMember{
			Shard: shard.ID, Epoch: shard.Epoch, Node: c.ids[i], NodeEpoch: own.Epoch,
		})
		if result.Err != nil {
			return nil, result.Err
		}
		state = next
	}
	return state, nil
}
