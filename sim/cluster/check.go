package cluster

import (
	"errors"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim"
)

// This file calls the checks at the right moments: inspect before a step's effects are carried out,
// checkOutput for each effect, and afterStep and checkReplication after them.

// afterStep checks the invariants that a step can break.
func (c *Cluster) afterStep(d *driver) {
	if c.Config.Unchecked {
		return
	}
	if d.data.policy != "" && !d.data.loading {
		d.recordStepEnd()
	}
	if c.standalone() {
		d.recordDatabaseSlots()
	}
	d.trackLosses()
	d.trackSyncs()
	d.checkUncommitted()
	d.checkGap()
	d.recordWallClock()
}

// checkReplication checks a node after a step, once the positions of its entries are known.
func (c *Cluster) checkReplication(d *driver) {
	if d.node.Replication() != nil {
		if err := d.checkReplicaData(); err != nil {
			c.World.Fail(sim.Violation, "replica data", err.Error())
			return
		}
		if err := c.checkInSync(d); err != nil {
			c.World.Fail(sim.Violation, "copies in sync", err.Error())
			return
		}
	}
	if err := d.checkLabels(); err != nil {
		c.World.Fail(sim.Violation, "labels", err.Error())
		return
	}
	if err := d.checkConfigDurable(); err != nil {
		c.World.Fail(sim.Violation, "durable configuration", err.Error())
	}
}

// refuses reports whether the node refuses its data.
func refuses(effects []core.Effect) bool {
	return slices.ContainsFunc(effects, func(e core.Effect) bool {
		return e.Err != nil && !errors.Is(e.Err, core.ErrBootReused)
	})
}

// inspect checks the result of a step before its effects are carried out.
func (d *driver) inspect(event core.Event, effects []core.Effect) {
	c := d.cluster
	if c.Config.Unchecked {
		return
	}
	if _, start := event.(*core.Start); start {
		c.checkStart(d)
	}
	if records, loaded := event.(*core.DataRecords); loaded && records.End && !refuses(effects) {
		c.checkLoaded(d)
	}
	if !c.reconfigures() {
		return
	}
	for i := range effects {
		if err := d.checkReplicable(&effects[i]); err != nil {
			c.World.Fail(sim.Violation, "replica data", err.Error())
		}
	}
}

// checkOutput checks that the node may emit an effect, and returns the name of the check that
// fails.
func (d *driver) checkOutput(effect *core.Effect) (check string, err error) {
	if err := d.checkBootDurable(effect.Kind); err != nil {
		return "boot record", err
	}
	if (effect.Kind != core.SendDatagram && effect.Kind != core.SendStream) || d.cluster.Config.Unchecked {
		return "", nil
	}
	return "durable promise", d.checkPromise(effect.Bytes)
}
