package cluster

import (
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim"
)

// refuses reports whether one of the effects is an error.
func refuses(effects []core.Effect) bool {
	return slices.ContainsFunc(effects, func(e core.Effect) bool { return e.Err != nil })
}

// inspect looks at what a Step has come to before anybody else sees it.
func (d *driver) inspect(event core.Event, effects []core.Effect) {
	c := d.cluster
	if c.Config.Unchecked {
		return
	}
	if _, start := event.(*core.Start); start {
		c.begins(d)
	}
	if records, loaded := event.(*core.DataRecords); loaded && records.End && !refuses(effects) {
		c.loaded(d)
	}
	if err := d.checkAwake(); err != nil {
		c.World.Fail(sim.Violation, "accuracy", err.Error())
	}
	if !c.reconfigures() {
		return
	}
	for i := range effects {
		if err := d.checkInForceByNow(&effects[i]); err != nil {
			c.World.Fail(sim.Violation, "acknowledged change", err.Error())
		}
	}
}
