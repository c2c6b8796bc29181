package server

import (
	"path/filepath"
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/server/wal"
)

// formerNode describes a directory in testdata/format-1, written by commit 967e382. The cluster has
// three nodes with scattered slots. Slot 9000 is unassigned and slot 12000 is migrating.
type formerNode struct {
	dir, id string
	// boot is the node's last boot number.
	boot  uint64
	slots string
}

var formerNodes = []formerNode{
	{"node-1", "f3e1ccc0a3d722e72bdca92b66f1fc6cd23b91b7", 2, "3-5462"},
	{"node-2", "040cbec62e45dabc36446d48961eb066f62f298b", 3, "5463-8999 9001-10922"},
	{"node-3", "a9c15377942b4cc36985c5a72d5c29939b455959", 4, "0-2 10923-16383"},
}

// recoverNode starts an unconnected node from a directory and closes the directory again.
func recoverNode(t *testing.T, dir string) *core.Node {
	t.Helper()
	directory, err := disk.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer directory.Close()
	nodeWAL, recovered, err := wal.OpenNodeLog(directory, dir)
	if err != nil {
		t.Fatal(err)
	}
	defer nodeWAL.Close()
	options := core.DefaultOptions()
	options.Announce = core.Announce{ClientPort: 1, BusPort: 1}
	options.Random = random.New(1)
	node, err := core.New(options, recovered)
	if err != nil {
		t.Fatal(err)
	}
	node.Step(core.Clock{}, &core.Start{})
	return node
}

// Each directory is opened twice: as format 1 wrote it, and as the first open left it.
func TestDirectoriesOfFormat1Open(t *testing.T) {
	for _, former := range formerNodes {
		dir := servertest.CopyDirectory(t, filepath.Join("format-1", former.dir))
		for range 2 {
			former.check(t, recoverNode(t, dir))
		}
	}
}

// check compares a recovered node with the expected state.
func (f *formerNode) check(t *testing.T, node *core.Node) {
	t.Helper()
	if node.ID().String() != f.id || node.Boot() != f.boot+1 {
		t.Errorf("%s: node %v in boot %d, want %s in boot %d", f.dir, node.ID(), node.Boot(), f.id, f.boot+1)
	}
	state := node.State()
	if state.Version != 26 || state.Generation != 1 || len(state.Nodes()) != 3 || len(state.Voters()) != 3 {
		t.Errorf("%s: version %d of generation %d has %d nodes and %d voters", f.dir, state.Version, state.Generation, len(state.Nodes()), len(state.Voters()))
	}
	for _, other := range formerNodes {
		id, err := wire.ParseNodeID(other.id)
		if err != nil {
			t.Fatal(err)
		}
		shard, _ := state.ShardOf(id)
		if slots := state.SlotsOf(shard.ID).String(); slots != other.slots {
			t.Errorf("%s: %s has slots %s, want %s", f.dir, other.dir, slots, other.slots)
		}
	}
	mark, marked := state.OpenSlotOf(12000)
	if target, _ := state.Shard(mark.Target); !marked || target.Primary.String() != formerNodes[1].id {
		t.Errorf("%s: slot 12000 is migrating to %v (%v), want node-2", f.dir, target.Primary, marked)
	}
}
