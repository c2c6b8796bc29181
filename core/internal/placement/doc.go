// Package placement keeps the shards, replicas and slots of a cluster as its topology.Policy asks,
// and warns when one failure domain can take down the cluster or a shard. It also tells
// whether the cluster has yet to use this node before another may be stopped (readiness.go).
//
// Package core/planner has the rules: its Next is a pure function from the configuration and
// the nodes' conditions to one change. The raft leader's [Manager] asks the nodes concerned whether
// they object, and proposes the change as a compare-and-set on the version for which it was
// planned. A deposed leader or a late proposal therefore does no harm, and a new leader needs no
// state of the old one.
//
//	configuration, health ─► Next ─► the nodes concerned consent ─► raft, if the version is the same
//	      ▲                                                               │
//	      └───────────────────────────────────────────────────────────────┘
//
// # Where to look
//
//	How does a cluster form its shards and repair itself?  core/planner/doc.go
//	How do primaries return to a zone?                     primaries.go, core/planner/primaries.go
//	When is a node ready?                                  core/readiness.go, readiness.go
package placement
