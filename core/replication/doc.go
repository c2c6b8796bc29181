// Package replication keeps the copies of a shard's data the same, so that no acknowledged write is lost and no read is stale, whoever fails.
//
// One member of a shard is its primary. It executes commands, and sends what they have changed to the others, its replicas, as entries of one log. A write is
// committed, and may be acknowledged, when all members have it that are in sync. Who that is stands in the configuration, which the cluster's group decides. So
// whoever takes the primary's place has every acknowledged write, for only members in sync can:
//
//	┌─────────┐  in sync, no beacon for a whole grace:    ┌─────────┐  all in sync have the tail,   ┌────────┐
//	│ replica ├──────────────────────────────────────────►│ primary ├──────────────────────────────►│ serves │
//	└─────────┘  it proposes itself, and that is decided  └────┬────┘  and its grace is over        └───┬────┘
//	     ▲                                                     │                                        │
//	     └─────────────────────────────────────────────────────┴──────── another epoch is in force ─────┘
//
// The protocol is PacificA (Lin, Yang, Zhang and Zhou, "PacificA: Replication in Log-Based Distributed Storage Systems", 2008), with the cluster's
// group as its configuration manager. How entries are matched when histories differ is Raft's.
//
// # Rules
//
// The code names the rule where it keeps it. controls_test.go breaks them, one at a time, and shows that clients notice.
//
//   - R1. A replica takes entries of the present epoch only, and none behind a gap.
//   - R2. A write is committed when every member has it that is in sync, or may be by now: who was proposed counts from the proposal on, who is to leave until that
//     is in force. If there were fewer than the minimum without the silent ones, they stay in the set, and nothing is committed: so they are fit to take over.
//   - R3. A reply waits until the last writes of the keys that it shows are committed. That is the node's part: see below.
//   - R4. A replica applies what is committed, and keeps the tail beside it, so that a tail is cut off for free. Only a former primary has executed what may be void.
//     It gets a copy of all data, if the new one does not have it.
//   - R5. A primary goes on without a member that is silent for the lease. A replica proposes itself only after the grace, which is longer. So if only the two don't
//     hear each other, the primary stays. If all replicas are silent, it first sees whether decisions come back to it: if not, it is the one that hears nobody, leaves
//     the set as it is, and falls silent itself, so that a replica can take over.
//   - R6. Who proposes itself answers the old primary no more while the outcome is open. It serves when all in sync have its tail and nothing
//     else, which an entry of its own epoch behind that makes sure of, and a whole grace has passed since it last answered a beacon: no other primary has a lease then.
//   - R7. A member is taken into the set by the primary alone, once it has all that is committed, found to be the same in this epoch. So that it gets there while
//     clients write without a pause, nothing is committed without it from when it has kept up for a while. What it said in an earlier start or epoch does not count. Before it gets a copy of all data it leaves the set, for what it had is void,
//     and it joins only when that copy is on its disk.
//   - R8. A copy belongs to a start of its node. If a later start has lost the end of the log, the node is not in sync, whatever the configuration says: a primary
//     says so at once, and another takes over. A node that has started waits a whole grace.
//   - R9. If all who have everything are gone, nobody serves. Only an operator can decide to go on with less (TakeOver). If they are all back, and each may have lost the
//     end of its log, the one whose log goes on for the longest becomes the primary: if any of them has lost nothing after all, nothing is lost.
//     Members that are not in sync compete too, and a restarted primary always asks first (restart.go).
//
// # Time
//
// Writes need no clock: a replica that has taken over refuses the old epoch, so the old primary never again has all acknowledgements. Reads do. The primary counts
// the lease from when it sent a beacon that all others in sync have answered, and a replica counts the grace from when it came. So with clocks that drift by at most
// ρ the grace must be at least lease·(1+ρ)/(1-ρ), which New checks. Delays and pauses do no harm, if the clock is read after the request: that is the contract of
// core's Step. The clock must go on while the machine is suspended (Linux: CLOCK_BOOTTIME). Who trusts no clock waits with a read until Confirms is true of it, for the time of a message to the others and back.
//
// # A history has no two meanings
//
// A Position is an epoch and a number. An epoch belongs to one start of one node, so two logs that have been at the same position are the same up to there. A node
// that starts again asks for a new epoch before it tells anybody anything. If it has lost something, or has written while nobody knew, its next epoch begins a new
// history (beginHistory), and everybody else gets a copy.
//
// # Flow
//
// Entries go out as they come, up to Window bytes ahead of the answers. A replica that lacks more than Lag bytes leaves the set, and comes back when it has kept up
// for a while. If it cannot leave, writes are Held until it has caught up. Memory is bounded by that and by Backlog: committed entries that are kept for members that
// were away. Who needs older ones gets a copy of all data, page by page, with the entries between them (copying.go).
//
// An entry or page of more than about 1 MiB goes in parts, with beacons between them (parts.go).
// Such an entry counts as 1 MiB of lag, whatever its size. A member that signals that it is in a
// long step is neither replaced nor removed from the in-sync set, but gains no lease (busy.go).
//
// # Reading order
//
// testdata/failover.txt, machine.go (the interface to the node, what is common), replica.go, office.go (the primary: commit point, lease), follower.go (what it sends
// to one member), copying.go, reform.go (who is in sync, coordinated failover), history.go (the log), receipts.go (WAIT, WAITAOF). simulation_test.go puts it all to the test.
//
// # What a node has to do
//
// A Machine is driven as package migration's is: Follow when another configuration is in force, Receive for each message, Advance at the end of each Step, at the latest at
// NextDeadline. The node implements Node. What it has to see to:
//
//   - Numbers. An entry holds the effects of one Step, and its number is that of its last effect: shard.Record counts them already (First). Append is called where
//     the log of the data is sealed, with the body of the record, and Keep writes a record of its own for a replica. An entry without data takes a number too.
//   - Commit point. What shard.Log calls committed becomes the least of what it says today and Committed, translated from numbers to positions of records. LastWrite,
//     Awaits and with them all that waits for the commit point stay as they are, and must be asked as under appendfsync always as soon as the shard has another member.
//   - Tenure. When it changes, whatever waits for the commit point is given up, and its clients' connections are closed: nobody knows the outcome, and clients repeat
//     by themselves what is answered by a redirect or by an error that asks for it.
//   - Commands are executed while Serves; writes wait while Held, and are refused with NOREPLICAS unless Enough. A reply to a read is sent if Leased, asked behind the
//     command with the clock of the Step; or else it waits for what Confirm has returned, until Confirms is true of that.
//   - Disk. Follow is called with a configuration that changes the node's shard when the disk has it, for a restart must not believe that the node is alone. Persisted is
//     called for what the disk has, as long as the node syncs always. At a start all records are applied up to the last one that is known to be applied; those behind it
//     are the tail in Start.Log (shard.Place).
//   - Start. Boot is what the configuration calls the node's boot. Since is Boot, unless nothing was lost: the node syncs always, or was shut down in order, or the
//     operating system has not started since (Linux: /proc/sys/kernel/random/boot_id). It is kept beside the boot number.
//   - Only the primary expires and evicts keys, and deletes those of slots that have left: its successor takes what it finds in the shard's slots for the truth.
//     A replica whose data are ahead of Committed has been a primary, and must not show them before it has caught up.
//   - CLUSTER REPLICATE is topology.AddMember, for a node without slots and keys, and answers when that is in force. It is refused as long as not every node has said that
//     it knows topology.Reconfigure, as moves of slots are: a voter that cannot read a decision would miss it. CLUSTER FAILOVER asks the primary to HandOver; FORCE
//     waits for the grace by itself; TAKEOVER is TakeOver. WAIT goes by Receipts. A move of slots (package migration) ends with the epoch of either side.
package replication
