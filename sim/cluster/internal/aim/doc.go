// Package aim aims inputs and faults at marks.
//
// A fault at a random time rarely hits a window of a few milliseconds. An operator's input can
// therefore wait until a node hits a mark, and take effect after a delay. The suffix "-marked" then
// stands for that node's number:
//
//	2s input operator-1 after migration-frozen 3ms node-marked FAULT crash for=100ms
//	2s input operator-1 after migration-begun 1ms replica-marked CLUSTER FAILOVER
//
// So can a client's input:
//
//	2s input client-1 after migration-frozen 0s flush s0
//
// FAULT injects a fault at once, without waiting for the operator's earlier commands. It takes any
// name of a node (see env.Env.IndexOf), or "shard-3" for all members of node-3's shard, and continues like
// a fault's line in a plan. A network fault separates those nodes from the other nodes, but not
// from clients, unless it names its peers, which may be roles too, or has peers=all.
package aim
