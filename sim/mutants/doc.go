// Command mutants plants bugs in a protocol, one at a time, and measures how quickly the simulator
// catches each.
//
//	go run ./sim/mutants                     all of Ember's bugs
//	go run ./sim/mutants --only NAME         one bug, or those that match a pattern such as 'redirect-*'
//	go run ./sim/mutants --shard 3/10        the third of every ten bugs
//	go run ./sim/mutants --shrink            also shrink the failing runs
//	go run ./sim/mutants --saved             replay the saved runs with the bugs that they name
//	go run ./sim/mutants --seeds 1..60 --limit 1m
//
// For your own protocol, whose simulator is built with package sim/program, run this in its module:
//
//	go run github.com/ember-cluster/ember/sim/mutants --program . --bugs bugs
//
// # Bug files
//
// A bug file has a one-line description, the name of the check that should catch the bug, and one
// small replacement in one source file:
//
//	An expired key can still be read for a second.
//	caught-by: linearizability
//	file: core/store/command/context.go
//	-- old --
//		if value.Expired(c.Wall) {
//	-- new --
//		if value.Expired(c.Wall - 1000) {
//
// The old text must occur exactly once. "caught-by: any" names no particular check. "caught-by:
// saved run" tries no seeds, and replays variants of the runs in sim/scenarios/testdata that have
// the line "# catches: BUG". Other header lines are:
//
//   - "caught-alone-by: CHECK", instead of caught-by, passes "--only-check CHECK" to the simulator.
//     No other failure then counts, not even a panic.
//   - "scenario: NAME" runs that scenario instead of the simulator's default.
//   - "test: ./package", instead of caught-by, runs a package's tests. It needs "because: ...",
//     which explains why simulated runs show the bug rarely or never. The bug counts as caught only
//     if the tests pass without it.
//   - "run: REGEXP", with test, runs only the tests that match, like "go test -run".
//   - "lacks: ...", instead of caught-by, marks a bug that nothing catches yet and says what the
//     simulator is missing.
//
// # Method
//
// The replacements are applied with "go build -overlay", so the source tree never contains a bug.
// All bugs that lie within a function share one binary, in which an environment variable selects
// the bug. Each of the others gets its own binary.
//
// The command tries one seed after another until a run fails. It then runs that seed without the
// bug. If that run fails too, the failure is not due to the bug, so the command reports the seed
// and goes on to the next.
//
// If another check than the named one fails first, the report names both, and the bug still counts
// as caught. The core's assertions would often be first, so they are off for a bug that names a
// check other than marks.FailAssertion.
//
// With --shrink it also minimizes the failing run. The goal is at most ten faults and twenty
// operations within two minutes.
//
// A bug that survives all seeds shows a gap in the simulator's workload, faults or checks. The
// package's tests fail as soon as a replacement no longer matches the source.
//
// This is mutation testing (DeMillo, Lipton and Sayward, 1978) with plausible bugs instead of
// random ones. FoundationDB's simulator and etcd's robustness tests reintroduce past bugs for the
// same purpose.
package main
