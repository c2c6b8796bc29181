package cluster

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/rdb"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// Invariant: a dump has exactly the keys that its node had when it began, and these are not those
// of an unfinished full sync. A restart from it finds those keys under the labels that they had. A
// primary that shuts down has saved all its keys.
//
// The dump's position is recorded here, and not read from the file. The checks on the choice of a
// primary (loss.go, check_promise_failover.go) treat it as the end of the node's log.

// dumpSource is a node's state when it began a dump.
type dumpSource struct {
	node    topology.NodeID
	cluster wire.ClusterID
	shard   topology.ShardID
	// position is that of the keys in the shard's history. If unsent is set, it lacks the writes of
	// that step.
	position replication.Position
	unsent   bool
	labels   keyspace.Labels
	// slots are the slots that the dump must have.
	slots  slots.Set
	ledger *ledger
	offset int
	// wall is the node's time then, and loadedAt its time when it last loaded the file.
	wall, loadedAt int64
}

// recordDump is called when the node executes a command, which may be the driver's SYNC.
func (d *driver) recordDump(client core.ClientID, ordinal uint64) {
	if !d.dump.fetching || client != d.dump.client || ordinal != dumpOrdinal {
		return
	}
	node := d.node
	own, _ := node.State().ShardOf(node.ID())
	s := dumpSource{
		node: node.ID(), cluster: node.State().Cluster, shard: own.ID, labels: node.Space().Labels(), slots: slots.All(),
		position: d.dumpedIn(own.ID), unsent: node.Withholds(), ledger: &d.ledger, offset: len(d.ledger.bytes), wall: node.Wall(),
	}
	keepsStaged := !keepsData(d.data.policy) && node.State().Format() >= topology.Format4
	for r, label := range s.labels.In(allSlots) {
		if label.State == keyspace.Staged && !keepsStaged {
			var staged slots.Set
			staged.AddRange(r)
			s.slots = s.slots.Subtract(staged)
		}
	}
	switch repl := node.Replication(); {
	case own.Revision == 0:
		s.position = replication.Position{}
	case repl != nil && repl.Incomplete():
		s.ledger = nil
	case repl != nil && repl.Applied().Epoch > 0:
		s.position = repl.Applied()
	}
	d.dump.next.dumpSource = s
}

// dumpedIn returns the position of the node's keys in a shard's history while they are those of the
// dump that it has loaded, and otherwise zero.
func (d *driver) dumpedIn(shard topology.ShardID) replication.Position {
	file := d.dump.loaded
	if file == nil || file.shard != shard || len(d.ledger.bytes) > 0 {
		return replication.Position{}
	}
	return file.position
}

// orDump returns the end of the node's log, or the position of its dump if that is all it has.
func (d *driver) orDump(end replication.Position) replication.Position {
	repl := d.node.Replication()
	if end.Epoch > 0 || repl.Incomplete() || d.dump.loaded == nil {
		return end
	}
	if at := d.dumpedIn(repl.Shard().ID); at.Epoch > 0 {
		return at
	}
	return end
}

// read returns the keys that have not expired by wall, and the file's origin.
func (f *dumpFile) read(wall int64) (contents model.Contents, origin rdb.Origin, err error) {
	contents = model.Contents{}
	var mutations []byte
	reader := rdb.NewFileReader(bytes.NewReader(f.bytes), int64(len(f.bytes)))
	reader.Wanted, reader.Wall = slots.All(), wall
	reader.OnOrigin = func(o rdb.Origin) { origin = o }
	err = reader.Read(func(m *keyspace.Mutation) error {
		if m.Kind != keyspace.SetLibraries {
			mutations = m.Append(mutations)
		}
		return nil
	})
	if err == nil {
		err = contents.Replay(mutations)
	}
	return contents, origin, err
}

// checkDump checks a dump that has just been saved.
func (d *driver) checkDump(f *dumpFile) {
	if d.cluster.Config.Unchecked {
		f.node, f.cluster = d.node.ID(), d.node.State().Cluster
		return
	}
	if err := f.check(); err != nil {
		d.cluster.World.Fail(sim.Violation, "dump", fmt.Sprintf("the dump of %s: %v", d.host.Name(), err))
	}
}

