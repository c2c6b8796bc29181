// Command determinism checks that a seed always produces the same run. It runs the simulator on the
// same seeds in environments that differ in everything a program could depend on by accident, and
// fails if any two results differ.
//
//	go -C integration run ./determinism --seeds 1..5 --scenario swarm
//	go -C integration run ./determinism --seeds 7 --scenario swarm -- --nodes 9
//
// The environments are:
//
//   - native, twice. Each process has its own map seeds, addresses and goroutine timing. The second
//     also has one CPU, frequent garbage collection and another time zone.
//   - 386, or emulated arm if the kernel cannot run 386. Ints, pointers and alignment have 32 bits,
//     and the compiler uses another back end.
//   - wasip1 under wazero, twice, each with its own seeded random source and clock. The Go runtime
//     takes map order and select order from that source, so a difference found here can be
//     reproduced, unlike a native one. Floating point has another implementation too.
//
// The command compares the report of "embersim run --json", which includes a hash of all events,
// except for the wall time. If two runs differ, it repeats them with a trace and prints the first
// line that differs.
//
// Package tidy forbids the usual causes of nondeterminism; this command tests the result.
package main
