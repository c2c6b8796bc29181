// Package topology holds a cluster's configuration (its nodes, its shards and the owner of each
// slot) and renders it as the CLUSTER replies that Redis Cluster clients read. [Build],
// [State.Apply] with its commands, and the methods that read a [State]'s nodes, shards and owners
// are part of Ember's supported API.
//
// A State is immutable. Apply is a pure function from a State and a command to the next State, so
// nodes that apply the same commands in the same order have identical States:
//
//	          ┌───────────────────────────── State, version v ─────────────────────────────┐
//	          │ slots                     shards (sorted)               nodes (sorted)     │
//	          │ ┌────┬────┬────┬────┐    ┌───┬───────┬─────────────┐   ┌────┬───────────┐  │
//	          │ │  1 │  1 │  2 │  0 │    │ 1 │ epoch │ primary ────┼──►│ id │ addresses │  │
//	          │ └─┬──┴────┴─┬──┴────┘    │ 2 │       │ members     │   │    │ boot      │  │
//	          │   └─────────┴───────────►└───┴───────┴─────────────┘   └────┴───────────┘  │
//	          └────────────────────────────────────────────────────────────────────────────┘
//	                 │ Apply(command)                         │ View: CLUSTER NODES, SLOTS, SHARDS, INFO
//	                 ▼                                        ▼
//	State, version v+1, or v and a Refusal             what a client of Redis Cluster expects
//
// A State also holds the slot migrations, the raft voters, cluster-wide settings, the outcomes of
// join attempts and the forgotten nodes.
//
// Slots belong to shards rather than nodes, so a failover changes one field and no slots. A command
// carries the shard epoch that it was made for and is refused under any other (compare-and-set). Of
// two racing proposals one wins, and the other gets a Refusal with the reason.
//
// # Distribution
//
// A Stamp (generation, version, hash) identifies a State. A node that sees a newer stamp asks its
// sender for an update, which arrives in chunks. The update is a delta if the sender's Archive
// still has the node's State, and otherwise the full State. The result must match the announced
// hash.
//
// The right to serve a slot comes from the shard's epoch and lease. An outdated State therefore
// costs clients a redirect, never a wrong answer.
//
// # Joining and voting
//
// Meet decides which node joins which cluster. Whichever of Join and AbortJoin is applied first
// under the attempt's token decides the outcome, and Grant decides which of its claimed slots the
// new node gets. ChooseVoters selects the raft voters. All of these are pure functions. Policy
// holds the counts of shards, replicas and voters that the cluster maintains by itself.
//
// The formats follow the command pages CLUSTER NODES, CLUSTER SLOTS, CLUSTER SHARDS and CLUSTER
// INFO of Redis 7.2.
//
// # Where to look
//
//	How does a cluster change its formats?  format.go, core/internal/ownership/upgrade.go
//	Which copies of a slot must be kept?    placement.go
package topology
