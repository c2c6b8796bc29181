package core

import (
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/internal/store"
)

// This file connects the parts of Node, which are listed in node.go.

// connectParts gives each part the pointers that it needs. No part holds the *Node, so its fields
// show what its methods depend on. It overwrites the parts, so New calls it before it uses them.
func (n *Node) connectParts() {
	o := &n.options
	e := &env.Env{
		At: &n.at, Settings: &n.settings, Space: n.space, Cluster: n.cluster, Replies: &n.out,
		Counters: &n.counters, Dirty: &n.dirty, Random: o.Random, Marks: o.Marks, Points: o.Points,
	}
	n.access = newAccess(&n.options, &n.settings)
	n.clients = clientTable{options: &n.options, sessions: n.sessions, settings: &n.settings}
	n.blocking = blocking{clients: &n.clients, dirty: &n.dirty, slots: &n.slots}
	n.pushes = pushes{counters: &n.counters, out: &n.out, dirty: &n.dirty}
	n.stopwatch = stopwatch{
		at: &n.at, context: &n.context, options: &n.options, settings: &n.settings,
	}
	n.rates = rates{at: &n.at, counters: &n.counters}
	n.expiry = activeExpiry{at: &n.at, options: &n.options, space: n.space}
	n.memory = memoryLimit{
		options: &n.options, settings: &n.settings, space: n.space, clients: &n.clients,
	}
	n.store.Init(e, storeHost{n}, store.Options{
		DataLog: o.DataLog, RecordBytes: o.RecordBytes, Unpersisted: o.Limits.Unpersisted, System: o.System,
		Replication: o.Replication, SaveDiscarded: o.SaveDiscarded,
	})
	n.saves = saves{
		at: &n.at, context: &n.context, counters: &n.counters, options: &n.options,
		settings: &n.settings, store: &n.store, dirty: &n.dirty,
	}
	n.scripts = scriptRunner{host: scriptHost{n}, options: &n.options, space: n.space}
	n.libraries = librarySender{cluster: n.cluster, space: n.space, store: &n.store, slots: &n.slots}
	n.slots = slotRoles{cluster: n.cluster, view: &n.view}
	n.finisher = slotFinisher{at: &n.at, cluster: n.cluster, slots: &n.slots}
	n.handover = handover{cluster: n.cluster, slots: &n.slots}
	n.takeovers = slotTakeovers{cluster: n.cluster, proposer: &n.proposer}
	n.purgeChecks = purgeChecks{
		at: &n.at, cluster: n.cluster, options: &n.options,
		store: &n.store,
	}
	n.blockedSlots = blockedSlots{at: &n.at, migration: n.migration, store: &n.store}
	n.proposer = proposer{cluster: n.cluster}
	n.heldMessages = heldMessages{
		counters: &n.counters, options: &n.options,
		store: &n.store, publisher: &n.publisher,
	}
}
