// Package replication keeps the members of a shard identical, so that a failover loses no
// acknowledged write and the primary serves no stale read. It is an implementation package and no
// API: its names can change in any release.
//
// One member of a shard is its primary. It executes commands and sends their mutations to the other
// members, its replicas, as the entries of one log. An entry is committed, and its client gets a
// reply, when every member of the in-sync set has it. The in-sync set is part of the cluster
// configuration, which the cluster's raft group commits. Only an in-sync member can take over, so a
// new primary has every acknowledged write.
//
// The protocol is PacificA (Lin, Yang, Zhang and Zhou, "PacificA: Replication in Log-Based
// Distributed Storage Systems", 2008), with the raft group as its configuration manager. Diverged
// logs are reconciled as in Raft. A beacon is the primary's heartbeat, sent once per beat (a fifth
// of the lease). A boot is one run of a node's process.
//
// # The path of a write
//
// The primary applies a write at once, appends it ([Machine.Append]) and sends it. A replica logs
// the entry and acknowledges it, but does not apply it yet. The primary advances the commit point
// to the lowest acknowledgement in the in-sync set, and sends the commit point with the next
// entries or in a beacon. The replica applies the entry when it learns that the commit point has
// passed it (commitTo in replica.go). There are two exceptions: a replica applies entries at once
// during a full sync, and it applies its whole log when it becomes the primary. While a script
// reads its data, it applies nothing ([Machine.DeferApply]).
//
// # Roles
//
// Only the configuration gives a node its role (Follow). Each new epoch discards the role's state
// and begins it again, so it may lead from any phase below to the first phase of either role. A
// boot is silent until it has spoken. If a configuration shows that its number is reused, it has no
// role from then on.
//
// # A primary's phases
//
// A primary waits until no earlier one can serve, and until its log is committed. primary_phase.go
// has the table of transitions:
//
//	the epoch is this boot's, or the  ┌─────────┐ its grace period is over, ┌─────────┐
//	shard has never had a replica ───►│ waiting ├── and its tail committed ►│ serving │
//	                                  └─────────┘                           └─────────┘
//	the epoch is an earlier boot's,   ┌────────────────┐ CLUSTER FAILOVER ┌────────────────┐
//	or its data are incomplete ──────►│ comparing logs ├─── TAKEOVER ────►│ choosing a log │
//	                                  └────────────────┘                  └────────────────┘
//
// A primary that was serving in the epoch before has nothing to wait for, except that one which
// gets its first replica waits out any grace period that it has promised. One that has restarted
// since needs no grace period, but commits its tail first. The two lower phases
// propose a new epoch, for this node or for the member with the longest log (restart.go). The first
// waits for the members' answers before that. If the epoch is this boot's and only its data are
// incomplete, TAKEOVER accepts those, and the primary begins again with waiting.
//
// A primary that is waiting or serving may also hand over, once its grace period is over
// (handover.go):
//
//	┌──────┐ HandOver, Resign or Cede ┌──────────┐ the successor has the ┌─────────┐
//	│ none ├─────────────────────────►│ draining ├── log, committed ────►│ yielded │
//	└──────┘◄── the successor is ─────┴────┬─────┘                       └────┬────┘
//	    ▲       silent or leaving          │                                  │
//	    └──────────────────────────────────┴── timeout, or it is out of sync ─┘
//
// Apart from those phases, a primary stands aside while package health finds an obstacle: it pauses
// writes and sends no beacons. One whose disk has failed, and that has no in-sync replica, offers
// its role after a while (offer.go). Both end when their cause does. If it stands aside because it
// hears no replica, it probes them to learn that.
//
// # A replica's phases
//
// A replica follows its primary, or has proposed to take over for one of five reasons
// (takeover.go):
//
//	┌───────────┐ the primary is silent, yields or offers its ┌───────────┐
//	│ following ├── role; an operator asks; see give_up.go ──►│ proposing │
//	└───────────┘◄── the proposal has ended, or the shard ────┴───────────┘
//	                 has a new revision
//
// A proposal that commits begins a new epoch, and TAKEOVER replaces one that is pending. Beside
// that, a replica has three smaller states (replica.go):
//
//	its log     unmatched ── the primary's entries continue it, or a full sync begins ──► matched
//	a yield     none ── the primary yields ──► yielded ── the primary's next beacon ──► none
//	its answer  sent ──► due ──► sent; a due one awaits the data log for a step if that lacks entries
//
// # The phases of the data
//
// The data outlast epochs and roles. A boot begins with whole or void ones. data_phase.go has the
// table of transitions:
//
//	┌───────┐ first page ┌─────────┐ last page ┌───────────────────┐ an answer while the ┌───────┐
//	│ whole ├───────────►│ loading ├──────────►│ awaiting the disk ├─ disk keeps up ────►│ whole │
//	└───┬───┘            └─┬─────▲─┘           └───────────────────┘                     └───────┘
//	    │ another  a new   │     │ first page
//	    │ shard    epoch ┌─▼─────┴─┐ TAKEOVER at a primary, or a new shard of its own    ┌───────┐
//	    └───────────────►│  void   ├────────────────────────────────────────────────────►│ whole │
//	                     └─────────┘                                                     └───────┘
//
// Data that await the disk can be used, and a first page or another shard ends them as it does
// whole ones. Loading data also become void in another shard, and begin again with another first
// page. Void or loading data are reverting once the primary may be gone, if the disk has an old
// copy (old_copy.go). The machine then does nothing until its node restarts. It goes on with void
// or loading data if the old copy is lost, and with void ones in another shard.
//
// # A follower's phases
//
// The primary keeps a follower for each other member, as raft's leader keeps a Progress. Its phase
// says what the member is sent (follower_phase.go):
//
//	          ┌───────────┐     ┌─────────────┐
//	     ┌───►│ searching ├────►│ catching up ├────┐
//	     │    └───────────┘     └─────────────┘    ▼
//	┌────┴────┐                              ┌───────────┐
//	│ probing │◄────────────────────────────►│ streaming │
//	└────┬────┘                              └───────┬───┘
//	     │    ┌──────────┐      ┌─────────┐    ▲     │
//	     └───►│ diverged │◄────►│ syncing ├────┘     │
//	          └──────────┘      └─────────┘          │
//	               ▲   ┌─────────┐   ▲               │
//	               └──►│ leaving ├───┘               │
//	                   └─────────┘◄──────────────────┘
//
// The member's first answer chooses the way: the backlog has its position, the data log may have
// it, or neither. A streaming member is probed again if the backlog drops its position, and is
// leaving if it asks for a full sync. Diverged and leaving differ only in whether the backlog has
// the position. Both begin a full sync once the member is outside the in-sync set, and a failed one
// begins again.
//
// Three rare transitions are not drawn. A search or a catch-up ends in diverged if it fails, or if
// the member asks for a full sync. A catch-up returns to probing if late messages have taken the
// member further. And a member that restarts returns to probing from any phase.
//
// # Rules
//
// The code cites these rules by number. controls_test.go breaks them one at a time and shows that
// clients notice. Package health, with health_*.go, failures.go, throttle.go and standing.go, only
// chooses when a member is removed or replaced, as in R5. No verdict can lose a write or make a read stale, so a
// review of safety can leave them out.
//
//   - R1. Epoch fencing: a replica accepts entries only from the current epoch, and none after a
//     gap.
//   - R2. An entry is committed when every member that is or may be in sync has stored it: its
//     data log, if it has one, has accepted the entry, or synced it under appendfsync always. A
//     joining member counts from the moment it is proposed, and a leaving one until its removal is
//     applied. If removing silent members would leave fewer than Options.Minimum, they stay in the
//     set and nothing commits, so they remain eligible to take over.
//   - R3. A reply waits until the last writes of the keys that it shows are committed. The node
//     enforces this rule (see below).
//   - R4. A replica applies only committed entries, so truncating its uncommitted tail is free.
//     Only a former primary has applied entries that may never commit. If the new primary lacks
//     them, the former one needs a full sync.
//   - R5. A primary removes a replica that has been silent for a lease. A replica proposes itself
//     only after the grace period, which is longer, so the primary usually stays if only the link
//     between the two fails. Neither goes on without the other before the voters have found the
//     other at fault, unless another replica shows the primary that its own network works. If all
//     replicas are silent, the primary also checks that it still receives raft's commits. Until
//     then it leaves the set unchanged, and soon stops sending beacons, so that a replica can take
//     over. So does any primary that cannot commit a change for which its writes wait, or cannot
//     reach replicas that it needs and that would be enough without it.
//   - R6. A replica that proposes itself takes only commit points from the old primary until it
//     knows the outcome. It serves once two conditions hold. First, the in-sync members have
//     exactly its log, which it ensures by committing an empty entry of its own epoch. Second, a
//     grace period has passed since it last answered a beacon, so no other primary holds a lease.
//   - R7. Only the primary adds a member to the set, once that member's log has matched in this
//     epoch and has every committed entry. Acknowledgements from an
//     earlier boot or epoch do not count, and the member must have answered since the shard's
//     revision last changed. When the member has kept up for a while, commits start to wait for it,
//     because it could otherwise never catch up under constant writes. A member leaves the set
//     before a full sync erases its data, and rejoins only when the full sync is on its disk. One
//     that catches up by entries first syncs those that may have brought migrated keys. A
//     primary without a disk may instead offer its role to such a member (offer.go).
//   - R8. Membership in the set belongs to one boot. A later boot that may have lost the tail of
//     its log is not in sync, whatever the configuration says. A primary in that state says so at
//     once, and a replica takes over. Every node waits a grace period after it starts, unless it
//     renews an epoch in which it has served. The
//     primary counts the acknowledgements of an intact later boot only once it has renewed the
//     entry, so a log whose last boot is older than the entry is a copy that lacks them.
//   - R9. If every in-sync member is gone, the shard does not serve, and only an operator can
//     accept the loss ([Machine.TakeOver]). If they are all back but each may have lost its tail,
//     the member with the longest log becomes the primary, so nothing is lost if any log is in fact
//     intact. It must have synced that log first. Members outside the set compete too, and a
//     restarted primary always asks the others first (restart.go). An operator can bound the wait
//     for a member that does not return (give_up.go).
//
// # Clocks
//
// Writes do not depend on clocks: a replica that has taken over rejects the old epoch, so the old
// primary can never collect all acknowledgements again. Reads rely on the lease. The primary counts
// the lease from when it sent a beacon that all in-sync replicas answered, and a replica counts the
// grace period from when it received the beacon. If clocks drift by at most ρ, the grace must be at
// least lease·(1+ρ)/(1-ρ), which New checks. Delays and pauses are harmless provided that the clock
// is read after the request, as core's Step requires. The clock must keep running while the machine
// is suspended (CLOCK_BOOTTIME on Linux). A read that must not trust clocks waits for
// [Machine.Confirms], which costs a round trip to the replicas.
//
// # Log matching
//
// A [Position] is an epoch and a number. An epoch belongs to one boot of one node, so two logs that
// contain the same position are identical up to it. A restarted primary therefore obtains a new
// epoch before it sends any entry. If it was not in sync, or made writes that were not replicated,
// that epoch begins a new history (beginHistory), and every replica needs a full sync. If it may only
// have lost the tail of its log, just the members that have applied more need one.
//
// # Backpressure
//
// The primary streams entries up to Options.Window bytes ahead of a replica's acknowledgements, or
// under asynchronous replication only as many as its link carries in time (window.go). A
// replica that lags by more than Options.Lag leaves the set, and rejoins when it has kept up for a
// while. If it is the last or cannot leave, the primary pauses writes until it catches up
// ([Machine.WritesPaused]). Memory is bounded by that limit and by Options.Backlog, the committed
// entries kept for replicas that reconnect. A replica that needs older entries catches up from the
// primary's data log, and gets a full sync only if that lacks them too.
//
// An entry or page of more than about 1 MiB is sent in parts, with beacons between them. Such an
// entry counts as 1 MiB of lag, whatever its size. A member that signals that it is in a long step
// is neither replaced nor removed from the in-sync set, but gains no lease.
//
// # A replica that is late
//
// Under replica-lag-timeout, a primary never goes on alone because a replica is late. A replica
// that is late twice stays out of the in-sync set until it has been on time for 10 seconds, or
// until the other has been late twice too. Writes then wait for both. The log names each removal.
//
// # Files
//
// Start with testdata/failover.txt, a commented trace of a failover.
//
//	node.go               the interface to the node
//	inputs.go             the settings, and what the node has observed
//	status.go             what reports and checks ask
//	machine.go            the state common to both roles
//	replica.go            a replica: append, apply, and count the primary's silence
//	takeover.go           why and how a replica proposes itself
//	data_phase.go         whether the data can be used
//	primary.go            the primary: commit point, lease, beacons
//	primary_phase.go      whether it serves
//	follower.go           the primary's progress of each replica, and what it sends
//	follower_phase.go     the phases of that progress
//	in_sync.go            changes to the in-sync set
//	minimum.go            how many members a write needs
//	health_sample.go      what package health is told; health_verdict.go applies its verdicts
//	failures.go           leaving out a member that keeps failing, or lags behind another
//	overdue.go            what a member acknowledges while its sync is overdue
//	handover.go           manual failover; a primary that stops or cannot write
//	offer.go              a primary that cannot write, and has no in-sync replica
//	standing.go           a replica that stops or cannot write
//	wrong_clock.go        a replica that would expire keys early
//	catch_up.go           sending entries from the data log
//	full_sync.go          sending the whole dataset
//	resend.go             sending again what was lost
//	throttle.go           slowing the writes for a replica that has fallen behind
//	discard.go            when a full sync may erase a replica's data
//	old_copy.go           going back to the data from before an unfinished full sync
//	restart.go            choosing a primary after a restart
//	give_up.go            the same without a member that does not return
//	parts.go, busy.go     large messages; members that are in a long step
//	history.go            the in-memory log; backlog.go says how much it keeps
//	acks.go               WAIT and WAITAOF; announcing the commit point
//	batching.go           saving messages under load
//	assert.go             the rules as assertions; assert_state.go has the invariants of the fields
//	simulation_test.go    the protocol under faults, checked for linearizability
//
// # The node's duties
//
// The node implements [Node]. It calls Follow for each new configuration, Receive for each message,
// and Advance at the end of each step, at the latest at NextDeadline. No query moves the clock or
// changes a phase, so a primary that waits serves only after one of those calls, or Tick. In addition:
//
//   - An entry holds the mutations of one step and has the number of the last one. An empty entry
//     takes a number too. The primary calls Append when it seals the step's record in the data log.
//   - The data log's commit point must not pass [Machine.Committed] (see datalog.Log.Acked).
//   - When [Machine.PrimaryTerm] changes, the node closes the connections whose replies wait for
//     the commit point. It sends no redirect or error, because the outcome is unknown and clients
//     would retry those automatically.
//   - Commands execute only while Serves is true. Writes wait while WritesPaused is true, and fail
//     with NOREPLICAS unless Enough is. A read is answered if Leased is true after it executed, or
//     else once Confirms accepts the value that Confirm returned.
//   - The node passes its [Settings] to Configure whenever they change, and its [Observation] to
//     Observe in each step.
//   - A configuration that changes the node's shard must be on disk before Follow is called. Under
//     appendfsync always, the node reports its syncs with Persisted. Under every policy, it
//     reports a sync that takes too long in Observation.Sync.
//   - The node calls AnswerUrgentSync in each step, even if it has no data log. A replica could
//     otherwise never rejoin the in-sync set after a failover.
//   - Recovery applies the entries up to the last datalog.AppliedPosition and passes the rest in
//     Start.Log. It derives Start.Since from the last datalog.BootRecord.
//   - Only the primary expires keys, evicts keys and purges the slots that the shard has lost. Its
//     successor treats the keys in the shard's slots as authoritative. A replica serves reads only
//     while Readable is true.
//   - CLUSTER REPLICATE proposes topology.AddMember. It is refused until every node has announced
//     support for topology.Reconfigure, because a voter that cannot decode a command would miss it.
//     CLUSTER FAILOVER calls HandOver on the primary, FORCE calls Force if that does not work,
//     and TAKEOVER calls TakeOver. A new epoch on either side ends an attempt at slot migration.
//   - A node that shuts down or whose disk fails says so in Observation.Fitness, and as a primary
//     calls Resign.
//
// # Where to look
//
//	Which messages does a primary delay?        batching.go
//	How do large writes travel?                 parts.go
//	Why did a replica leave the in-sync set?    report.go
//	How does a replica catch up from the log?   catch_up.go
//	Who is at fault when a primary is missing?  internal/health/dispute.go, internal/hearing
//	How does a replica take over?               replica.go, takeover.go, primary.go
//	How does a primary hand over, or restart?   handover.go, restart.go
package replication
