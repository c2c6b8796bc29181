// Package drill has the situations that wait for the cluster between their steps, and so cannot
// be drawn as a plan. A drill runs outside the world: it sends a command or begins a fault, and
// runs the world until a condition holds. All drills are methods of a [Runner]:
//
//	drill*.go      short drills that each test one statement of the manual
//	lifetime*.go   a long drill, which takes its next step as soon as all nodes are ready
//	probe.go       a client that keeps trying to write to every shard
//	prober.go      writes to every shard while the last faults are held
//
// # What a drill may demand
//
// It may compare facts (expect, must), and require that something happens within a limit (require).
// Both apply on every seed. A limit must therefore follow from the cluster's timeouts, as deadline
// and servesWithin do, and not from how long the step usually takes.
//
// # Adding a drill
//
//  1. Write it here, and add it to the table drills. skips says where it does not apply, and must
//     sends a command.
//  2. Make the scenario "drills" draw it, and plant a bug that says "caught-by: drill".
package drill
