// Package simtest runs a simulation as a Go test. It is part of Ember's supported API.
//
//	func TestRegister(t *testing.T) {
//		simtest.Run(t, sim.Simulation{Draw: draw, Run: run}, simtest.Options{})
//	}
//
// [Run] does three things:
//  1. It replays the Scripts saved in testdata/TestRegister, each of which must pass.
//  2. It runs one seed twice and checks that the runs are identical.
//  3. It sweeps seeds on all cores for a few seconds, and prints a line about what they covered.
//
// If a seed fails, Run shrinks it and saves the Script in testdata/TestRegister, with an HTML page
// for stepping through the run. It prints both paths. The saved run makes the test fail until
// the bug is fixed, and remains as a regression test. If a step has not returned after ten seconds
// of CPU time, Run gives the run up, prints its stack, and saves it without shrinking it.
//
// These environment variables override the options of all such tests:
//
//	SIM_FOR=10m go test ./...                        sweep for that long, beyond Options.Seeds
//	SIM_SEEDS=7 go test -run TestRegister ./...      run one seed, or a range such as 1000..2000
//	SIM_SEEDS=fresh go test ./...                    sweep other seeds each time
//	SIM_SHRINK_FOR=5m go test ./...                  shrink a failure for longer
//	SIM_KEEP_GOING=1 go test ./...                   sweep on after a failure, and report each kind
//	SIM_REPLAY=7 go test -run TestRegister           print the events of one seed or saved run
//	SIM_BUDGET=1m go test ./...                      let a step take that long
//	SIM_JOBS=2 go test ./...                         perform two runs at once
//	SIM_SHARD=1/4 SIM_SAVE=$PWD/out go test ./...    run a quarter of the seeds, for embersim report
//
// The manual describes them in docs/simulator/seeds.md.
package simtest
