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
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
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
	// position is where the keys stand in the shard's log. unsent is set if the keys also include
	// writes that were not replicated yet, so that the file may name a later position.
	position replication.Position
	unsent   bool
	labels   keyspace.Labels
	// labeled is set if the cluster had labels. Otherwise the dump names no origin, and a node
	// takes from it only the keys of its own slots and of unassigned ones.
	labeled bool
	// unclaimed is set if the node loaded its keys from a dump without labels, and has not labeled
	// them yet. The new dump may then omit the origin too.
	unclaimed bool
	// databases has the slot of each database. It is nil in cluster mode.
	databases []slots.Slot
	// imported are the slots that still belong to a migration's source. Their keys are optional.
	imported slots.Set
	// slots are the slots that the dump must have.
	slots  slots.Set
	ledger *ledger
	offset int
	// wall is the node's wall clock when the dump began, and loadedAt when it last loaded the file.
	wall, loadedAt int64
	// taken are the slots whose keys the node had to take from the file when it last loaded it.
	taken slots.Set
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
		position: d.dumpedIn(own.ID), unsent: node.Withholds(), ledger: &d.ledger, offset: d.ledger.Len(), wall: node.Wall(),
		labeled: node.State().Labeled(), databases: d.databaseSlots(),
	}
	s.unclaimed = d.dump.loaded != nil && !d.dump.loaded.labeled && s.labels.IsZero()
	keepsStaged := !keepsData(d.data.policy) && node.State().Format() >= topology.Format4
	for r, label := range s.labels.In(facts.AllSlots) {
		if label.State == keyspace.Staged && !keepsStaged {
			var staged slots.Set
			staged.AddRange(r)
			s.slots = s.slots.Subtract(staged)
		}
	}
	// Without labels, only the configuration says which keys still belong to a migration's source.
	for _, m := range node.State().Migrations() {
		if !s.labeled && m.Target == own.ID && own.Primary == node.ID() {
			s.imported = s.imported.Union(m.Slots.Subtract(node.State().SlotsOf(own.ID)))
		}
	}
	s.slots = s.slots.Subtract(s.imported)
	switch repl := node.Replication(); {
	case own.Revision == 0, !s.labeled && (repl == nil || !repl.Incomplete()):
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
	if file == nil || file.shard != shard || d.ledger.Len() > 0 {
		return replication.Position{}
	}
	return file.position
}

// orDump returns end, which is the end of the node's log. If the node has no log but still has
// exactly the keys of a dump, it returns the position of that dump instead.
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

// databaseSlots returns the slot of each database, or nil in cluster mode.
func (d *driver) databaseSlots() (databases []slots.Slot) {
	for database := range d.node.State().Databases() {
		databases = append(databases, d.node.Space().DatabaseSlot(database))
	}
	return databases
}

// readDump returns the keys of an RDB file that lie in the wanted slots and have not expired by
// wall, and the file's origin. In standalone mode it names them by the slots in databases.
func readDump(file []byte, wanted slots.Set, wall int64, databases []slots.Slot) (model.Contents, rdb.Origin, error) {
	var origin rdb.Origin
	var mutations []byte
	reader := rdb.NewFileReader(bytes.NewReader(file), int64(len(file)))
	reader.Wanted = wanted
	reader.Wall = wall
	reader.Databases = len(databases)
	reader.OnOrigin = func(o rdb.Origin) { origin = o }
	err := reader.Read(func(m *keyspace.Mutation) error {
		if m.Kind == keyspace.SetLibraries {
			return nil
		}
		named := *m
		if len(databases) > 0 {
			named.Standalone = true
			named.Slot = databases[m.Slot]
		}
		mutations = model.Named(&named).Append(mutations)
		return nil
	})
	if err != nil {
		return nil, origin, err
	}
	contents := model.Contents{}
	return contents, origin, contents.Replay(mutations)
}

