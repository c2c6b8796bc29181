package core

// This file connects the parts of Node, which are listed in node.go.

// dirtyFlags record work that one part has caused for others. The work is done later in the step,
// when no command is running.
type dirtyFlags struct {
	// cluster is set by anything that may have changed more than keys. advance runs the cluster
	// protocols only then, or when clusterDue has come, so ordinary commands do not pay for them.
	cluster bool
	// replies is set when parked replies may have become sendable.
	replies bool
	// admission is set when the role, the lease or the in-sync count changes. advance then retries
	// postponed clients.
	admission bool
	// pendingWork is set when runPendingWork has something to do after the current command.
	pendingWork bool
	// wakeNow is set when work arises too late in a step, so that another must follow at once.
	wakeNow bool
}

// connectParts gives each part the pointers that it needs. No part holds the *Node, so its fields
// show what its methods depend on. It overwrites the parts, so New calls it before it uses them.
func (n *Node) connectParts() {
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
	n.data = dataLog{at: &n.at, settings: &n.settings, rewrite: &n.rewrite}
	n.ownership = ownership{cluster: n.cluster, space: n.space, data: &n.data, scripts: &n.scripts}
	n.saves = saves{
		at: &n.at, context: &n.context, counters: &n.counters, options: &n.options,
		settings: &n.settings, data: &n.data, dirty: &n.dirty,
	}
	n.repl = replicationState{
		at: &n.at, cluster: n.cluster, options: &n.options, settings: &n.settings,
		data: &n.data, dirty: &n.dirty, scripts: &n.scripts,
	}
	n.entries = entryLog{
		at: &n.at, cluster: n.cluster,
		data: &n.data, links: &n.links, repl: &n.repl, rewrite: &n.rewrite, scripts: &n.scripts,
	}
	n.boot = bootRecords{data: &n.data, repl: &n.repl}
	n.tailLoss = tailLoss{cluster: n.cluster, data: &n.data, repl: &n.repl}
	n.links = memberLinks{at: &n.at, cluster: n.cluster, options: &n.options, repl: &n.repl}
	n.fullSync = fullSync{
		at: &n.at, counters: &n.counters, options: &n.options, space: n.space, boot: &n.boot,
		data: &n.data, repl: &n.repl, rewrite: &n.rewrite,
	}
	n.acks = ackWaits{
		at: &n.at, settings: &n.settings,
		data: &n.data, dirty: &n.dirty, repl: &n.repl,
	}
	n.scripts = scriptRunner{host: scriptHost{n}, options: &n.options, space: n.space}
	n.libraries = librarySender{cluster: n.cluster, space: n.space, repl: &n.repl, slots: &n.slots}
	n.slots = slotRoles{cluster: n.cluster, view: &n.view}
	n.finisher = slotFinisher{at: &n.at, cluster: n.cluster, slots: &n.slots}
	n.handover = handover{cluster: n.cluster, slots: &n.slots}
	n.takeovers = slotTakeovers{cluster: n.cluster, proposer: &n.proposer}
	n.purgeChecks = purgeChecks{
		at: &n.at, cluster: n.cluster, options: &n.options,
		data: &n.data, ownership: &n.ownership, repl: &n.repl,
	}
	n.blockedSlots = blockedSlots{at: &n.at, migration: n.migration, repl: &n.repl}
	n.proposer = proposer{cluster: n.cluster}
	n.heldMessages = heldMessages{
		counters: &n.counters, options: &n.options,
		data: &n.data, publisher: &n.publisher,
	}
}
