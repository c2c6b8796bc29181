// Package membership is the cluster's configuration and this node's place in it: who the members are, who of them lives, who owns which slots, and
// how that changes.
//
//	clients, operators ─► Propose ─► group.go: a majority of the voters decides ─► install.go: in force ─► Host.Installed
//	peers ─► message.go ─┬► dissemination.go: a newer configuration ───────────────────┘
//	                     ├► health.go: who lives ─► Host.ServingChanged
//	                     └► Host.Receive: messages about data
//
// A Node composes two machines that know nothing of each other, packages gossip (who lives) and consensus (what is decided), and what lies between them:
//
//   - To decide: proposals.go, entrust.go (by another node), voters.go (who has a voice), request.go (whose consent a change needs).
//   - To learn: dissemination.go (from a peer that has more), spread.go (that all have it before a client is told OK).
//   - To come and go: meet.go, join.go, hosting.go (a newcomer's host), lost_host.go and ring.go (hosts that vanish, or wait for each other),
//     forget.go, dissolve.go, spent.go (voices that are never used again).
//   - To begin a cluster: bootstrap.go (cluster-init), conflict.go (another cluster at this address).
//   - To be found: description.go (what the configuration says of the node), whereabouts.go, greeting.go, tenure.go (that an identity has one node),
//     addressed.go (that a message reaches whom it is for), stream.go.
//   - To remember: log.go and record.go.
//
// It is a pure machine like the others: it reads the time from a step.Current, writes what it wants done there, and asks the node around it eight
// things, which are in Host.
package membership
