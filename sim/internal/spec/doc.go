// Package spec is docs/guarantees.md as code: what a cluster promises, and the only ways out of
// those promises. It imports no protocol of core, so a rule of the product cannot become an excuse
// for the product. Its inputs are a run's settings, its faults, what the simulated disks have kept,
// what clients were shown, and the true clock.
//
//	setup.go     whether a run is lossless, so that nothing may be lost
//	loss.go      the table of allowed losses, each with its line in that page
//	key.go       which versions a key may have, given the replies so far and the allowed losses
//	oracle.go    the table of what excuses each check; Oracle.Excuses applies it and counts
//	condition.go the states in which a promise does not hold, each with its line in that page
//	fault.go     which hosts and links a fault disturbs, and for how long
//	liveness.go  when a shard must serve although faults last
//
// To allow one more outcome, change the page first, and then a table here.
package spec