// checkDump checks a dump that has just been saved.
func (d *driver) checkDump(f *dumpFile) {
	if d.cluster.Config.Unchecked {
		f.node = d.node.ID()
		f.cluster = d.node.State().Cluster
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
	contents, origin, err := readDump(f.bytes, slots.All(), 0, f.databases)
	if err != nil {
		return err
	}
	if f.unclaimed && origin.Cluster != f.cluster {
		f.labeled = false
		f.position = replication.Position{}
	}
	named := replication.Position{Epoch: origin.Epoch, Number: origin.Number}
	if f.labeled && f.unsent && facts.Precedes(f.position, named) {
		f.position = named
	}
	if named != f.position {
		return fmt.Errorf("it names the position %v, but its keys are those at %v", named, f.position)
	}
	if f.labeled {
		if err := f.checkLabels(&origin); err != nil {
			return err
		}
	}
	//unordered: each key is handled independently
	for key := range contents {
		if f.imported.Contains(slots.Of([]byte(key))) {
			delete(contents, key)
		}
	}
	return compareSnapshot(contents, f.ledger.At(f.offset), &f.slots, f.wall)
}

func (f *dumpFile) checkLabels(origin *rdb.Origin) error {
	labeled := keyspace.New(1)
	if origin.Labels.Kind != keyspace.SetLabels {
		return fmt.Errorf("it has no labels")
	}
	labeled.Apply(origin.Labels)
	for r, was := range f.labels.In(facts.AllSlots) {
		for part, is := range labeled.Labels().In(r) {
			if is != was && f.slots.Contains(part.First) {
				return fmt.Errorf("it labels the slots %v as %v, but they are %v", part, is, was)
			}
		}
	}
	return nil
}

// checkLoadedDump is checkLoaded for a node that saves dumps.
func (c *Cluster) checkLoadedDump(d *driver) {
	d.ledger.Base = model.Contents{}
	d.ledger.checkpoints = []checkpoint{{}}
	c.data.ledgers[d.index] = &d.ledger
	if f := d.dump.loaded; f != nil {
		own, _ := d.facts.Newest().ShardOf(d.node.ID())
		d.labels.inherited = f.shard != own.ID
		if err := d.compareWithDump(f); err != nil {
			c.World.Fail(sim.Violation, "loaded data", fmt.Sprintf("%s restarted from its dump: %v",
				d.host.Name(), err))
			return
		}
	}
	d.allowLossAlone(false)
}

func (d *driver) compareWithDump(f *dumpFile) (err error) {
	// A restart undoes SWAPDB's permutation of the slots, and moves the keys instead.
	databases := slices.Sorted(slices.Values(f.databases))
	d.ledger.Base, _, err = readDump(f.bytes, f.taken, f.loadedAt, databases)
	if err != nil {
		return err
	}
	if err := d.ledger.Compare(d.node.Space()); err != nil {
		return err
	}
	saved := f.ledger.At(f.offset)
	//unordered: each key is handled independently
	for key, loaded := range d.ledger.Base {
		if loaded.Digest() == saved[key].Digest() || !model.InFirstDatabase(key) {
			continue
		}
		d.cluster.facts.Reloaded.Emit(facts.Reloaded{Key: key, Saved: saved[key].Digest(), Loaded: loaded.Digest()})
	}
	if !f.labeled {
		return nil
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

// slotsTaken returns the slots whose keys a node with a configuration must load from its dump.
func (f *dumpFile) slotsTaken(state *topology.State) slots.Set {
	taken := slots.All()
	own, _ := state.ShardOf(f.node)
	for _, other := range state.Shards() {
		if !f.labeled && other.ID != own.ID {
			taken = taken.Subtract(state.SlotsOf(other.ID))
		}
	}
	return taken
}

// checkLastDump checks a node that has just decided to shut down.
func (d *driver) checkLastDump() {
	f := d.cluster.data.dumps[d.index]
	if !d.savesDumps() || d.cluster.Config.Unchecked || d.facts.IsReplica() || d.ledger.Len() == 0 {
		return
	}
	if repl := d.node.Replication(); repl != nil && repl.Incomplete() {
		return
	}
	if f == nil || f.ledger != &d.ledger || f.offset < d.ledger.Len() {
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
