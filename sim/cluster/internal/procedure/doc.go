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
// On any seed it may compare facts (expect, must), and require that something happens at all
// (require). How soon that happens depends on timeouts, disks and the network, and a procedure can
// only guess it. The limit given to require, and any condition that depends on such a guess
// (predict), therefore apply only on the pinned seeds, from 1 to 2000. CI and the planted bugs use
// those, so a wrong guess fails the change that makes it wrong, and not a sweep of fresh seeds.
package procedure
