// Package procedure has the situations that wait for the cluster between their steps, and so cannot
// be drawn as a plan. A procedure runs outside the world: it sends a command or begins a fault, and
// runs the world until a condition holds. All procedures are methods of a [Runner]:
//
//	lifetime*.go   takes the next step of the plan as soon as all nodes are ready
//	drill*.go      such steps that each test one statement of the manual
//	prober.go      writes to every shard while the last faults are held
//
// # What a procedure may demand
//
// It may compare facts (expect, must), and require that something happens within a limit (require).
// Both apply on every seed. A limit must therefore follow from the cluster's timeouts, as deadline
// and servesWithin do, and not from how long the step usually takes.
package procedure
