// Package goroutines tests an ordinary Go program under crashes, partitions and power losses,
// repeatably. It is part of Ember's supported API.
//
// The program and its dependencies need no change. They use goroutines, net, os, time, sync and the
// rest of the standard library, and each call reaches a simulated host of package sim. One line in
// the test's package makes that possible:
//
//	func TestMain(m *testing.M) { goroutines.Main(m) }
//
//	func TestService(t *testing.T) {
//		goroutines.Run(t, goroutines.Test{
//			Hosts:  []goroutines.Host{{Name: "node-1", Main: serve}, {Name: "node-2", Main: serve}},
//			Input:  drawRequest,
//			Client: sendRequests,
//		})
//	}
//
// [Run] sweeps seeds, and shrinks and saves a failure, as package simtest does. A run fails if
// simulated code calls t.Error or t.Fatal, panics, spins or uses something that is not simulated,
// if its [History] is not linearizable, or if the system does not recover from the faults.
//
// # One process for each run
//
// For each run, Run starts the test binary again, which executes the test function up to its call
// of Run and then performs the run. Variables are therefore fresh in each run. Within a run, all
// hosts share them, including the program's global variables, and a crash does not reset them.
//
// # How it works
//
// [Main] builds the test binary again with go build -overlay, which patches the runtime and the
// standard library. The patched runtime runs one goroutine at a time, in an order that the seed
// decides, and passes system calls to a simulated kernel. That needs Go 1.26 or 1.27 on linux/amd64
// or linux/arm64.
//
// docs/your-program.md has a tutorial and lists what is simulated.
package goroutines
