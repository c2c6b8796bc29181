package node

import (
	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// The driver is its node's core.Observer. It records when each command was executed and which
// command caused each mutation, for the checks on the history.

// followSettings keeps the settings in the facts current. An unchecked run needs them too, because
// they decide what it waits for.
func (d *driver) followSettings(options *core.Options) {
	d.facts.Settings = *options.Settings
	reconfigure := options.Reconfigure
	options.Reconfigure = func(changed *settings.Settings) error {
		d.facts.SettingsChange.Emit(changed)
		d.facts.Settings = *changed
		return reconfigure(changed)
	}
}

// Executed implements core.Observer.
func (d *driver) Executed(client core.ClientID, ordinal uint64) {
	if d.dump.fetching && client == d.dump.client && ordinal == dumpOrdinal {
		d.identifyDump()
		d.facts.DumpBegins.Emit(struct{}{})
	}
	d.facts.Execute(client, ordinal, d.logOf(client))
}

// Refused is called by the node when it redirects or refuses a command.
func (d *driver) Refused(client core.ClientID, ordinal uint64, err error) {
	d.facts.Refuses.Emit(facts.Refusal{Client: client, Ordinal: ordinal, Err: err})
}

// Applied implements core.Observer.
func (d *driver) Applied(client core.ClientID, ordinal uint64, mutation *keyspace.Mutation) {
	d.traceMutation(mutation, ordinal)
	var log *facts.Connection
	if ordinal > 0 && !d.node.ScriptSuspended() {
		log = d.logOf(client)
	}
	d.facts.Apply(client, ordinal, log, mutation)
}

// AppliedMetadata is called by the node for a mutation of no key.
func (d *driver) AppliedMetadata(mutation *keyspace.Mutation) { d.facts.ApplyMetadata(mutation) }

// logOf returns the log of a client's connection, or nil until the client has named it.
func (d *driver) logOf(client core.ClientID) *facts.Connection {
	log := &d.conns.logs[client]
	if *log == nil {
		if name := d.node.ClientName(client); name != "" {
			*log = d.env.Connection(name)
			(*log).By = d.facts
		}
	}
	return *log
}

// Proposed is called by the node when it proposes a change.
func (d *driver) Proposed(change topology.Command) { d.facts.Proposes.Emit(change) }

// Decided implements core.Observer.
func (d *driver) Decided(command topology.Command, before, after *topology.State) {
	if d.node == nil || after == before {
		return
	}
	change := &facts.Change{By: d.facts, Command: command, Before: before, After: after}
	d.facts.Decides.Emit(change)
	d.env.Facts.Commit(change)
}
