package tools

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage/disk"
)

// CreateCluster puts nodes into new directories. The first ones are the primaries of a shard with an equal share of the slots each, the others their replicas, so
// many of each: when they start they are one cluster, as if they had always been. Nodes without an id are given one.
func CreateCluster(nodes []topology.Node, dirs []string, replicas int) error {
	specs, primaries := make([]topology.ShardSpec, len(nodes)), len(nodes)/(replicas+1)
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
	}
	var cluster wire.ClusterID
	rand.Read(cluster[:])
	state, err := topology.Build(cluster, specs...)
	if err != nil {
		return err
	}
	for i := primaries; i < len(nodes); i++ {
		of := specs[i%primaries]
		next, result := state.Apply(topology.AddMember{Shard: of.ID, Epoch: of.Epoch, Node: specs[i].Nodes[0].ID, NodeEpoch: specs[i].Epoch})
		if result.Err != nil {
			return result.Err
		}
		state = next
	}
	everyone := func(topology.NodeID) topology.Fitness { return topology.Fit }
	state, result := state.Apply(topology.SetVoters{Voters: topology.ChooseVoters(state, everyone)})
	if result.Err != nil {
		panic("embernode: voters that were chosen are refused: " + result.Err.Error())
	}
	for i := range specs {
		if err := writeLog(dirs[i], core.FoundingLog(specs[i].Nodes[0].ID, 0, state)); err != nil {
			return err
		}
	}
	return nil
}

// shareOf returns the slots of one of so many equal nodes.
func shareOf(i, nodes int) slots.Range {
	return slots.Range{First: slots.Slot(i * slots.Count / nodes), Last: slots.Slot((i+1)*slots.Count/nodes - 1)}
}

// writeLog makes a node's log of some records durable. There must be none in the directory.
func writeLog(dir string, records [][]byte) (err error) {
	directory, err := disk.Open(dir)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, directory.Close()) }()
	journal, recovered, err := wal.OpenNodeLog(directory, dir)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, journal.Close()) }()
	if recovered.Position != 0 {
		return fmt.Errorf("there is a node in %s already", dir)
	}
	for _, record := range records {
		if _, err := journal.Storage.Append(record); err != nil {
			return err
		}
	}
	_, err = journal.Storage.Sync()
	return err
}

// shareDump gives the nodes of a new cluster the dump that a directory has: each loads the keys of its slots.
func shareDump(dir string, nodes []string) error {
	name := settings.Default().DumpFile
	shared, err := filepath.Abs(filepath.Join(dir, name))
	if err != nil {
		return err
	}
	if _, err := os.Stat(shared); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, node := range nodes {
		if err := os.Symlink(shared, filepath.Join(node, name)); err != nil {
			return err
		}
	}
	return nil
}
