// Package command implements the Redis commands. Each has a Spec, which holds its name, arity,
// flags, key positions and documentation, and the function that runs it. It is an implementation
// package and no API: its names can change in any release.
//
// A node takes a command through three stages, and adds its own checks between them:
//
//	args ──► Resolve ──► KeyPositions ──► Spec.Run(Context) ──► reply
//	            │             │              ├─ Context.Apply ───► node.Apply
//	            │             │              └─ Context.Propose ─► node.Propose (replies later)
//	            │             └─ slot not served here: MOVED, ASK, …
//	            └─ unknown command or wrong arity: Refusal
//
// A command reads the keyspace directly, but changes it only by applying mutations. A mutation
// holds the result that the primary computed, so INCR becomes a Set, and EXPIRE an absolute time.
// When a command finds an expired key, it first deletes the key with a separate mutation.
//
// Replies, error messages, flags and key specifications match Redis 7.2. The data-driven tests in
// testdata/redis were recorded from a Redis server, and go test replays them. Prose for humans
// (HELP, summaries) is Ember's own.
//
// All arithmetic gives identical results on every architecture, including INCRBYFLOAT
// (extended.go). DUMP payloads use Redis's RDB format (package rdb).
//
// # Adding a command
//
//  1. Add a [Spec] to the list of its family, such as the one in strings.go. A command that only
//     Ember has uses Since: "7.2.0". strlen is a short example of a read, and setRange in
//     substring.go one of a write. If it needs more of the node, extend the interface in node.go.
//  2. Read through the [Context], and change data only by applying mutations. Logging, replication
//     and migration then need no further code. Use c.Slot, never slots.Of(key), because in
//     standalone mode a key's slot is that of the client's database. A write publishes a keyspace
//     event with the command's name, or with Spec.Event. List a new event in eventNames.
//  3. If it takes keys, add an example to keyExamples in core/internal/commandtest. The tests run
//     it on every type of key and in every pair of a node's states, and with the tag external
//     compare the result with Redis. An option that Redis 7.0 lacks goes into NewerOptions;
//     TestRepliesOfRedis8 with -rewrite -redis ADDR records the replies of a newer one-node
//     cluster. A command that Redis lacks needs a data-driven test in testdata/ember instead.
//  4. If it can do much more work than its arguments and reply show, charge that work to scripts
//     with the functions in work.go. TestWorkIsCharged reminds you.
//  5. Run "go test ./core/store/command -run '^TestReplies$' -rewrite", because a golden file lists
//     all commands. Read the difference, and then run the package's tests.
//  6. If it takes keys, the simulator draws it from its Arguments. An argument that needs
//     particular values gets them in sim/cluster/internal/compose/values.go. "go run ./cmd/embersim
//     sweep --seeds 1..100 --gaps" should not list it as never produced.
//  7. Add its model to specs in linearizability/redis/command.go, where parseSetRange is an
//     example. Clients then also send a command on collections into the linearizability check.
//     fitsHistory in compose/plain.go excludes the forms that this check cannot judge. Without a
//     model, the simulator judges the command only by Ember's own code and by general laws.
//  8. Add it to the commands in docs/store/compatibility.md.
//
// # Minor differences from Redis
//
// docs/store/compatibility.md has the others.
//
//   - After COPY of a collection or a long string, the two keys share their memory until one of
//     them changes. Both count in full towards used_memory.
//   - OBJECT ENCODING of a list depends only on its current length.
//   - HyperLogLogs and geo indexes have Redis's representation, but a distance that STOREDIST
//     stores may differ in the last bit.
//   - XINFO STREAM shows the fields of XNACK and XADD IDMP only once they are used, because older
//     clients fail on unknown fields. entries-read and lag are those of Redis 8.
//   - A stream frees its expired idempotency IDs only when it gets another XADD IDMP. XIDMPRECORD
//     refuses to record a second ID of the same producer for one entry.
//   - XREADGROUP CLAIM occasionally examines all pending entries of its group.
//   - A new entry wakes only as many of a group's blocked readers as it can serve, unless they use
//     CLAIM. For the others, idle in XINFO CONSUMERS keeps counting from when they blocked.
//   - COMMANDLOG omits the size of replies that are built in several parts, such as that of KEYS.
//     HOTKEYS omits the process's CPU times, and SAMPLE n takes every nth command.
//   - CLUSTER SLOT-STATS counts a script for the slot of its declared keys, and the replies inside
//     a transaction once. network-bytes-out omits replication and published messages. mem can be
//     turned on at any time.
//   - rdb_changes_since_last_save counts each changed value, so LMOVE counts twice.
//   - When a hash's last field expires, hexpired always precedes del.
//   - A replica judges by its own clock whether a deletion is an expiry, so one whose clock is
//     behind publishes del for expired, and hdel for hexpired.
//   - In a transaction, FLUSHALL and commands on the migrated keys are refused after a MIGRATE. In
//     standalone mode, so is a COPY or MOVE of a key with the same name in any database.
//   - A transaction with CLUSTER DELSLOTS and then CLUSTER ADDSLOTS of another node's slot migrates
//     that slot with its keys.
//   - Numbers of 16 or 17 digits that a script passes to a command may have other last digits than
//     in Redis, but the same value. Trigonometric and hyperbolic functions may differ in the 17th
//     digit.
//   - string.dump returns Lua's header followed by Ember's own bytecode. As in Redis, no script can
//     load it.
//   - The #!lua line may have an empty flag, as in "flags=no-writes,", which Redis refuses.
//   - On a node whose writes wait for neither a replica nor an fsync, the keyspace notifications of
//     a long script may arrive while it still runs.
//   - A script waits while MIGRATE sends another server a key that it could change, which in
//     standalone mode is any key.
//   - Under Redis's name, a replica answers MOVED to a script that fails because it writes, so that
//     a client with READONLY connections finds the new primary after a failover.
//   - ACL LOAD also closes the clients of a user that the file turns off, except for default and
//     for shared users.
//   - A client that has not authenticated is closed once it has 64 KiB of unread replies.
//   - CLUSTER SHARED DROP cannot be part of a transaction. A client of the primary port that
//     creates a user and logs in as that user in one transaction is disconnected after the reply.
//   - XNACK and XADD IDMP keep their state in hidden consumers and groups, whose names begin with
//     \x00ember:. Another server or an older Ember that loads a dump shows them.
//   - Trimming with ~ removes entries in multiples of stream-node-max-entries, whatever their size.
//   - SUBSCRIBE works above maxmemory, so that Sentinel clients still receive +switch-master.
//     Subscriptions count towards client-query-buffer-limit.
//   - When a slot leaves a shard, a tracking client gets an invalidation for each key of that slot
//     that it has read. With BCAST, an atomic migration of a slot that has keys invalidates its
//     whole cache.
//   - MIGRATE within the cluster sends no notifications.
//   - SCAN cursors are below 2^53. CLUSTERSCAN returns TRYAGAIN for a slot that is migrating key by
//     key, and MOVED on a replica.
//   - An imported hash field of Valkey that expires after the year 4199 expires in that year.
//   - If an imported AOF has a SORT with BY, ALPHA and STORE, elements with equal weights may be in
//     another order. BGREWRITEAOF on the source avoids that. As in Redis, an AOF that was rewritten
//     without an RDB preamble loses the pending entries of deleted messages.
//   - ACL LOG keeps 1,024 bytes of a name. ACL rules may name commands that Ember lacks.
//   - As in Redis, HSCAN, SSCAN and ZSCAN return a collection whole if its OBJECT ENCODING is a
//     listpack or an intset, so it needs no cursor from the same node.
//   - A key that a script has declared or used does not migrate until the script ends.
//   - GET and MGET send a large string without copying it, but its next change then makes a copy.
//
// Sources: the Redis command reference and, where that is silent, the behaviour of Redis 7.0.15 and
// 7.2.
package command
