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
// decides, and passes system calls to a simulated kernel. That needs Go 1.27 on linux/amd64
// or linux/arm64.
//
// docs/simulator/start.md is a tutorial, and docs/simulator/simulated-linux.md lists what
// is simulated.
//
// # Rare cases
//
// A kill or a power loss can strike again while a host recovers. It can also strike the host's
// first boot, unless the test has Prepare. A failure, such as a deadlock, ends the run at once, and
// the report then names the hosts whose cleanups have not run.
//
// The program and its dependencies are compiled without intrinsics, so that the simulator can
// switch goroutines at sync/atomic. That also slows math/bits. go test never caches the result of a
// test that builds a program.
//
// If a test's saved run is not fully shrunk, "SIM_SHRINK_FOR=10m go test -timeout 0" goes on with
// it.
package goroutines
