package cluster

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// A driver is its node's observer: it notes which command was executed when, and whose each effect is. Histories are judged with that.

// Executed implements core.Observer.
func (d *driver) Executed(client core.ClientID, ordinal uint64) {
	if log := d.logOf(client); slices.Contains(d.drained, client) && (log == nil || log.command(ordinal).executed == 0) { // else it has waited meanwhile
		d.cluster.World.Fail(sim.Violation, "held client", fmt.Sprintf("%s executes commands of a client that has not been rid of its replies", d.host.Name()))
	}
	if !d.node.FinishesScript() {
		d.latestLog = d.logOf(client)
	}
	d.showLosses()
	if d.node.State() != d.cluster.claims[d.index].state && !d.cluster.Config.Unchecked { // before anybody changes what has come
		if check, err := d.cluster.checkClaims(d); err != nil {
			d.cluster.World.Fail(sim.Violation, check, err.Error())
		}
	}
	if o := d.received[client]; o != nil {
		if o.executes(d.node.State()); o.executed == 1 {
			d.noteUnasked(o.words)
		}
	}
	if log := d.logOf(client); log != nil {
		log.command(ordinal).executed = d.cluster.history.instant(d.cluster.World.Now())
		if a := log.messages[ordinal]; a != nil {
			d.publishes(a)
		}
		if log.noting {
			at := note{ordinal: ordinal, by: d, effects: len(d.ledger.bytes), past: len(d.ledger.bytes), wall: d.node.Wall()}
			if !d.node.Space().Hidden().Empty() {
				hidden := d.node.Space().Hidden()
				at.hidden = &hidden
			}
			log.notes = append(log.notes, at)
		}
	}
}

// Applied implements core.Observer.
func (d *driver) Applied(client core.ClientID, ordinal uint64, effect *keyspace.Effect) {
	d.noteRecord()
	d.noteShared()
	d.ledger.add(effect)
	if effect.Kind == keyspace.Delete { // a command may have keys expire that it does not name
		d.cluster.handovers.deletes(d, effect.Slot, effect.Key)
	}
	if d.cluster.history.revocable {
		if ordinal > 0 && !model.IsConsumerActivity(effect) {
			if log := d.logOfEffect(client); log != nil {
				did := log.command(ordinal)
				did.effective, did.effect = true, uint32(d.ledger.latest)
				if d.node.Replication() == nil { // else the other copies decide what becomes of it
					d.deed(deed{len(d.ledger.bytes), log, ordinal, effect.Slot})
				}
			}
		}
		return
	}
	if unseen := d.cluster.data.unseen[d.index]; len(unseen) > 0 {
		d.cluster.data.unseen[d.index] = slices.DeleteFunc(unseen, func(loss unseenLoss) bool { return d.replaces(effect, ordinal, &loss) })
	}
	if ordinal == 0 {
		d.ownEffect(effect)
		return
	}
	if effect.Kind == keyspace.FlushAll || effect.Kind == keyspace.FlushSlot {
		d.flushed(effect)
	} else if err := d.checkWritten(effect); err != nil {
		d.cluster.World.Fail(sim.Violation, "slot written", err.Error())
	}
	if log := d.logOfEffect(client); log != nil && !model.IsConsumerActivity(effect) {
		did := log.command(ordinal)
		did.effective, did.effect = true, uint32(d.ledger.latest)
		d.deed(deed{len(d.ledger.bytes), log, ordinal, effect.Slot})
		if log.noting {
			log.notes[len(log.notes)-1].past = len(d.ledger.bytes)
		}
	}
}

// logOfEffect returns the log of the connection whose command has an effect.
func (d *driver) logOfEffect(client core.ClientID) *connectionLog {
	if d.node.FinishesScript() {
		return d.latestLog
	}
	return d.logOf(client)
}

// logOf returns the log of a client's connection, or nil while the client has not named it.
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