func (f *dumpFile) check() error {
	if f.ledger == nil {
		return fmt.Errorf("it is of an unfinished full sync")
	}
	contents, origin, err := f.read(0)
	if err != nil {
		return err
	}
	named := replication.Position{Epoch: origin.Epoch, Number: origin.Number}
	if f.unsent && precedes(f.position, named) {
		f.position = named
	}
	if named != f.position {
		return fmt.Errorf("it names the position %v, but its keys are those at %v", named, f.position)
	}
	labeled := keyspace.New(1)
	if origin.Labels.Kind != keyspace.SetLabels {
		return fmt.Errorf("it has no labels")
	}
	labeled.Apply(origin.Labels)
	for r, was := range f.labels.In(allSlots) {
		for part, is := range labeled.Labels().In(r) {
			if is != was && f.slots.Contains(part.First) {
				return fmt.Errorf("it labels the slots %v as %v, but they are %v", part, is, was)
			}
		}
	}
	return compareSnapshot(contents, f.ledger.at(f.offset), &f.slots, f.wall)
}

// checkLoadedDump is checkLoaded for a node that saves dumps.
func (c *Cluster) checkLoadedDump(d *driver) {
	d.ledger.base, d.ledger.checkpoints = model.Contents{}, []checkpoint{{}}
	c.data.ledgers[d.index] = &d.ledger
	if f := d.dump.loaded; f != nil {
		own, _ := d.newestState().ShardOf(d.node.ID())
		d.labels.inherited = f.shard != own.ID
		if err := d.compareWithDump(f); err != nil {
			c.World.Fail(sim.Violation, "loaded data", fmt.Sprintf("%s restarted from its dump: %v", d.host.Name(), err))
			return
		}
	}
	d.allowLossAlone(false)
}

func (d *driver) compareWithDump(f *dumpFile) (err error) {
	if d.ledger.base, _, err = f.read(f.loadedAt); err != nil {
		return err
	}
	if err := d.ledger.check(d.node.Space()); err != nil {
		return err
	}
	saved, dumped := f.ledger.at(f.offset), d.cluster.data.dumped
	//unordered: each key is handled independently
	for key, loaded := range d.ledger.base {
		if loaded.Digest() == saved[key].Digest() {
			continue
		}
		if dumped[key] == nil {
			dumped[key] = map[uint64]uint64{}
		}
		dumped[key][loaded.Digest()] = saved[key].Digest()
	}
	// A primary that is alone may already have brought the labels up to date. It must then have
	// deleted the keys of each copy that has ended.
	occupied, labels := d.node.Space().Occupied(), d.node.Space().Labels()
	for slot, ok := occupied.Next(0); ok; slot, ok = occupied.Next(slot + 1) {
		if was, is := f.labels.At(slot), labels.At(slot); was.Epoch != is.Epoch && was.Recoveries == is.Recoveries {
			return fmt.Errorf("the keys of slot %d were %v, and are now %v", slot, was, is)
		}
	}
	return nil
}

// checkLastDump checks a node that has just decided to shut down.
func (d *driver) checkLastDump() {
	f := d.cluster.data.dumps[d.index]
	if !d.savesDumps() || d.cluster.Config.Unchecked || d.isReplica() || len(d.ledger.bytes) == 0 {
		return
	}
	if repl := d.node.Replication(); repl != nil && repl.Incomplete() {
		return
	}
	if f == nil || f.ledger != &d.ledger || f.offset < len(d.ledger.bytes) {
		d.cluster.World.Fail(sim.Violation, "dump", d.host.Name()+" shuts down with changes that are not in its dump")
	}
}

// hasOnlyDumps reports whether no running member of a shard has a log, in memory or on disk.
func (c *Cluster) hasOnlyDumps(shard *topology.Shard) bool {
	return !slices.ContainsFunc(shard.Members, func(id topology.NodeID) bool {
		d := c.latestBoot(id)
		_, known := d.logEnd()
		return known && !d.node.Replication().Incomplete() && d.node.Replication().End().Epoch > 0
	})
}
