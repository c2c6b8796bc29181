// Package check has the checks of a simulated cluster, in a package for each subject. They know a
// run only through package facts. A failing run reports one of these names:
//
//	durability      boot record, boot number, refused data, durable promise, durable configuration,
//	                durable log, restart, recoverable, stored entry, intact log, synced records
//	recovery        durable data, loaded data, crash points, dump, snapshot
//	replication     commit point, minimum, epoch, lease, grace, promotion, acknowledged entry, applied entry,
//	                stored entry, intact log, erased data, full sync, message size, boot number,
//	                handover, standing, replica data, unsynced writes
//	replies         committed reply, fresh reply, wait, reset, expiry floor, durable keys,
//	                answered, quit, waiting, blocked client, unsynced writes
//	routing         redirect
//	migration       durable keys, staged keys, absent key, sole copy, whole key, transfer,
//	                adopted key, labels, expiry floor, replica read, fresh reply
//	proposals       pending proposal
//	loss            copies in sync; it also tells package spec what nodes and shards have lost
//	liveness        failure detection, convergence, rest
//	availability    outage, recovery, failing machine, needless failover
//	monitor         log records, recoverable; it keeps the account that the packages above share
//	process         node state, ledger, script isolation, understanding, storm, lent record, seal
//	configuration   configuration versions, consensus, expected epoch, placements,
//	                open slot, forgotten voter, removed voter, late change, joined keys,
//	                self-repair, acknowledged change, old format
//	ownership       one server per slot, import, slot written, staging
//	history         acknowledged write, expiry, linearizability, complete log, harmless refusal,
//	                idle transaction, deletion, composed operation,
//	                library code, watch, refused deletion
//	blackbox        porcupine
//	clients         scan, tracking, watch, notification, messages, pause,
//	                functions, databases, replica read, replica lag, wait,
//	                redirects, downtime, reply, primary port, shared users, one machine
//
// # Adding a check
//
// Prefer an assertion (package core/step/marks) for what holds within one node. Otherwise:
//
//  1. Add the check to the package of its subject, and list it above. clients/protocol.go and its
//     test are short examples. A check subscribes to topics, and fails the run with Failf. If it
//     needs a Watch function of its own, call that in check.go. It must not draw random numbers or
//     change a node. The topics are fields of facts.Run and facts.Node. For example, Run.Ended has
//     the clients' operations with their replies, and Node.Outputs has each effect of a node.
//     Package monitor has a node's decoded messages and logs.
//  2. Make it exact, so that a failing seed is a bug. It must compare facts, and predict no time.
//     Where it would have to guess a node's state, let the node state the fact through
//     core.Inspector, or else write a test of the protocol. Every check applies on every seed, so a
//     time limit must follow from the guarantees and the run's settings. If a fault, a loss or a
//     condition excuses it, say so in sim/internal/spec/oracle.go. A condition needs a line in
//     docs/store/guarantees.md.
//  3. Test it on hand-written facts, with package factstest.
//  4. Plant a bug in sim/mutants/bugs/BUG.txt, with the check's name after "caught-by:". Show that
//     the check fires with "go run ./sim/mutants --only BUG", which first builds the simulator and
//     prints nothing meanwhile.
//
// The rules below include the limits that package cluster enforces.
//
// # What clients see
//
//   - Operations are linearizable per key, or as a whole for transactions and commands with several
//     keys. Redirected and refused commands have no effect, and no command takes effect twice.
//     Expiry is judged by the clock of the executing node, within 1 ms.
//   - In a run that may lose nothing, porcupine also judges the clients' requests, replies and
//     times without any fact from a node.
//   - When a node answers a command, each key is in the last version that any reply has shown, or
//     in one derived from it. What was shown as expired is never shown again.
//   - Clients also send composed operations: any commands with any options, also in transactions
//     and scripts. Porcupine does not get these. They are compared with a single instance of
//     Ember's own code, with an independent model of most commands, and with laws for all commands,
//     such as that a read changes nothing.
//   - Nodes that agree may redirect a command five times in a row, and in a stable cluster the
//     first redirect must reach the owner. A node that executes a command in place of a redirect
//     fails, but one that replies CLUSTERDOWN passes.
//   - Only clients that have asked for notices get one, and its source and then its target have
//     been the primary of its slots.
//   - A node answers each command on an open connection, unless it states a reason to wait.
//   - Only a script and its transaction change the data while it runs, also at a replica.
//   - A script is not refused a command, or killed, once it has written. A transaction does not run
//     if a key that it watches has changed or expired, or may have left the node.
//   - Functions run the code that their node stores, and at a primary the latest that their shard
//     has committed.
//   - A blocking command returns nil only after its full timeout, and only if no element was
//     available. It never blocks past the timeout, which begins when the node executes it. It is
//     answered in the step in which its key gets an element. It is redirected, or served in a
//     migrating slot, at most one step later.
//   - SCAN returns every string that existed throughout the scan, and no key that did not exist.
//   - HSCAN, SSCAN and ZSCAN return every element that existed throughout, also across a change of
//     the primary, and rewrites keep a data log near the size of its data. Drills check both.
//   - A change of a user through the primary port holds at every later primary.
//   - Replicas show only committed writes. WAIT and WAITAOF count only replicas and disks that have
//     the write.
//   - A client with CLIENT TRACKING gets an invalidation for each change, after the right reply.
//   - A primary publishes a keyspace notification for each change that has one in Redis, and holds
//     it for as long as a reply that shows the change would wait for the disk or the replicas.
//   - A published message arrives at most once. The subscribers of its own node get all, in order.
//     A subscription to a shard channel ends when the slot leaves the shard.
//   - A node executes a command, or replies MOVED, ASK, TRYAGAIN or CROSSSLOT, as the rules of
//     routing in package spec demand for its view. A redirect has the right slot and address.
//   - Nodes with the same configuration redirect a command at most five times in a row.
//
// # What a node promises
//
//   - When a node acknowledges a write or a log entry, joins the in-sync set, or tells a peer that
//     keys are taken, ready or gone, its durable records and its in-sync replicas back that up. A
//     node that claims an intact log has lost nothing. A replica that joins the in-sync set has
//     synced the keys that migrated in earlier.
//   - A node uses only a raft ID, and leads only in a term, that is on its disk. No later record of
//     its node log takes back a vote or an acknowledgement. A removed voter keeps its log while
//     another still counts it.
//   - A new primary commits inherited entries only together with one of its own. A restarted one
//     chooses a member for its longest log only if that is synced, or records that it is not.
//   - Under appendfsync everysec, a node whose oldest unsynced record is two seconds old executes
//     no write and acknowledges no further entry. On a fast disk, a power loss takes only the
//     writes of the last two seconds.
//   - A lease ends, in true time, before any replica may take over. At most one node serves a slot
//     at any instant, whichever configuration each node has.
//   - A replica's data and slot labels equal the primary's at the same log position, and it hides
//     the staged keys of a migration. No node deletes a copy of a slot that the newest
//     configuration lists.
//   - No command changes a key that the node is sending to another node or server.
//   - On its own, a node deletes only expired keys, and evicts only while it exceeds maxmemory.
//   - After a restart, a node has exactly the data of one record of its log, no earlier than the
//     last synced one. A replica that has an old copy does not answer a restarted primary that it
//     has no data.
//   - A reply that only hides an expired key waits for an expiry floor that covers the key, and no
//     key under the floor goes to another shard.
//   - While a proposal can still commit, the nodes act as if it might.
//
// # The cluster
//
//   - Below topology.LowestServedFormat, no node registers its boot or changes a key.
//   - An acknowledged change of the configuration is applied on the node that replies. Retried
//     against any later configuration, a recent change applies as intended or changes nothing.
//   - No node sends under an earlier boot number.
//   - With a secret, a node accepts a datagram once, and only if it was sent to its current boot.
//   - A cluster with a password admits a new node only with that password. Nodes refuse what a user
//     may not run, and commands that would abandon keys. Drills check both, under the names
//     admission and refusal.
//   - Every node declares a member failed that has been down, paused or partitioned from it for
//     the longest time that SWIM's parameters allow.
//   - Messages do not multiply: no node receives 150,000 in a second.
//   - Each change by self-repair keeps the shards as safe as the counts ask, and the healed cluster
//     meets the counts.
//   - Most runs with replicas hold their last crashes, pauses and partitions while a client writes
//     to every shard. If an in-sync member and a majority of the voters can reach each other, the
//     shard accepts the write within three deadlines. Otherwise the oldest fault ends, and the
//     client tries again.
//   - Until the first fault, no shard gets another primary, unless an operator or self-repair may
//     have asked for it.
//   - The shards obey the laws of one fault, of recovery and of a machine that keeps failing
//     (spec.Incident). These need a client that keeps trying: the probe, or for the first a drill.
//   - If all faults strike one machine, the clients' writes do not fail for long (LongestOutage).
//   - After the faults end, every command is answered, every node is considered alive, every slot
//     is served, voters that cannot vote are replaced, and expired and stale keys are gone. An
//     operator sends CLUSTER MEET only if members have moved and know no address of each other.
//   - If all members are healthy then, every replica gets in sync and applies all entries, raft has
//     the configured voters and each has caught up, and atomic migrations, upgrades and repairs of
//     a data log end.
package check
