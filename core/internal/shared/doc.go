// Package shared makes a change of users or settings at one node hold for all members.
//
// A shared value is part of the configuration (topology.SetShared). So a node has it from its node
// log when it restarts, gets it when it joins, and cannot become the primary without it, because
// its promotion is a later version. The values are
//
//   - each setting whose definition is Shared,
//   - "requirepass": the rules of the default user, with hashes instead of passwords, and
//   - "users": all other users. They are one value, so a deleted user needs no tombstone.
//
// A node uses its own value, from its flags and files, until a client shares it: with CLUSTER SHARED
// ADD or, in standalone mode, by changing it through the primary port. From then on the members have
// one value, which a change on any port replaces:
//
//	command ─► runs on a copy ─► propose, if the version is the same ─► Apply, on each node ─► reply
//	               ▲                        │ another change came first
//	               └────────────────────────┘
//
// CLUSTER SHARED DROP returns all nodes to their own values, and ignore-shared-settings one node.
//
//	keeper.go       applying the configuration's values to the node
//	command.go      turning a client's command into a proposal
//	transaction.go  changes inside MULTI
//	repeat.go       the same change, sent to every node
//	missed.go       nodes that have missed a change of the users
//	file.go         ACL SAVE on every node
//	values.go       users and settings as text
package shared
