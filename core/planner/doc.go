// Package planner decides how to bring the shards, replicas and slots of a cluster closer to its
// topology.Policy, and what to warn of. It knows neither the store nor a service of package member.
// It is an implementation package and no API: its names can change in any release.
//
// [Next] is a pure function from the configuration and the nodes' conditions to one change. The
// caller proposes that change as a compare-and-set on the version for which it was planned.
//
// Next tries these rules in order:
//
//	forget   a failed node that has a successor, once its shard does not need it    plan.go
//	fill     a shard that has too few members, domains or machines (spread.go)      replicas.go
//	release  a replica that its shard does not need; it becomes a spare             replicas.go
//	form     a new shard from spares                                                shards.go
//	balance  the slots, by an atomic migration between two shards that are in none  balance.go
//
// The same rules empty a node that the operator drains (drain.go). [Layout.Handovers] plans apart
// from them, because nodes and not raft begin a handover (primaries.go).
//
// A shard is active if the configuration lists a copy of a slot there, and otherwise idle. A spare
// is the only member of an idle shard. An idle shard that is to get slots is forming.
//
// No change costs a shard a needed copy. A replica leaves an active shard only if the other members
// are in sync, are as many as the policy asks for, and cover as many domains and machines as before,
// up to that number. Only a draining node may take a domain with it. Slots move only to a shard whose
// replicas are in sync. Each change, or each exchange of a replica for a spare, brings the cluster
// closer to the policy, so the planner does not oscillate.
package planner
