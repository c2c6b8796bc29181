// Package reshard implements `embernode rebalance` and `drain`. They plan atomic migrations of slots
// and have the nodes run them. If the cluster has self-repair, they ask it and wait instead.
//
// rebalance_plan.go balances the number of slots. For --by, metric.go measures each slot,
// metric_plan.go chooses those to move, and metric_rebalance.go repeats both until the shares hold.
// memory.go keeps both kinds of plan within the memory of their targets.
package reshard
