// Package bootstrap creates the directories of a new cluster, either evenly laid out or as the
// nodes.conf of a Redis Cluster describes it.
package bootstrap

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"sync"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

// CreateCluster initializes the directories of a new cluster, so that the nodes form it as soon as
// they start. The first nodes become primaries with equal shares of the slots, and the rest become
// their replicas, the given number for each. A node without an ID gets a random one.
func CreateCluster(nodes []topology.Node, dirs []string, replicas int) error {
	return Create(nodes, dirs, Options{Replicas: replicas})
}

// Options describe a new cluster.
type Options struct {
	// Replicas is the number of replicas of each primary.
	Replicas int
	// Databases is the number of databases in standalone mode, which has one primary. It is 0 in
	// cluster mode.
	Databases int
	// Unsynced skips the syncs of the logs.
	Unsynced bool
}

// Create is CreateCluster with more options.
func Create(nodes []topology.Node, dirs []string, options Options) error {
	wrap := func(d storage.Directory) storage.Directory { return d }
	if options.Unsynced {
		wrap = wal.Unsynced
	}
	specs, primaries := make([]topology.ShardSpec, len(nodes)), len(nodes)/(options.Replicas+1)
	primaryOf := make([]int, len(nodes))
	for i := range nodes {
		node, spec := nodes[i], &specs[i]
		if node.ID.IsZero() {
			rand.Read(node.ID[:])
		}
		rand.Read(spec.ID[:])
		spec.Epoch = uint64(i + 1)
		if i < primaries {
			spec.Slots.AddRange(shareOf(i, primaries))
		}
		spec.Nodes = []topology.Node{node}
		primaryOf[i] = i % primaries
	}
	var cluster wire.ClusterID
	rand.Read(cluster[:])
	state, err := topology.Build(cluster, specs...)
	if err != nil {
		return err
	}
	state = state.WithFormat(topology.NewestFormat()).WithDatabases(options.Databases)
	if state, err = addReplicas(state, specs, primaryOf); err != nil {
		return err
	}
	everyone := func(topology.NodeID) topology.Fitness { return topology.Fit }
	state, result := state.Apply(topology.SetVoters{Voters: topology.ChooseVoters(state, everyone)})
	if result.Err != nil {
		panic("embernode: the chosen voters are rejected: " + result.Err.Error())
	}
	errs := make([]error, len(specs))
	var writers sync.WaitGroup // so that the syncs overlap
	for i := range specs {
		records := core.FoundingLog(specs[i].Nodes[0].ID, 0, state)
		writers.Go(func() { errs[i] = writeLog(dirs[i], records, wrap) })
	}
	writers.Wait()
	return cmp.Or(errs...)
}

// addReplicas moves the only node of specs[i] to the shard specs[primaries[i]], without making it
// in sync.
func addReplicas(state *topology.State, specs []topology.ShardSpec, primaries []int) (*topology.State, error) {
	for i, primary := range primaries {
		if primary == i {
			continue
		}
		of := &specs[primary]
		add := topology.AddMember{Shard: of.ID, Epoch: of.Epoch, Node: specs[i].Nodes[0].ID, NodeEpoch: specs[i].Epoch}
		next, result := state.Apply(add)
		if result.Err != nil {
			return nil, result.Err
		}
		state = next
	}
	return state, nil
}

// shareOf returns the slots of the i'th of nodes equal primaries.
func shareOf(i, nodes int) slots.Range {
	return slots.Range{First: slots.Slot(i * slots.Count / nodes), Last: slots.Slot((i+1)*slots.Count/nodes - 1)}
}

// writeLog opens a directory for WriteLog.
func writeLog(dir string, records [][]byte, wrap func(storage.Directory) storage.Directory) (err error) {
	directory, err := disk.Open(dir)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, directory.Close()) }()
	return WriteLog(wrap(directory), dir, records)
}

// WriteLog creates a node log with the given records. The directory, whose path is dir, must not
// have one yet.
func WriteLog(directory storage.Directory, dir string, records [][]byte) (err error) {
	log, recovered, err := wal.OpenNodeLog(directory, dir)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, log.Close()) }()
	if recovered.Position != 0 {
		return fmt.Errorf("there is already a node in %s", dir)
	}
	for _, record := range records {
		if _, err := log.Storage.Append(record); err != nil {
			return err
		}
	}
	_, err = log.Storage.Sync()
	return err
}
