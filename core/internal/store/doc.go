// Package store makes a node's keys survive restarts and failovers. It owns the data log (package
// shard), the binding to the replication machine (package replication), the node's role and lease,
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
// # Where to look
//
//	role.go           the node's roles, and the table of their transitions
//	status.go         what the command path reads, and the function that derives it
//	script.go         what waits while a script is suspended
//	data_log.go       the data log; log_events.go has its loading, persistence and failure
//	integrity.go      what the data log would be worth after a restart
//	backlog.go        backpressure from a slow disk
//	rewrite.go        when the log is rewritten
//	identity.go       how the node log recognizes its data log
//	ownership.go      when stale keys are deleted and labels are written
//	commit.go         when writes are committed, and when they are abandoned
//	acks.go           WAIT and WAITAOF
//	replication.go    changes of role, and the replication machine's part of a step
//	failover.go       CLUSTER FAILOVER
//	step_aside.go     a node that shuts down or whose disk has failed; also stall.go
//	entries.go        replication entries in the data log
//	full_sync.go      sending and receiving a full sync
//	dumps.go          the position and the labels in an RDB file
//	lease.go          a primary without a lease
//	replica_reads.go  the slots for which a replica answers reads
//	messages.go       the framing of messages between members; also busy.go
package store
