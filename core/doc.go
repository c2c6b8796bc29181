// Package core is an Ember node as a deterministic state machine: events in, effects out. Programs
// drive a node with [New], [Node.Step] and [Node.NextDeadline]. It is part of Ember's supported
// API. That covers these three with their events and effects; the other methods of [Node] serve
// commands and the simulator.
//
// A Node has no goroutine, lock, clock, socket, file or global randomness. A driver owns it, passes
// it one event at a time, and carries out the returned effects in order:
//
//	                       ┌──────────────────────────┐
//	client input      ┐    │ Node.Step(at, event)     │                  ┌ replies
//	bus datagrams     │    │  command → keyspace      │                  │ bus datagrams
//	bus streams       ├───►│  replication → failover  │──► []Effect ────►├ bus streams
//	persisted records │    │  migration → slot owners │                  │ log records
//	deadline reached  ┘    │  gossip → health         │                  └ log events
//	                       │  raft → topology         │
//	                       │  topology → redirects    │
//	                       └──────────────────────────┘
//
// The same events produce the same effects on every machine, so a simulation of many nodes is a
// function of its seed.
//
// # The step contract
//
//   - A driver reads the clock after it has read the input, and passes it with the event. An older
//     reading would make lease checks unsafe.
//   - Step accepts any input. Hostile bytes cause a counted, typed error and change nothing else.
//     An impossible state panics.
//   - Step never blocks. Whatever must wait, for the disk, for replicas or for raft, is parked in
//     the node and answered by a later Step.
//   - Effects and their bytes are valid until the next Step.
//   - A driver sends DeadlineReached no earlier than NextDeadline. Later is always safe.
//   - While a Step or its effects take long, a driver should send the node's BusySignal, from a
//     second goroutine, and then call BusySignalSent. Otherwise the rest of the shard considers the
//     node dead. It should send none while a write to the disk is blocked.
//
// A driver that serves real clients should also:
//
//   - set Options.ClusterInit, report Seeds.Unresolved and wait for [Node.Ready], to found a
//     cluster safely;
//   - set Options.CollectGarbage, for example to debug.FreeOSMemory, or a huge element of a
//     collection can take one more copy's worth of memory;
//   - set DataRecords.Kept where it can, to avoid copying large values while it loads the data log.
//
// # Where to look
//
//	What happens in a step?                        node.go, event.go
//	When is a reply sent?                          replies.go
//	What happens to it if the primary is deposed?  replies.go
//	What does a primary without a lease do?        internal/shard/lease.go
//	When is the data log rewritten?                internal/shard/rewrite.go
//	When are the keys of a lost slot deleted?      internal/shard/ownership.go
//	Why does a command wait, and until when?       postpone.go
//	What if the role changes during a script?      script_keys.go, internal/shard/script.go
//	When does a replica apply a write?             replication/doc.go
//	What does a restarted primary do?              replication/restart.go
//	How does a node join a cluster?                membership/meet.go, membership/join.go
//	What differs in standalone mode?               standalone.go, primary_port.go, sentinel.go
//	When do keys expire, when are they evicted?    expiry*.go, internal/eviction
//	When is memory returned to the system?         internal/eviction/reclaimer.go
//	Which slots are in a backup's snapshot?        export_slots.go
//	What does a client keep through a handover?    internal/clients/move_table.go
//	How does long work leave time for clients?     step/pace.go, internal/scripting/slices.go
//
// # The path of a command
//
//	window.go    parses several commands at once, and executes them
//	postpone.go  holds a command that must wait; also migration_wait.go
//	admit.go     makes Redis's checks, in Redis's order
//	route.go     redirects a command whose keys are elsewhere; also route_open_slots.go
//	run.go       calls the command's function in package command
//	apply.go     logs and applies each mutation
//	replies.go   sends the reply once the writes that it reveals are committed
//
// run_fast.go skips most of these steps for ordinary commands, guided by the flags in gates.go.
//
// # The path of an acknowledgement
//
// One step handles a replica's acknowledgement and sends the replies that waited for it:
//
//	cluster.go                     clusterHost.Receive gets it from the bus
//	internal/shard/replication.go  Store.Receive passes it to the replication machine
//	replication/follower.go        handleState records what the replica has
//	replication/primary.go         commit finds the last entry that all in-sync members have
//	internal/shard/commit.go       Commits.advance marks that entry's log records as committed
//	replies.go                     releaseCommitted sends their replies, and resumes the clients
//
// # The parts
//
// node.go lists the parts of a Node, and parts.go connects them. Most are components in the
// packages under internal. A component has its own state, shares what is in internal/env, and calls
// the node through its Host interface, or through a function that it was given. The file in the
// last column implements those.
//
//	clients    connections, their input, and why they wait   client.go
//	batch      parsing and prefetching                       window.go
//	blocking   clients in BLPOP and its like                 blocking.go
//	scripting  scripts and functions                         scripting.go
//	shard      data log, replication, role, slot ownership   store.go
//	save       SAVE, the save points and SHUTDOWN            save.go
//	export     RDB files for SYNC                            save.go
//	eviction   maxmemory                                     eviction.go
//	publish    published messages between nodes
//	notices    pushes that report failovers and migrations
//	stopwatch  the durations of commands
//	slotload   the time and traffic of each slot
//	waits      how long clients wait, and for what
//	info       INFO
//	roles      what the node is for each slot
//	propose    configuration changes that clients ask for
//	shared     users and settings that hold for all members  access.go
//	placement  self-repair, and warnings about failure domains
//	reshard    SETSLOT, MIGRATE and atomic migrations        migration.go
//
// cluster.go and view.go bind package membership, which maintains the configuration. server*.go
// implement what commands need from the node, mostly by forwarding to a component.
//
// A node has two logs. The node log holds its identity and its raft state, and the data log its
// keys. The configuration is the cluster's membership and slot map, which raft replicates. An open
// slot is one that migrates key by key.
//
// # Glossary
//
// docs/store/concepts.md has the terms that an operator needs, and the simulator's pages define its
// own. The code also uses these:
//
//   - Backlog: the latest committed writes, which a member keeps in memory for replicas that
//     return.
//   - Beat: a fifth of the lease. A primary sends a beacon at each, and members count silence in
//     beats.
//   - Boot: one run of a node's process. Boots are numbered, and a newer one fences the older.
//   - Commit point: the position up to which every in-sync member has stored the shard's log.
//   - Effect: something that a step asks its driver to do.
//   - Entry: the mutations of one step, as sent to replicas.
//   - Expiry floor: a time in the data log before which every key and field has expired.
//   - Fence: to make an earlier epoch, boot or attempt powerless, by recording a later one.
//   - Generation: the cluster's fencing number, which embernode recover raises.
//   - Hearing: the voters time two members of a shard, to find out which of them delays its writes.
//   - Home: the shard that has a slot's keys, even while the slot is unassigned.
//   - Host: a machine, real or simulated. In the files of package membership on joining, it is the
//     node that admits a new one. An interface named Host is what a component needs from its owner.
//   - Label: the slot epoch and the state (staged, active or dropped) of a shard's copy of a slot.
//   - Member: in the store's manual and in package replication, a node of a shard. In the packages
//     gossip, membership and member, a node of the cluster. In consensus, a node of the raft group.
//   - Mutation: a deterministic change of the keyspace.
//   - Policy: the cluster-wide numbers of shards, replicas and voters.
//   - Purge: the deletion of a target's stale copies of keys, in a key-by-key migration.
//   - Revision: the number of a shard's primary and in-sync set. A proposal to change them names
//     the revision that it replaces.
//   - Script: a client's Lua program. The type sim.Script is a saved run.
//   - Slot epoch: the name of one copy of a slot, which is the cluster's generation and a counter
//     of the slot's copies.
//   - Staged value: a value that is logged and replicated but in no slot, such as a large key that
//     is still arriving.
//   - Stamp: the time at which a primary sent a message, by its own clock. A replica's answer
//     echoes it, and so renews the lease.
//   - Standing: what a replica reports to its primary about itself, such as that it is stopping,
//     cannot store entries, or is a worse successor.
package core
