// Package goroutines tests an ordinary Go program under crashes, partitions and power losses,
// repeatably. It is part of Ember's supported API.
//
// The program and its dependencies need no change. They use goroutines, net, os, time, sync and the
// rest of the standard library, and each call reaches a simulated host of package sim. A test names
// the main package of each host:
//
//	func TestMain(m *testing.M) { goroutines.Main(m) }
//
//	func TestService(t *testing.T) {
//		goroutines.Run(t, goroutines.Test{
//			Hosts:  []goroutines.Host{{Name: "node-1", Package: "."}, {Name: "node-2", Package: "."}},
//			Input:  drawRequest,
//			Client: sendRequests,
//		})
//	}
//
// [Run] sweeps seeds, and shrinks and saves a failure, as package simtest does. A run fails if
// simulated code calls t.Error or t.Fatal, panics, spins or uses something that is not simulated,
// if its [History] is not linearizable, or if the system does not recover from the faults.
//
// # Processes
//
// For each run, Run starts the test binary again, which executes the test function up to its call
// of Run and then performs the run. Variables are therefore fresh in each run. That process has the
// clients and the checks. It starts another for each boot of a [Host], and lets one of them run at
// a time. A host that is a function of the test can instead share the run's process.
//
// # How it works
//
// [Main] builds the test binary again with go build -overlay, which patches the runtime and the
// standard library. The patched runtime runs one goroutine at a time, in an order that the seed
// decides, and passes system calls to a simulated kernel. That needs Go 1.26 or 1.27 on linux/amd64
// or linux/arm64.
//
// docs/simulator/start.md is a tutorial, and docs/simulator/simulated-linux.md lists what
// is simulated.
package goroutines
