// Package membership maintains a node's view of its cluster: the members, their health and the
// owner of each slot. Changes to this configuration are committed by raft. It is an implementation
// package and no API: its names can change in any release.
//
//	Propose ─► raft.go: a majority of the voters commits ─► install.go: applied ─► Host.Installed
//	peers ─► message.go ─┬► dissemination.go: a newer configuration ───┘
//	                     ├► health.go: failure detection ─► Host.ServingChanged
//	                     └► Host.Receive: messages about data
//
// A Node connects two independent state machines, the failure detector (package gossip) and raft
// (package consensus), and adds the protocols around them:
//
//   - Changing the configuration: proposals.go, forward.go (through a peer), voters.go (choosing
//     the raft voters), request.go (asking a peer to act or consent), releases.go (slots that the
//     node is unassigning).
//   - Distributing it: dissemination.go (pulling), peer_versions.go (pushing), adoption.go
//     (applying), propagation.go (waiting for all members before a client gets OK).
//   - Joining: meet.go, seed_check.go (seed peers in different clusters), join.go, join_host.go
//     (the member that admits the node), join_search.go (a host that has moved), join_cycle.go
//     (nodes that join each other), dissolve.go, admission.go (proving a password).
//   - Leaving: forget.go, retired.go (raft IDs that must not be reused).
//   - Starting a cluster: bootstrap.go (cluster-init), conflict.go (another cluster at this
//     address), founders.go (the nodes of a Redis Cluster).
//   - Addresses: registration.go (this node's entry), observed_addr.go and discovery.go (members
//     that have moved), identity_check.go (copied node IDs), raft_addressing.go.
//   - The cluster bus: message.go, stream.go.
//   - The node log: log.go, record.go, restored.go (a log from a backup).
//   - Log messages for operators: monitor.go.
//
// A Node is deterministic and does no I/O. It reads the time from a step.Current, emits its effects
// there, and calls the rest of the server through Host.
//
// # Where to look
//
//	How does a password keep other nodes out?           admission.go, core/bus_passwords.go
//	When does a node with --cluster-init fence itself?  conflict.go
package membership
