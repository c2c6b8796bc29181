// Package shard makes a node's keys survive restarts and failovers. It owns the data log (package
// datalog), the binding to the replication machine (package replication), the node's role and lease,
// and the decision which slots' keys the shard keeps.
//
// The store knows no clients and no commands. The node writes each mutation to it, reads [Status]
// to decide whether a command may run, and asks whether a position is committed before it sends a
// reply. The store calls back through [Host].
//
//	command ─► Write ─► data log ─► EndStep ─► disk, replicas ─► committed ─► the node replies
//
// A step calls BeginStep first if the shard is replicated, and EndStep last.
//
// # The parts
//
// Store itself only passes each event to its components in the right order. A component has its own
// state, and the node calls the exported ones directly.
//
//	store.go          Store, Host, and the start and end of a step
//	role.go           Role: what the node is in its shard, and the table of transitions
//	status.go         Status: what the command path reads, and the function that derives it
//	script.go         what waits while a script is suspended
//	member.go         what all components may read
//	assert.go         what must hold between the components
//
// The data log:
//
//	log_events.go     loading, persistence, failure and settings
//	data_log.go       dataLog: the log and its synced position
//	integrity.go      integrity: what the log would be worth after a restart
//	identity.go       logLink: how the node log recognizes its data log
//	backlog.go        backlog: backpressure from a slow disk
//	sync_watch.go     syncWatch: a sync that takes too long
//	rewrite.go        Rewriter: when the log is rewritten
//	dumps.go          Dumps: the position and the labels in an RDB file
//	ownership.go      Copies: when stale keys are deleted and labels are written
//
// Replication:
//
//	replication.go    configurations, messages and steps for the replication machine
//	commit.go         Commits: when writes are committed, and when they are abandoned; also stall.go
//	acks.go           AckWaits: WAIT and WAITAOF
//	secure.go         Securer: syncing a migration's records on every in-sync member
//	entries.go        entryLog: the primary's entries, in the data log and in the keys
//	log_reader.go     LogReader: entries from the data log, for a catch-up; also log_index.go
//	full_sync.go      sending and receiving a full sync
//	old_copy.go       oldCopy: keeping the data from before a full sync
//	discard.go        DiscardGuard: saving the keys before all are deleted
//	lease.go          Lease: a primary without a lease
//	failover.go       Failovers: CLUSTER FAILOVER; step_aside.go for a shutdown or a failed disk
//	replica_reads.go  ReplicaReads: the slots for which a replica answers reads
//	replica_migration.go  moving a spare replica to an orphaned primary
//	messages.go       Links: the framing of messages between members
//	offsets.go        Offsets: the replication offsets of other shards
//
// # Where to look
//
//	Which roles can a node have?                          role.go
//	How does a replica catch up from the data log?        log_reader.go
//	What is left of a replica's keys during a full sync?  old_copy.go
//	What happens when a disk stalls?                      sync_watch.go
//	What happens when a disk fills up?                    reserve.go
//	When is the target of a migration ready?              secure.go
package shard
