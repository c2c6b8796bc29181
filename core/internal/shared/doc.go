// Package shared makes the users and settings that a client changes through the primary port hold
// for all members, in standalone mode.
//
// A shared value is part of the configuration (topology.SetShared). So a node has it from its node
// log when it restarts, gets it when it joins, and cannot become the primary without it, because
// its promotion is a later version. The values are
//
//   - each setting whose definition is Shared,
//   - "requirepass": the rules of the default user, with hashes instead of passwords, and
//   - "users": all other users. They are one value, so a deleted user needs no tombstone.
//
// A node uses its own value, from its flags and files, until a client changes it through the
// primary port. From then on the members have one value, which a change on any port replaces:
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
//	file.go         ACL SAVE on every node
//	values.go       users and settings as text
package shared
