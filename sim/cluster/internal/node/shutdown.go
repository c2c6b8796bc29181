package node

import (
	"errors"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// stop handles the node's request to stop. After SHUTDOWN, or in order to restart, the node shuts
// down cleanly as in embernode: it gets no more input, and exits once its logs are synced.
func (d *driver) stop(reason error) {
	switch {
	case reason != nil && !errors.Is(reason, core.ErrBootReused):
		d.env.Facts.SetStartError(d.index, facts.BadDataError{Reason: reason})
		d.host.Crash(reason.Error())
	case !d.stopping:
		d.stopping = true
		d.env.RecordStop(d.index)
		d.host.After(0, tokenShutdown)
	}
}

// handleStopping handles an event while the node shuts down.
func (d *driver) handleStopping(e *sim.Event) {
	switch {
	case e.Kind != sim.EventTimer:
		return
	case e.Token == tokenShutdown:
		d.step(&core.Shutdown{})
		d.nodeLog.finish()
		d.data.finish()
	case !d.logTimer(e.Token):
		return
	}
	if d.nodeLog.done() && d.data.done() {
		d.env.KeepDown(d.index)
		d.host.Crash("stopped")
	}
}

// MayBeDeparting reports whether this boot may still be handing over for a SHUTDOWN. The operator
// does not wait for that if it loses its connection.
func (d *driver) MayBeDeparting() bool {
	since := max(d.began, d.env.Now()-d.group.settings.ShutdownTimeout)
	return d.group.hooks.AwaitsShutdown(d.index, since)
}
