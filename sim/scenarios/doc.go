// Package scenarios defines the simulations that Ember is tested with. It is part of Ember's
// supported API.
//
// A [Scenario] is a function of its [Options]: it draws the cluster, the faults and the client
// operations from the seed, runs them, and checks the result. The same options always give the same
// run, bit for bit. [All] lists the scenarios, and [Replay] runs a saved run.
//
// Whatever is drawn before a run is an episode: some commands and faults, which may be aimed at
// marks. The rest of the package chooses episodes:
//
//	episode.go      what an episode can do
//	episodes_*.go   the episodes, by subject
//	aimed.go        faults that are aimed at marks
//	second_event.go commands and faults that arrive while some work is unfinished
//	table.go        the named scenarios: a shape of cluster, episodes, and required marks
//	swarm.go        the default scenario, which draws a named scenario or one of these kinds of run
//	mix_*.go        many episodes at once, by the weights of a focus
//	trials.go       one episode in a quiet cluster
//	drills.go       drills, which wait for the cluster between their steps; also lifetime.go
//	hard_cases*.go  episodes and drills that lead to one rare situation
//
// # Adding a situation
//
//  1. Write an episode in episodes_*.go, where losePower is a short example. Write a drill
//     (sim/cluster/internal/drill) only if the steps must wait for the cluster.
//  2. Give the episode a row in mix_weights.go, or in trials.go if other faults would spoil it. The
//     default scenario, swarm, then draws it.
//  3. If it needs its own name or cluster, add a scenario to table.go, and give that a share of
//     kinds in swarm.go. Try it with "go run ./cmd/embersim sweep --scenario NAME --seeds 1..50".
//
// A feature is done when swarm draws it. CI fails for a new command or setting that its sweep never
// produces; "go run ./sim/scenarios/gaps --accept" records a gap that is meant to stay. Read a new
// size threshold through Scale.Of in core/step/marks, so that some runs make it small. A situation
// that operators meet also gets a file in the directory record.
//
// Random draws rarely reach a case such as a failover in the middle of a scan. This lists the
// branches that protect data but are hardly ever taken:
//
//	go run ./sim/scenarios/gaps --rare --seeds 1..400
//
// Each needs a unit test or its own scenario, or is dead code. Put such a scenario into
// hard_cases.go. Name nodes by their roles and wait for marks, so that a change of timing does not
// spoil it. Add a line of its trace to TestHardCasesAreReached, which shows with "-v -case-seeds
// 50" how many runs have that line. At least 1% of swarm's runs should reach the case.
//
// # Blind spots
//
//   - No run has a BUSY reply or recover --damaged. Only the scenarios sessions and refusals log in
//     as a user, and only in lifetime do nodes share a machine.
//   - Only sick-machine and one-fault send datagrams through tunnels, as tls-cluster does. Package
//     netsim lists how the simulated network differs from the real one.
//   - No node has a wrong cluster secret or certificate, and no fault strikes while a node with a
//     wrong password tries to join.
//   - An operator restores a plain copy of a voter's directory, or the backup of a second voter,
//     only while all voters have the same raft log.
//   - Only the scenario recovered runs embernode recover from an outdated configuration.
//   - A node with --cluster-init that has lost its disk never gets as far as founding a second
//     cluster.
//   - The check replica lag judges only in-sync replicas under synchronous replication, and only in
//     the epoch of the write. The other reads do not count among its excused cases.
//   - MIGRATE to an outside server moves only a key that no client uses.
package scenarios
