// Package servedtest has the tests that run the real server and its tools, with their goroutines,
// sockets and files, in package sim/goroutines. They cover what the driver of sim/cluster replaces:
// the network loop, the bus, the relay, the syncers of the logs, the directory and the boot ID.
//
// They compile Ember a second time, so a plain go test skips them. Only TestSimulatedSyncs and
// TestSimulatedDirectory have a small size, and this runs all:
//
//	EMBER_LONG_TESTS=1 SIM_FOR=1m go test ./internal/checks/servedtest
package servedtest
