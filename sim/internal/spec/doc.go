// Package spec is docs/store/guarantees.md and guarantees-details.md as code: what a cluster
// promises, and the only ways out of those promises. It imports no protocol of core, so a rule of
// the product cannot become an excuse for the product. Its inputs are a run's settings, its faults,
// what the simulated disks have kept, what clients were shown, and the true clock.
//
//	setup.go     whether a run is lossless, so that nothing may be lost
//	loss.go      the table of allowed losses, each with its line in those pages
//	key.go       which versions a key may have, given the replies so far and the allowed losses
//	oracle.go    the table of what excuses each check; Oracle.Excuses applies it and counts
//	condition.go the states in which a promise does not hold, each with its line in that page
//	fault.go     which hosts and links a fault disturbs, and for how long
//	liveness.go  when a shard must serve although faults last
//	incident.go  the laws of service: for how long writes may stop
//	routing.go   which node executes a command, and which redirect the others reply
//	request.go   what ASKING, READONLY and MULTI make of a command for those rules
//
// # Allowed losses
//
// A loss rolls a key back once, to the data of the node that resumes serving. It covers no write
// that an in-sync member had synced, and under appendfsync everysec with a healthy disk none older
// than two seconds. No loss is allowed if a member that had to be asked has a longer log.
//
// A run is lossless if it has appendfsync always and in-sync acknowledgement, and has no eviction,
// no lost disk, and no operator who gives up data. Its settings and inputs alone decide that. Such
// a run is allowed no loss, and no [Ground] holds in it.
//
// # Excuses
//
// A check lets a case pass for one of three reasons, and only if its row in oracle.go names that
// reason. Each answer is counted. Most checks ask before they look at the outcome, but a few ask
// only when they would fail.
//
//   - A [Ground], such as an allowed loss or an eviction, holds for one subject and one interval.
//   - A [Condition] is a state that the check has observed. Each has a line in the guarantees.
//   - A fault disturbs the hosts of the case. A fault of the network or of a process excuses a
//     replica's lag, and a slow disk or process excuses a late sync. Corruption excuses a message
//     that cannot be decoded. A change of address excuses extra redirects, and a wiped node that
//     does not fence itself.
//
// To allow one more outcome, change the page first, and then a table here.
package spec
