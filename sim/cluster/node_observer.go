package cluster

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// The driver is its node's core.Observer. It records when each command was executed and which
// command caused each mutation, for the checks on the history.

// observe makes the driver the observer of the node that will be created with these options.
func (d *driver) observe(options *core.Options) {
	options.Observer, d.settings, d.monitor = d, settings.Default(), newMonitor(d, options)
	if options.Settings != nil {
		d.settings = *options.Settings
	}
	reconfigure := options.Reconfigure
	options.Reconfigure = func(changed *settings.Settings) error {
		d.trackLosses()
		d.monitor.beforeNewSettings()
		d.settings = *changed
		return reconfigure(changed)
	}
}

// Executed implements core.Observer.
func (d *driver) Executed(client core.ClientID, ordinal uint64) {
	d.monitor.executed(client, ordinal)
	d.recordDump(client, ordinal)
	// otherwise the command had been blocked
	if log := d.logOf(client); slices.Contains(d.drained, client) && (log == nil || log.command(ordinal).executed == 0) {
		d.cluster.World.Fail(sim.Violation, "held client", fmt.Sprintf("%s executed a command of a client whose output has not drained", d.host.Name()))
	}
	if !d.node.ScriptSuspended() {
		d.recordSuspension()
		d.latestLog, d.latestOrdinal = d.logOf(client), ordinal
	}
	d.trackLosses()
	if d.node.State() != d.cluster.claims[d.index].state && !d.cluster.Config.Unchecked {
		if check, err := d.cluster.checkClaims(d); err != nil {
			d.cluster.World.Fail(sim.Violation, check, err.Error())
		}
	}
	if o := d.received[client]; o != nil {
		if o.executes(d.node.State()); o.executed == 1 {
			d.recordUnasked(o.words)
			d.recordTakeover(o.words)
		}
	}
	e := d.addEvent(eventCommand, d.cluster.history.instant(d.cluster.World.Now()))
	if !d.node.ScriptSuspended() {
		d.latestAt = e.at
	}
	if log := d.logOf(client); log != nil {
		did := log.command(ordinal)
		if did.blockedAt = 0; did.executed > 0 && !d.mayExecute() {
			did.blockedAt, did.blockedWall = did.executed, did.wall
		}
		did.executed, did.wall = e.at, e.wall
		if a := log.messages[ordinal]; a != nil {
			d.recordPublish(a)
		}
		if log.snapshot != nil {
			log.snapshot.node.record(d)
		}
		if log.snapshotting {
			at := commandSnapshot{ordinal: ordinal, by: d, before: len(d.ledger.bytes), after: len(d.ledger.bytes), wall: d.node.Wall()}
			if !d.node.Space().Hidden().Empty() {
				hidden := d.node.Space().Hidden()
				at.hidden = &hidden
			}
			log.snapshots = append(log.snapshots, at)
		}
	}
}

// recordSuspension records whether the latest command has yet to finish.
func (d *driver) recordSuspension() {
	if d.latestLog != nil {
		d.latestLog.command(d.latestOrdinal).unfinished = d.node.ScriptSuspended()
	}
}

// Applied implements core.Observer.
func (d *driver) Applied(client core.ClientID, ordinal uint64, mutation *keyspace.Mutation) {
	d.traceMutation(mutation, ordinal)
	d.monitor.applied(client, ordinal, mutation)
	d.recordOldFormat(mutation)
	d.recordMidStep()
	d.recordReplicated()
	d.recordExpiryTime(mutation.ExpireAt)
	if ordinal == 0 && mutation.Kind == keyspace.FlushSlot {
		if err := d.checkFlushed(mutation.Slot); err != nil {
			d.cluster.World.Fail(sim.Violation, "labels", err.Error())
		}
	}
	if mutation.Kind == keyspace.Publish {
		d.recordPublished(mutation)
		return
	}
	if ordinal == 0 {
		d.recordMutation(mutation, 0)
		return
	}
	d.recordMutation(mutation, d.latestAt)
	if d.isReplica() { // CLUSTER RESET drops a replica's data
		return
	}
	if mutation.Kind != keyspace.FlushAll && mutation.Kind != keyspace.FlushSlot {
		if err := d.checkWritten(mutation); err != nil {
			d.cluster.World.Fail(sim.Violation, "slot written", err.Error())
		}
	}
	if log := d.logOfEffect(client); log != nil && !model.IsConsumerActivity(mutation) {
		did := log.command(ordinal)
		if did.effective {
			if err := d.checkWholeCommand(int(did.effect)); err != nil {
				d.cluster.World.Fail(sim.Violation, "replica data", err.Error())
			}
		}
		did.effective, did.effect = true, uint32(d.ledger.latest)
		if log.snapshotting {
			log.snapshots[len(log.snapshots)-1].after = len(d.ledger.bytes)
		}
	}
}

// logOfEffect returns the log of the connection whose command causes the current mutation.
func (d *driver) logOfEffect(client core.ClientID) *connectionLog {
	if d.node.ScriptSuspended() {
		return d.latestLog
	}
	return d.logOf(client)
}

// logOf returns the log of a client's connection, or nil until the client has named it.
func (d *driver) logOf(client core.ClientID) *connectionLog {
	log := &d.conns.logs[client]
	if *log == nil {
		if name := d.node.ClientName(client); name != "" {
			*log = d.cluster.history.log(name)
			(*log).by = d
		}
	}
	return *log
}
