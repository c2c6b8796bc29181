package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/internal/spec"
	"github.com/ember-cluster/ember/storage/disksim"
)

// Invariant: wherever the power fails, the node recovers with its identity, its configuration, an
// unused boot number, and the data as of the last record on disk.

// crashCheck simulates power losses on copies of a node's disk during the chaos phase, after every
// event that changed the disk or the used boot number. A bug is thus found without a crash at just
// the right moment. Each round tries only the new crash points: the boundaries between disk
// operations, and the middle of each append.
type crashCheck struct {
	seen     disksim.Counters
	usedBoot uint64
	// units is how much of the unsynced data has been tried.
	units int
	// trials counts the simulated crashes.
	trials int
}

// checkCrashPoints tries a node's new crash points.
func (c *Cluster) checkCrashPoints(index int) error {
	r, disk := &c.crashChecks[index], c.hosts[index].SimulatedDisk()
	if c.World.Now() >= c.Config.Chaos || !c.hosts[index].Up() ||
		(disk.Counters() == r.seen && c.usedBoots[index] == r.usedBoot) {
		return nil
	}
	if c.oracle.Excuses(spec.SyncedData, c.nodeCase(index)) {
		return nil
	}
	synced := disk.Counters().Syncs != r.seen.Syncs
	r.seen = disk.Counters()
	r.usedBoot = c.usedBoots[index]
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
			r.trials++
			if err := c.checkRecovers(index, clone); err != nil {
				return fmt.Errorf("after a crash that keeps %d of %d unsynced units: %w",
					point, boundaries[len(boundaries)-1], err)
			}
		}
	}
	r.units = boundaries[len(boundaries)-1]
	return nil
}

// checkRecovers starts a second node on disk and compares it with the running one.
func (c *Cluster) checkRecovers(index int, disk *disksim.Disk) error {
	recovered, _, err := recoverLog(disk, c.Config.LogSegment, 1)
	if err != nil {
		return err
	}
	options, revived := c.nodeOptions(index), &ledger{}
	options.Random = random.New(1)
	options.Marks = nil
	options.Observer = revived
	node, err := core.New(options, recovered)
	switch {
	case err != nil:
		return err
	case node.ID() != c.ids[index]:
		return fmt.Errorf("the node recovers with ID %v instead of %v", node.ID(), c.ids[index])
	case node.Boot() <= c.usedBoots[index]:
		return fmt.Errorf("the node recovers as boot %d after it already used boot %d", node.Boot(), c.usedBoots[index])
	case node.State().String() != c.initial.String() && node.State().Version <= c.initial.Version:
		return fmt.Errorf("the node recovers with the configuration\n%v instead of\n%v", node.State(), c.initial)
	}
	return c.checkDataRecovers(index, disk, node, revived)
}

// checkDataRecovers loads the second node's data from disk and compares them with the running
// node's ledger.
func (c *Cluster) checkDataRecovers(index int, disk *disksim.Disk, node *core.Node, revived *ledger) error {
	d := c.nodes[index]
	if !keepsData(d.data.policy) || d.data.loading {
		return nil
	}
	event := &core.DataRecords{First: 1, End: true}
	log, err := openDataLog(disk, c.Config.LogSegment, 1, func(position uint64, record []byte) {
		if len(event.Records) == 0 {
			event.First = position
		}
		event.Records = append(event.Records, record)
	})
	if err != nil {
		return err
	}
	event.Last = log.Last()
	if err := c.checkSynced(d, event.Last); err != nil {
		return err
	}
	at := core.Clock{Now: d.host.Now(), Wall: d.host.Wall()}
	node.Step(at, &core.Start{})
	for _, effect := range node.Step(at, event) {
		if effect.Err != nil {
			return effect.Err
		}
	}
	if _, _, _, err := d.ledger.match(event.Last, revived.Bytes, node.Space()); err != nil {
		return fmt.Errorf("with its data log ending at record %d: %w", event.Last, err)
	}
	return nil
}

// A ledger can be the observer of a node that has no clients or peers.

// Executed implements core.Observer.
func (l *ledger) Executed(core.ClientID, uint64) {}

// Applied implements core.Observer.
func (l *ledger) Applied(_ core.ClientID, _ uint64, mutation *keyspace.Mutation) { l.Add(mutation) }

// Decided implements core.Observer.
func (l *ledger) Decided(topology.Command, *topology.State, *topology.State) {}
