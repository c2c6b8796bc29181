// Package reshard implements `embernode rebalance` and `drain`. They plan atomic migrations of slots
// and have the nodes run them. If the cluster has self-repair, they ask it and wait instead.
package reshard
