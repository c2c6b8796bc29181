// Package servedtest has the tests that run the real server and its tools, with their goroutines,
// sockets and files, in package sim/goroutines. They cover what the driver of sim/cluster replaces:
// the network loop, the bus, the relay, the syncers of the logs, the directory and the boot ID.
//
// The tests run the primary port, the upgrade from the last release, the switch from a Redis
// Cluster, backup-cluster, restore-cluster, recover and rebalance under crashes, partitions and
// disk faults. The clients' history must be linearizable, and a backup counts as a read of all
// keys. The section served of .ci/run runs the first seeds, and the planted bugs named served-*
// show what it catches.
//
// They compile Ember a second time, so a plain go test skips them. Only TestSimulatedSyncs and
// TestSimulatedDirectory have a small size, and this runs all:
//
//	EMBER_LONG_TESTS=1 SIM_FOR=1m go test ./internal/checks/servedtest
package servedtest
