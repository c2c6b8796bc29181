package node

import (
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
	"github.com/ember-cluster/ember/storage/disksim"
)

// crashCheck simulates power losses on copies of a node's disk during the chaos phase, after every
// event that changed the disk or the used boot number. A bug is thus found without a crash at just
// the right moment. Each round tries only the new crash points: the boundaries between disk
// operations, and the middle of each append.
type crashCheck struct {
	seen     disksim.Counters
	usedBoot uint64
	// units is how much of the unsynced data has been tried.
	units int
}

// tryCrashPoints tries a node's new crash points.
func (g *Group) tryCrashPoints(index int) error {
	r, disk := &g.crashChecks[index], g.env.Hosts[index].SimulatedDisk()
	if !g.env.InChaos() || !g.env.Hosts[index].Up() ||
		(disk.Counters() == r.seen && g.env.Facts.UsedBoots[index] == r.usedBoot) {
		return nil
	}
	if g.env.Facts.Oracle.Excuses(spec.SyncedData, g.env.Facts.NodeCase(index)) {
		return nil
	}
	synced := disk.Counters().Syncs != r.seen.Syncs
	r.seen = disk.Counters()
	r.usedBoot = g.env.Facts.UsedBoots[index]
	if synced {
		r.units = -1 // the sync has renumbered the units
	}
	boundaries := disk.CrashBoundaries()
	for i, units := range boundaries {
		if units <= r.units {
			continue
		}
		points := []int{units}
		if i > 0 && units > boundaries[i-1]+1 { // in the middle of an append
			points = append(points, (units+boundaries[i-1])/2)
		}
		for _, point := range points {
			clone := disk.Clone()
			clone.CrashAt(point)
			crash := fmt.Sprintf("a crash that keeps %d of %d unsynced units", point, boundaries[len(boundaries)-1])
			if err := g.Revive(index, clone, crash); err != nil {
				return fmt.Errorf("after %s: %w", crash, err)
			}
		}
	}
	r.units = boundaries[len(boundaries)-1]
	return nil
}

// Revive starts a second node on a copy of a running one's disk, and reports it to the checks. It
// returns an error if that node refuses to start.
func (g *Group) Revive(index int, disk *disksim.Disk, crash string) error {
	recovered, _, err := recoverLog(disk, g.settings.LogSegment, 1)
	if err != nil {
		return err
	}
	options, revived := g.Options(index), &facts.Revival{Crash: crash, Initial: g.env.Initial}
	options.Random = random.New(1)
	options.Marks = nil
	options.Observer = &offlineObserver{Ledger: &revived.Ledger}
	node, err := core.New(options, recovered)
	if err != nil {
		return err
	}
	revived.ID = node.ID()
	revived.Boot = node.Boot()
	revived.State = node.State()
	d := g.nodes[index]
	if err := d.loadRevived(disk, node, revived); err != nil {
		return err
	}
	d.facts.Revived.Emit(revived)
	return nil
}

// loadRevived loads the second node's data from its disk.
func (d *driver) loadRevived(disk *disksim.Disk, node *core.Node, revived *facts.Revival) error {
	if !KeepsData(d.data.policy) || d.data.loading {
		return nil
	}
	event := &core.DataRecords{First: 1, End: true}
	log, err := openDataLog(disk, d.group.settings.LogSegment, 1, func(position uint64, record []byte) {
		if len(event.Records) == 0 {
			event.First = position
		}
		event.Records = append(event.Records, record)
	})
	if err != nil {
		return err
	}
	event.Last = log.Last()
	at := core.Clock{Now: d.host.Now(), Wall: d.host.Wall()}
	node.Step(at, &core.Start{})
	for _, effect := range node.Step(at, event) {
		if effect.Err != nil {
			return effect.Err
		}
	}
	revived.Data = node.Space()
	revived.Last = event.Last
	return nil
}

// offlineObserver is the core.Observer of a node that has no clients or peers.
type offlineObserver struct {
	*facts.Ledger
	// version is that of the last committed configuration.
	version uint64
}

func (*offlineObserver) Executed(core.ClientID, uint64) {}

func (o *offlineObserver) Applied(_ core.ClientID, _ uint64, mutation *keyspace.Mutation) {
	o.Add(mutation)
}

func (o *offlineObserver) Decided(_ topology.Command, _, after *topology.State) {
	o.version = after.Version
}
