// Package search looks for seeds that fail. It is behind every front end of the simulator: the
// commands sweep and test, and the Go tests of simtest, goroutines and embertest. It is an
// implementation package and no API: its names can change in any release.
//
//	flags, variables, fields
//	           │ Resolve
//	           ▼                 Trial
//	       Controls ─► Strategy ───────► Pool ◄──► Subject
//	                       ▲   Outcome    │
//	                       └──────────────┼─► Recorder ─► a file for each shard ─► Merge
//	                                      ▼
//	                                   Result ─► Groups ─► Investigate ─► Failure
//
// A [Strategy] chooses the seeds, a [Subject] runs them, and the [Pool] decides when and for how
// long. The search returns values, and each front end prints them in its own format. Package
// searchtest does that for a testing.T.
//
// A sweep covers a [Range] of seeds, of which each machine runs every n-th ([Shard]).
// shardFromEnvironment derives a machine's shard from the variables that Kubernetes, Slurm and
// common CI systems set. Each machine writes JSON lines: a [Plan], a [Run] for each seed, and an
// end line. A [Tally] merges those files in any order and detects missing and duplicate seeds.
//
//	controls.go   what the user can set: one table of flags and variables
//	subject.go    what a front end provides
//	search.go     one search, its limits and its result
//	pool.go       the loop that shares the cores among searches
//	strategy.go   consecutive seeds, which may be fresh or a shard's
//	explore.go    a strategy that varies the mix of faults
//	failure.go    groups, confirms, shrinks and saves failures
//	limits.go     the budget of shrinking
//	hang.go       a step that never returns
//	story.go      the timeline and the page of a run
//	report.go     the texts that front ends share
//	recorder.go   writes the results of one machine
//	build.go      names the code that produced them
//	line.go       the lines of such a file
//	first.go      tries candidates in parallel, with a result that does not depend on scheduling
//	merge.go      reads the results of all machines
//
// The manual's page is docs/simulator/seeds.md.
//
// # How the front ends differ
//
//   - embersim test measures CPU time, and starts with seed 0, the default order. By default it
//     stops a test after two seconds or 20 failures, or after 50 seeds if the test has no
//     goroutines or timers. Such a test gets three if a seed has nothing to choose, unless -run
//     selects it. -keep-going is the default, and -failfast turns that off.
//   - goroutines.Run gives each run a budget of one CPU minute, or three times Test.Duration if
//     that is longer. simtest.Run applies the budget to each step, because its runs share one
//     process.
//   - embertest.Sweep runs one seed at a time, does not shrink, has no budget and replays only
//     seeds, unless the test uses goroutines.Main.
//   - sweep applies the budget to each step. It ignores SIM_REPLAY, and shrinks only with --save.
//     It goes on after a failure, unless you give --stop-on-failure.
//   - A front end that cannot obey a variable says so and goes on, because the variable may be
//     meant for other tests.
//   - report reads the output of sweep --json as well as the files of a saved sweep.
//
// # A step that never returns
//
// sweep, run, replay and simtest.Run give a run up once one step has used ten seconds of CPU time,
// or what SIM_BUDGET says, and a sweep goes on. Go cannot stop the step's goroutine unless it
// sends, writes or sets a timer, so a sweep ends early once eight such steps still run. A loop
// outside the steps, such as in Draw or in a final check, is not given up.
//
// A step that allocates or recurses without end can make Go end the process before the sweep has
// named its seed. A small SIM_BUDGET may name it in time.
package search
