package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/storage/disksim"
)

// Invariant: wherever the power fails, the node recovers with its identity, its configuration, an
// unused boot number, and the data as of the last record on disk.

// rehearsal tries, while faults may strike, what would come of a node if it lost power now: on a
// copy of its disk, after every event that has changed the disk or has made the node speak. So no
// crash has to come at the right moment. What was tried before is not tried again: each time the
// crash comes at the new boundaries between operations on the disk, and within the new ones.
type rehearsal struct {
	seen   disksim.Counters
	spoken uint64
	// units is how much of what is not synced has been tried.
	units int
	// trials counts the crashes.
	trials int
}

// rehearse lets a node lose power wherever that has not been tried yet.
func (c *Cluster) rehearse(index int) error {
	r, disk := &c.rehearsals[index], c.hosts[index].SimulatedDisk()
	if c.World.Now() >= c.Config.Chaos || !c.hosts[index].Up() || c.hit(index) || disk.Counters() == r.seen && c.spoken[index] == r.spoken {
		return nil
	}
	synced := disk.Counters().Syncs != r.seen.Syncs
	r.seen, r.spoken = disk.Counters(), c.spoken[index]
	if synced {
		r.units = -1 // there are others before them now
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
			if err := c.comesBack(index, clone); err != nil {
				return fmt.Errorf("a crash now would keep %d of %d units that are not synced: %w", point, boundaries[len(boundaries)-1], err)
			}
		}
	}
	r.units = boundaries[len(boundaries)-1]
	return nil
}

// comesBack starts a node on a disk, as if it were that of a host, and compares.
func (c *Cluster) comesBack(index int, disk *disksim.Disk) error {
	recovered, _, err := recoverLog(disk, c.Config.LogSegment, 1)
	if err != nil {
		return err
	}
	options, revived := c.nodeOptions(index), &ledger{}
	options.Random, options.Marks, options.Observer = random.New(1), nil, revived
	node, err := core.New(options, recovered)
	switch {
	case err != nil:
		return err
	case node.ID() != c.ids[index]:
		return fmt.Errorf("it is %v, and was %v", node.ID(), c.ids[index])
	case node.Boot() <= c.spoken[index]:
		return fmt.Errorf("it starts as boot %d, and has spoken as %d", node.Boot(), c.spoken[index])
	case node.State().String() != c.state.String() && node.State().Version <= c.state.Version:
		return fmt.Errorf("its configuration is\n%v, and was\n%v", node.State(), c.state)
	}
	return c.dataComeBack(index, disk, node, revived)
}

// dataComeBack has a node load its data from a disk, and compares them with what the living one has
// had.
func (c *Cluster) dataComeBack(index int, disk *disksim.Disk, node *core.Node, revived *ledger) error {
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
	if err := c.checkPromised(d, event.Last); err != nil {
		return err
	}
	at := core.Clock{Now: d.host.Now(), Wall: d.host.Wall()}
	node.Step(at, &core.Start{})
	for _, effect := range node.Step(at, event) {
		if effect.Err != nil {
			return effect.Err
		}
	}
	if _, _, _, err := d.ledger.match(event.Last, revived.bytes, node.Space()); err != nil {
		return fmt.Errorf("with record %d of its data log: %w", event.Last, err)
	}
	return nil
}

// A ledger can be the observer of a node that nobody speaks to.

// Executed implements core.Observer.
func (l *ledger) Executed(core.ClientID, uint64) {}

// Applied implements core.Observer.
func (l *ledger) Applied(_ core.ClientID, _ uint64, effect *keyspace.Effect) { l.add(effect) }

// Decided implements core.Observer.
func (l *ledger) Decided(topology.Command, *topology.State, *topology.State) {}
