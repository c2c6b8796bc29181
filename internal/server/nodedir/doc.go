// Package nodedir has the rules of a node's directory: what a starting node loads, which files it
// may replace, and what it takes over from Redis. It needs no running node. Package server tells it
// what the node does, in this order:
//
//	Open             locks the directory, or a subdirectory if nodes share it (shared_directory.go)
//	OpenNodeLog      decides the node's mode (mode.go) and its cluster (take_over.go)
//	PlanStart        decides where the keys come from (start_plan.go, old_log.go)
//	RecordLoadedDump the loader has read Plan.File
//	FinishTakeOver   a node from a Redis Cluster is about to serve
//	AdoptRedisFiles  the node is about to write, so Redis's files become outdated (redis_files.go)
//	ReplaceDump      a save has written a new dump (dump_replace.go)
//	RecordStop       the node has stopped cleanly
//
// Two tables make the decisions (start_rule.go). One says whether a new node takes its cluster from
// the nodes.conf of Redis. The other says whether the keys come from the data log, a dump or an
// AOF. The node replaces only the dumps that it has recorded as its own (dump_record.go), and tells
// the operator of the others (dump_unloaded.go).
//
// A Directory has no lock. Each of its parts says which goroutine may use it.
//
// A running node looks at its dump ten times a second, so a dump that a backup job writes meanwhile
// does not count as put in place by the operator, unless the node is killed just as the job begins.
// An empty file does not count either.
//
// # Files without keys
//
//   - ember.dumps records which dump is the node's own, its last clean stop, and whether it has
//     adopted a nodes.conf. The node never writes nodes.conf.
//   - ember.seen shows that the directory is a copy, or that a dump was put there while the node
//     was down.
//   - ember.owner and the subdirectories FILE.ember belong to nodes that share the directory.
//   - found-cluster is left by embernode init. The node removes it once the cluster exists, so that
//     no restart can found a second cluster.
//   - .lfu-counters has the keys' LFU counters, from a clean stop to the next start.
//   - .lock keeps a second node out of the directory.
//   - .ballast and .reserve-reached belong to the disk reserve.
//   - ember-000001.log stops Ember's first release from opening the directory.
package nodedir
