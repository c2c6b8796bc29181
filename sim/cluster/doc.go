// Package cluster runs Ember in the simulator: real nodes, clients that speak RESP, a workload
// whose history is checked for linearizability, and invariants that are checked during the run. It
// is an implementation package: its exported names keep working, but new programs should not use
// them.
//
//	┌─ sim.World ──────────────────────────────────────────────────────────────────────────┐
//	│  client host       network      node host                                            │
//	│  ┌────────────┐   RESP bytes   ┌──────────────────────────────────────────────────┐  │
//	│  │ client     │ ◄────────────► │ driver: bytes → events → core.Node → effects     │  │
//	│  │ slot cache │                │         storage.Log on the host's simulated disk │  │
//	│  └────────────┘                └───────────▲──────────────────────────────────────┘  │
//	│        │ operations                        │ datagrams and streams of the bus        │
//	│        ▼                                   ▼ other nodes                             │
//	│  history ──────► linearizability     mutations ──────► ledger ──────► model          │
//	└──────────────────────────────────────────────────────────────────────────────────────┘
//
// A run has two phases. In the chaos phase the plan's faults occur while clients work, and only
// safety is checked. Then the world is healed and liveness is checked too: within Config.Settle
// every operation must finish, every node must consider the others alive, and every slot must be
// served.
//
// If some nodes stay unhealed (NodeConfig.Unhealed), the same is required of the healed nodes and
// their slots. A node may refuse to start if a fault destroyed synced data on its disk. Any other
// failure to converge is a stall.
//
// # Files
//
//	cluster.go, layout.go   the Cluster, and its initial configuration
//	config*.go, script*.go  the settings of a run, and their form in a saved run
//	run.go                  the phases of a run, and its Result
//	fault_*.go              which faults Ember tolerates, queries about them, and faults aimed at marks
//	node_*.go               the simulated node: its driver, logs, disk and ledger of mutations
//	client*.go              the simulated client, with a file for each kind of input
//	operator*.go            the simulated operator, which sends CLUSTER commands
//	history*.go             what clients sent and received, and what nodes executed
//	check*.go               the checks; each file begins with its invariant
//	lifetime*.go            a run of another kind, whose operator reacts to the nodes' readiness
//	loss*.go                when acknowledged writes may be lost
//	report_*.go             timelines, traces, state dumps and the HTML view
//	features.go             what a run produced, for the gaps of a sweep
//	shrink*.go              shrinking of a failing run
//	internal/workload       generates the clients' inputs
//	internal/tap            decodes a node's messages and replies
//	internal/mirror         a copy of a node's data log, replayed as it grows
//	internal/ancestry       relates the positions in a shard's log
//	internal/model          the reference model of a node's data
//
// # Checks
//
// A failing run reports the name of its check in Result.Check. These files define them:
//
//	check.go                  node state, ledger, complete log
//	check_accuracy.go         accuracy, accusation
//	check_acknowledged.go     acknowledged write
//	check_address.go          (the check on observed peer addresses)
//	check_agreement.go        agreement, configuration versions, consensus
//	check_attempts.go         harmless refusal, idle transaction, cross slot, one effect
//	check_blocking.go         waiting
//	check_boot.go             boot record, boot number
//	check_borrowed.go         (makes other checks fail if a borrowed buffer is kept)
//	check_config_applied.go   acknowledged change
//	check_config_change.go    expected epoch, open slot, forgotten voter, late change,
//	                          added keys, joined keys
//	check_config_durable.go   durable promise, durable configuration
//	check_convergence.go      convergence
//	check_crash_points.go     crash points
//	check_databases.go        databases
//	check_decoding.go         understanding
//	check_deletion.go         deletion
//	check_dump.go             dump
//	check_expiry.go           expiry
//	check_function.go         functions
//	check_granted_slots.go    granted slots
//	check_handover.go         planned stop, failed disk, standing, stalled write, coverage, downtime
//	check_in_sync.go          copies in sync
//	check_incarnation.go      incarnations
//	check_keyless.go          keyless read
//	check_lease.go            one primary
//	check_linearizability.go  linearizability
//	check_operator_reply.go   unanswered command, unknown outcome
//	check_pause.go            pause
//	check_placement.go        self-repair, rest
//	check_probes.go           probes
//	check_progress.go         failover, blocked client, redirects
//	check_promise*.go         recoverable, stored entry, intact log, acknowledged entry,
//	                          applied entry, commit point, commit notice, epoch, lease, grace,
//	                          promotion, handover, erased data, full sync, needless full sync,
//	                          needless removal, committed reply, fresh reply, wait, reset,
//	                          durable keys, staged keys, absent key, sole copy, transfer, key lookup,
//	                          synced records, pending proposal, expiry floor, message size
//	check_pubsub.go           messages
//	check_quiescence.go       rest, expiry
//	check_quit.go             quit
//	check_recovery.go         durable data, loaded data, refused data
//	check_replica_data.go     replica data
//	check_replica_read.go     replica read, replica lag, wait, waitaof
//	check_restart.go          durable log, restart
//	check_scan.go             scan
//	check_slot_map.go         cluster slots
//	check_slot_owner.go       one server per slot, import, slot written
//	check_snapshot.go         snapshot
//	check_staging.go          staging
//	check_storm.go            storm
//	check_uncommitted.go      committed reply, recoverable
//	check_tracking.go         tracking
//
// A few checks are single assertions in the code that handles the event:
//
//	client*.go                reply, redirect, redirects, scan reply, transaction reply
//	node_*.go                 data log, lent record, log records, held client, seal
//	run.go                    unanswered operations, final reads
package cluster
