// Package engine runs a member for packages member and member/replicated, which document its behavior.
// It is an implementation package and no API: its names can change in any release.
//
// A Process steps the parts below. Each part has the member's common state (local.go), and reaches
// another part only through the interface that it declares for that one.
//
//	How does a service's state move?    mover.go, gate.go
//	Who calls the service?              task.go
//	How is the state replicated?        replicator.go, placer.go
//	How is it kept on disk?             data_log.go, log_record.go, recovery.go
//	Which duties does the store share?  duties.go, core/replication/shardhost/doc.go
package engine
